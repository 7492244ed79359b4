//go:build quorumlab

package programs

import (
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"time"
)

// Changes to file names and sizes become durable as they do on ext4 with its default options,
// data=ordered and auto_da_alloc:
//
//   - All changes go through a single journal, so a power failure loses only the most recent
//     changes. A change is committed within five seconds.
//   - Syncing a directory commits the whole journal. Syncing a file commits the journal up to the
//     file's last change. The file's unsynced writes count as a change, but for fdatasync only if
//     they need new blocks.
//   - If a rename replaces one file with another, the new file's data becomes durable before the
//     rename does. The data of a file that was truncated to zero length becomes durable at the
//     first commit after the file is closed.
//
// With Cluster.POSIX, a name is durable only after its directory has been synced, and a size only
// after its file has been synced. Changes are ordered only if they affect the same name.

// commitInterval is the default value of ext4's commit mount option.
const commitInterval = 5 * time.Second

// change is a file system metadata update that reaches the device atomically.
type change struct {
	Number uint64
	At     time.Duration
	Edits  []edit

	File    uint64 // number of the inode to which Resizes, Size and Flushes apply
	Resizes bool
	Size    int64
	Flushes bool // the file's earlier writes become durable before this change
}

// entry identifies a directory entry by the directory's inode number and the name.
type entry struct {
	Folder uint64
	Name   string
}

// edit changes which inode a directory entry refers to. Inode number zero means that the entry does
// not exist.
type edit struct {
	Entry         entry
	Before, After uint64
}

// isIn reports whether the change affects this inode.
func (ino *inode) isIn(c change) bool {
	return c.File == ino.Number || slices.ContainsFunc(c.Edits, func(e edit) bool { return e.Before == ino.Number || e.After == ino.Number })
}

// log appends a change to the journal.
func (d *disk) log(c change, now time.Duration) {
	d.commitOld(now)
	c.Number = d.next()
	c.At = now
	c.Flushes = c.Flushes && !d.posix
	d.Journal = append(d.Journal, c)
}

// resize records a change to the size of f in the simulated page cache and file system journal. The
// caller must load the affected pages before modifying the real file.
func (d *disk) resize(f *inode, size int64, now time.Duration) {
	for number, p := range f.Pages {
		p.Cached = truncatePage(p.Cached, number, size)
	}
	f.Emptied = size == 0
	d.log(change{File: f.Number, Resizes: true, Size: size}, now)
}

// commit makes the changes selected by wanted durable, along with any earlier changes that must
// precede them.
func (d *disk) commit(wanted func(change) bool) {
	var durable, left []change
	// We scan the journal backwards. The later map contains the directory entries affected by the
	// changes selected so far, so that earlier changes to the same entries are committed too. A
	// size change is represented as an entry with an empty name.
	later := make(map[entry]bool)
	for _, c := range slices.Backward(d.Journal) {
		entries := []entry{{Folder: c.File}}
		if len(c.Edits) > 0 {
			entries = []entry{c.Edits[0].Entry, c.Edits[len(c.Edits)-1].Entry}
		}
		if !wanted(c) && (d.posix || durable == nil) && !slices.ContainsFunc(entries, func(e entry) bool { return later[e] }) {
			left = append(left, c)
			continue
		}
		durable = append(durable, c)
		for _, e := range entries {
			later[e] = true
		}
	}
	slices.Reverse(left)
	d.Journal = left
	for _, c := range slices.Backward(durable) {
		d.apply(c)
	}
	for _, c := range durable {
		for _, e := range c.Edits {
			d.dropIfRemoved(d.Inodes[e.Before])
		}
	}
}

// apply applies a committed change to the durable contents of a file. Name changes need no work,
// because the real directory already reflects them.
func (d *disk) apply(c change) {
	switch f := d.Inodes[c.File]; {
	case f == nil:
	case c.Flushes:
		d.persist(f, wholeFile, c.Number)
	case c.Resizes:
		f.Size = c.Size
		for number, p := range f.Pages {
			p.Durable = truncatePage(p.Durable, number, c.Size)
		}
		f.take(extent{wholePages(c.Size) / pageSize, wholeFile.end}, c.Number)
		for i, w := range f.Writes {
			if w.Number < c.Number {
				f.Writes[i].Content = truncatePage(w.Content, w.Page, c.Size)
			}
		}
	}
}

// commitOld commits the changes that are old enough for ext4's periodic commit to have written
// them.
func (d *disk) commitOld(now time.Duration) {
	if old := func(c change) bool { return now-c.At > commitInterval }; !d.posix && len(d.Journal) > 0 && old(d.Journal[0]) {
		d.commit(old)
	}
}

// commitSome commits roughly the given fraction of the journal during a power failure.
func (d *disk) commitSome(fraction float64) {
	if d.posix {
		d.commit(func(change) bool { return d.random.Float64() < fraction })
	} else if n := d.prefix(len(d.Journal), fraction); n > 0 {
		last := d.Journal[n-1].Number
		d.commit(func(c change) bool { return c.Number <= last })
	}
}

// committedBy returns a predicate that selects the changes committed by syncing a file or
// directory.
func (d *disk) committedBy(f *inode, onlyData bool) func(change) bool {
	if d.posix {
		return func(c change) bool {
			return c.File == f.Number || slices.ContainsFunc(c.Edits, func(e edit) bool { return e.Entry.Folder == f.Number })
		}
	}
	all := f.is(syscall.S_IFDIR) || slices.ContainsFunc(f.Writes, func(w write) bool {
		return !onlyData || w.end() > f.Size || sameContent(f.Pages[w.Page].Durable, nil)
	})
	return func(c change) bool {
		renames := len(c.Edits) > 1 // fdatasync skips renames, which are not needed to read the data
		return all || f.isIn(c) && !(onlyData && renames)
	}
}

// restoreNames rolls back the uncommitted name changes in the journal.
func (d *disk) restoreNames() {
	var undo []edit
	index := make(map[entry]int)
	for _, c := range d.Journal {
		for _, e := range c.Edits {
			if i, known := index[e.Entry]; known {
				undo[i].After = e.After
			} else {
				index[e.Entry], undo = len(undo), append(undo, e)
			}
		}
	}
	d.Journal = nil
	if undo == nil {
		return
	}
	dirs := d.openDirs(undo)
	path := func(e edit) string { return pathOfDescriptor(dirs[e.Entry.Folder]) + "/" + e.Entry.Name }
	for _, e := range undo {
		if f := d.Inodes[e.After]; f.is(syscall.S_IFDIR) {
			must(syscall.Rename(path(e), d.stored(f)))
		} else if f != nil {
			must(syscall.Unlink(path(e)))
		}
	}
	for _, e := range undo {
		if f := d.Inodes[e.Before]; f.is(syscall.S_IFDIR) {
			// In POSIX mode the rename can fail because the directory would end up inside itself.
			// The directory is then lost.
			_ = syscall.Rename(d.stored(f), path(e))
		} else if f != nil {
			must(link(d.stored(f), path(e)))
		}
	}
	for _, fd := range dirs {
		syscall.Close(fd)
	}
}

// openDirs opens the directories that the edits refer to, and returns their descriptors by inode
// number. Directories that have been removed are recreated in the store.
func (d *disk) openDirs(edits []edit) map[uint64]int {
	paths := make(map[*inode]string)
	must(filepath.WalkDir(d.root, func(path string, e fs.DirEntry, err error) error {
		if err == nil && e.IsDir() {
			paths[d.at(path)] = path
		}
		return nil
	}))
	dirs := make(map[uint64]int)
	for _, e := range edits {
		for _, f := range []*inode{d.Inodes[e.Entry.Folder], d.Inodes[e.Before]} {
			if !f.is(syscall.S_IFDIR) || dirs[f.Number] != 0 {
				continue
			}
			if paths[f] == "" {
				var s syscall.Stat_t
				paths[f] = d.stored(f)
				must(os.MkdirAll(paths[f], fs.FileMode(f.Mode).Perm()|0o700))
				must(syscall.Stat(paths[f], &s))
				d.setReal(f, s.Ino)
			}
			fd, err := syscall.Open(paths[f], syscall.O_DIRECTORY|syscall.O_CLOEXEC, 0)
			must(err)
			dirs[f.Number] = fd
		}
	}
	return dirs
}

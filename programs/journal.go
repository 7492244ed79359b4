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

// Changes of names and lengths become durable as on ext4 with its default options data=ordered and
// auto_da_alloc:
//
//   - They go through one journal, so a power failure loses the last ones. None waits for longer than
//     five seconds.
//   - A sync of a folder commits the journal. A sync of a file does so up to the file's last change.
//     Its unsynced writes count as a change; for fdatasync, only those that need new blocks do.
//   - If a file replaces another by a rename, its data is durable before the rename. The data of a file
//     that was truncated to nothing is durable with the first commit after it is closed.
//
// With Cluster.POSIX, a name is durable only after a sync of its folder, and a length after a sync of its
// file. Only changes of the same name keep their order.

// commitInterval is the default of ext4's option commit.
const commitInterval = 5 * time.Second

// change is a change that reaches the device as a whole, or not at all.
type change struct {
	Number uint64
	At     time.Duration
	Edits  []edit

	File    uint64 // the inode that the following fields are about
	Resizes bool
	Size    int64
	Flushes bool // its earlier writes are durable first
}

// entry is a name in a folder.
type entry struct {
	Folder uint64
	Name   string
}

// edit changes the inode that a name stands for. Zero is none.
type edit struct {
	Entry         entry
	Before, After uint64
}

// isIn reports whether a change concerns a file.
func (ino *inode) isIn(c change) bool {
	return c.File == ino.Number || slices.ContainsFunc(c.Edits, func(e edit) bool { return e.Before == ino.Number || e.After == ino.Number })
}

// log adds a change to the journal.
func (d *disk) log(c change, now time.Duration) {
	d.commitOld(now)
	c.Number = d.next()
	c.At = now
	c.Flushes = c.Flushes && !d.posix
	d.Journal = append(d.Journal, c)
}

// resize notes a new length of a kept file. Its pages must have been loaded before the real file changed.
func (d *disk) resize(f *inode, size int64, now time.Duration) {
	for number, p := range f.Pages {
		p.Cached = truncatePage(p.Cached, number, size)
	}
	f.Emptied = size == 0
	d.log(change{File: f.Number, Resizes: true, Size: size}, now)
}

// commit makes the wanted changes durable, and those that have to come before them.
func (d *disk) commit(wanted func(change) bool) {
	var durable, left []change
	later := make(map[entry]bool) // what later durable changes concern; a length has no name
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

// apply changes the content of a file on the device. Names need nothing, because the real folder has them.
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

// commitOld commits what ext4 would have committed by itself.
func (d *disk) commitOld(now time.Duration) {
	if old := func(c change) bool { return now-c.At > commitInterval }; !d.posix && len(d.Journal) > 0 && old(d.Journal[0]) {
		d.commit(old)
	}
}

// commitSome commits about a share of the journal, when the power fails.
func (d *disk) commitSome(fraction float64) {
	if d.posix {
		d.commit(func(change) bool { return d.random.Float64() < fraction })
	} else if n := d.prefix(len(d.Journal), fraction); n > 0 {
		last := d.Journal[n-1].Number
		d.commit(func(c change) bool { return c.Number <= last })
	}
}

// committedBy returns which changes a sync of a file or folder commits.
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
		renames := len(c.Edits) > 1 // which is nothing that reading the data needs
		return all || f.isIn(c) && !(onlyData && renames)
	}
}

// restoreNames undoes the changes in the journal.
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
			_ = syscall.Rename(d.stored(f), path(e)) // with POSIX, it may now be inside itself, and so be lost
		} else if f != nil {
			must(link(d.stored(f), path(e)))
		}
	}
	for _, fd := range dirs {
		syscall.Close(fd)
	}
}

// openDirs opens the folders that edits name. Those that were removed come back, in the store.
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

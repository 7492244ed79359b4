package host

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"

	"github.com/gofrs/flock"

	"quorumlab/internal/system/folder"
	"quorumlab/node"
)

// disk implements node.Disk on a folder.
//
// A new file, or the new content of a replaced one, begins under a temporary name. The
// next sync makes its bytes durable, and then gives it its own name. So a crash leaves
// the old content or the new one. Removals wait for the sync too, in order with these
// changes of names. This is the rule for which the simulator tests the handlers: a
// prefix of these operations survives a crash.
//
// After a crash, a file to which data was appended may end with zeros that were reserved for
// more. To a handler, that looks like an append of which a part was lost.
//
// Windows can't rename, replace or remove a file that is open. So each file has one handle, which the
// syncer closes before it does that, and which is opened again when it is needed.
//
// The handler's goroutine writes, and syncer.go syncs.
type disk struct {
	dir   string
	lock  *flock.Flock
	files map[string]*file // as the handler sees them

	next      syncJob // what the next sync has to do
	temporary int     // number of temporary files so far
	exited    bool    // the handler has exited, and writes nothing more
	lacksRoom bool    // see HasRoom

	checkedLists bool

	numbers
	*syncer
}

// file is a file that the handler can see.
type file struct {
	size     int64
	reserved int64 // the length of the file on the disk, if it is more than size; see append
	dirty    bool  // the next sync includes it

	// These are protected by syncer.names.
	path   string   // its own or a temporary one
	handle *os.File // for writing; may be nil
}

// Tests replace these to enforce the rules of Windows.
var (
	openFile   = os.OpenFile
	renameFile = os.Rename
	removeFile = os.Remove
)

// open returns the handle.
func (f *file) open() (handle *os.File, err error) {
	if f.handle == nil {
		f.handle, err = openFile(f.path, os.O_WRONLY, 0)
	}
	return f.handle, err
}

// close closes the handle, if there is one. The next sync reports a failed write.
func (f *file) close() {
	if f != nil && f.handle != nil {
		_ = f.handle.Close()
		f.handle = nil
	}
}

// reserveBytes is the space that is reserved at a time.
const reserveBytes = 256 << 10

// Names that begin with a dot are not the handler's.
const (
	lockName        = ".lock"
	ownerName       = ".server" // the file holds the ID of the folder's server
	temporaryPrefix = ".new-"
)

var errExited = fmt.Errorf("%w: the handler has exited", node.ErrIO)

// openDisk opens the folder of a server, and creates it if necessary. The function done
// gets the result of each sync, on another goroutine. It is also told whether that goroutine
// has more to do.
func openDisk(dir string, owner node.ID, done func(number node.Sync, more bool, err error)) (*disk, error) {
	if err := folder.Make(dir); err != nil {
		return nil, err
	}
	lock := flock.New(filepath.Join(dir, lockName))
	switch locked, err := lock.TryLock(); {
	case err != nil:
		return nil, err
	case !locked:
		return nil, fmt.Errorf("another server uses the folder %s; stop it, or choose another folder", dir)
	}
	d := &disk{dir: dir, lock: lock, files: make(map[string]*file), next: syncJob{number: 1}}
	d.numbers = numbers{dir: dir, values: make(map[string]uint64), files: make(map[string]*os.File)}
	if err := errors.Join(d.claim(owner), d.load()); err != nil {
		_ = lock.Close()
		return nil, err
	}
	d.syncer = newSyncer(dir, done)
	go d.run()
	return d, nil
}

// claim checks that the folder belongs to the given server. With the folder of another
// one, it would break that server's promises, or forget its own.
func (d *disk) claim(owner node.ID) error {
	path := filepath.Join(d.dir, ownerName)
	found, err := os.ReadFile(path)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	switch other, err := strconv.Atoi(strings.TrimSuffix(string(found), "\n")); {
	case string(found) == fmt.Sprintln(owner):
		return nil
	case err != nil || !strings.HasSuffix(string(found), "\n"): // the folder is new, or the file is damaged
		return os.WriteFile(path, fmt.Appendln(nil, owner), 0o600)
	default:
		return fmt.Errorf("the folder %s belongs to server %d, this is server %d; use its own folder. If that is this one, remove %s", d.dir, other, owner, path)
	}
}

// UseCheckedLists lets package wal write lists of parts that release 0.3 can't read.
func (d *disk) UseCheckedLists() { d.checkedLists = true }

// CheckedLists reports whether UseCheckedLists was called.
func (d *disk) CheckedLists() bool { return d.checkedLists }

// load finds the files of the last process, and removes its temporary ones.
func (d *disk) load() error {
	entries, err := os.ReadDir(d.dir)
	if err != nil {
		return err
	}
	for _, entry := range entries {
		path := filepath.Join(d.dir, entry.Name())
		switch {
		case strings.HasPrefix(entry.Name(), temporaryPrefix):
			if err := removeFile(path); err != nil {
				return err
			}
		case entry.Type().IsRegular() && !strings.HasPrefix(entry.Name(), "."):
			info, err := entry.Info()
			if err != nil {
				return err
			}
			d.files[entry.Name()] = &file{path: path, size: info.Size()}
		}
	}
	return folder.Sync(d.dir) // the last process may have been killed before it did
}

// Read implements node.Disk.
func (d *disk) Read(name string) ([]byte, error) {
	f := d.files[name]
	if f == nil {
		return nil, fs.ErrNotExist
	}
	content := make([]byte, f.size)
	n, err := d.ReadAt(name, content, 0)
	return content[:n], err
}

// List implements node.Disk.
func (d *disk) List() ([]string, error) { return slices.Sorted(maps.Keys(d.files)), nil }

// Append implements node.Disk.
func (d *disk) Append(name string, data []byte) error {
	f := d.files[name]
	if f == nil || d.exited {
		return d.Replace(name, data)
	}
	d.names.Lock()
	defer d.names.Unlock()
	if _, err := f.open(); err != nil {
		return diskError(err)
	}
	d.write(f)
	if err := f.append(data); err != nil {
		f.reserved = f.size
		return diskError(errors.Join(err, f.handle.Truncate(f.size)))
	}
	f.size += int64(len(data))
	return nil
}

// write includes a file in the next sync.
func (d *disk) write(f *file) {
	if !f.dirty {
		f.dirty = true
		d.next.written = append(d.next.written, f)
	}
}

// append writes data after the end of the file. If there is no room, it also reserves some for
// the next appends by writing zeros. Otherwise, each append would change the length of the
// file, and a sync would have to write that too. After long data, the next would hardly fit.
func (f *file) append(data []byte) error {
	end := f.size + int64(len(data))
	if _, err := f.handle.WriteAt(data, f.size); err != nil || end <= f.reserved || len(data) >= reserveBytes {
		return err
	}
	f.reserved = end + reserveBytes
	_, err := f.handle.WriteAt(make([]byte, reserveBytes), end)
	return err
}

// Replace implements node.Disk.
func (d *disk) Replace(name string, data []byte) error {
	if d.exited {
		return errExited
	}
	if name == "" || name != filepath.Base(name) || strings.HasPrefix(name, ".") {
		return fmt.Errorf("%w: file name %q is a path or begins with a dot", node.ErrIO, name)
	}
	d.temporary++
	path := filepath.Join(d.dir, fmt.Sprint(temporaryPrefix, d.temporary))
	created, err := openFile(path, os.O_CREATE|os.O_EXCL|os.O_WRONLY, 0o600)
	if err != nil {
		return diskError(err)
	}
	if _, err := created.Write(data); err != nil {
		return diskError(errors.Join(err, created.Close(), removeFile(path)))
	}
	f := &file{path: path, handle: created, size: int64(len(data))}
	d.write(f)
	d.next.changes = append(d.next.changes, change{name: name, old: d.files[name], file: f})
	d.files[name] = f
	return nil
}

// Truncate implements node.Disk. It is rare, so it may copy the file.
func (d *disk) Truncate(name string, size int) error {
	content, err := d.Read(name)
	if err != nil || size >= len(content) {
		return err
	}
	return d.Replace(name, content[:size])
}

// Remove implements node.Disk.
func (d *disk) Remove(name string) error {
	switch {
	case d.exited:
		return errExited
	case d.files[name] == nil:
		return fs.ErrNotExist
	}
	d.next.changes = append(d.next.changes, change{name: name, old: d.files[name]})
	delete(d.files, name)
	return nil
}

// Sync implements node.Disk.
func (d *disk) Sync() node.Sync {
	if d.exited {
		return 0
	}
	return d.start()
}

// start adds a sync of everything that was written. The machine begins it after the handler's calls.
func (d *disk) start() node.Sync {
	for _, f := range d.next.written {
		f.dirty = false
	}
	job := d.next
	d.next = syncJob{number: job.number + 1}
	d.add(job)
	return job.number
}

// shutdown makes everything durable and closes the folder.
func (d *disk) shutdown() error {
	d.start()
	close(d.signal)
	<-d.ended
	var all error
	for _, f := range d.files {
		f.close()
		if f.reserved > f.size {
			all = errors.Join(all, os.Truncate(f.path, f.size)) // the content is synced
		}
	}
	return errors.Join(d.failed, all, d.numbers.close(), d.lock.Close())
}

// diskError returns an error in the terms of package node.
func diskError(err error) error {
	switch {
	case err == nil:
		return nil
	case errors.Is(err, syscall.ENOSPC), errors.Is(err, syscall.EDQUOT):
		return fmt.Errorf("%w: %w", node.ErrNoSpace, err)
	}
	return fmt.Errorf("%w: %w", node.ErrIO, err)
}

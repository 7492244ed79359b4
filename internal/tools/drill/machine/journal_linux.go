//go:build !(386 || arm || mips || mipsle)

package machine

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"time"

	"github.com/hanwen/go-fuse/v2/fs"
	"github.com/hanwen/go-fuse/v2/fuse"
	"golang.org/x/sys/unix"
)

// File creations, renames and removals become durable according to ext4's rules, which package
// programs also follows:
//
//   - All directory changes go through a single journal, so a power failure loses only the most
//     recent changes. Every change is committed within five seconds.
//   - Syncing a directory commits the whole journal. Syncing a file commits the journal up to that
//     file's last change.
//   - If a rename replaces an existing file, the new file's data becomes durable before the rename
//     does.
//
// POSIX guarantees less than this, but with weaker rules a drill would report losses that cannot
// occur on a typical Linux system.

// commitInterval is the default value of ext4's "commit" mount option.
const commitInterval = 5 * time.Second

// nameChange is a journal entry that records a creation, rename or removal.
type nameChange struct {
	at          time.Time
	inodes      []uint64 // inodes that gained or lost a name
	replacement uint64   // inode that replaced another file in a rename, or 0
	kept        string   // path of the hard link that preserves a removed file, if any
	undo        func() error
}

// commit marks all journal entries up to the given time as durable.
func (d *disk) commit(until time.Time) {
	for len(d.journal) > 0 && !d.journal[0].at.After(until) {
		c := d.journal[0]
		d.journal = d.journal[1:]
		d.persist(c.replacement, c.at)
		c.discard()
	}
}

// lastNameChange returns the time of the most recent uncommitted journal entry for an inode, or the
// zero time if there is none.
func (d *disk) lastNameChange(inode uint64) time.Time {
	for _, c := range slices.Backward(d.journal) {
		if slices.Contains(c.inodes, inode) {
			return c.at
		}
	}
	return time.Time{}
}

// restoreNames undoes all uncommitted journal entries. It works in reverse order, so that each undo
// sees the paths as its change left them.
func (d *disk) restoreNames() (err error) {
	for _, c := range slices.Backward(d.journal) {
		err = errors.Join(err, c.undo())
		c.discard()
	}
	d.journal = nil
	return err
}

func (c *nameChange) discard() {
	if c.kept != "" {
		_ = os.Remove(c.kept) // The file may already have been moved back by an undo.
	}
}

// changeName calls apply to perform a directory change and fill in its journal entry. If apply
// succeeds, the entry is appended to the journal.
func (d *disk) changeName(apply func(*nameChange) syscall.Errno) syscall.Errno {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.writeBack()
	c := nameChange{at: time.Now()}
	errno := apply(&c)
	if errno != 0 {
		c.discard()
		return errno
	}
	d.journal = append(d.journal, c)
	return 0
}

// keep preserves the file or directory at path before it is removed, and returns a function that
// restores it.
func (d *disk) keep(path string, c *nameChange) (restore func() error, err error) {
	info, err := os.Lstat(path)
	if errors.Is(err, os.ErrNotExist) {
		return func() error { return nil }, nil
	}
	if err != nil {
		return nil, err
	}
	if info.IsDir() { // Only an empty directory can be removed, so recreating it is enough.
		return func() error { return os.Mkdir(path, info.Mode().Perm()) }, nil
	}
	d.removals++
	kept := filepath.Join(d.removed, fmt.Sprint(d.removals))
	c.kept = kept
	c.inodes = append(c.inodes, inodeAt(path))
	return func() error { return os.Rename(kept, path) }, os.Link(path, kept)
}

// inodeAt returns the inode number of path, or 0 if path does not exist.
func inodeAt(path string) uint64 {
	var s syscall.Stat_t
	_ = syscall.Lstat(path, &s)
	return s.Ino
}

// realPath returns the path, in the backing directory, of the named child of n.
func (n *diskNode) realPath(name string) string {
	return filepath.Join(n.disk.backing, n.Path(nil), name)
}

// addName calls add to create an entry in the directory n, and records the change in the journal.
func (n *diskNode) addName(name string, add func() (*fs.Inode, syscall.Errno)) (child *fs.Inode, errno syscall.Errno) {
	errno = n.disk.changeName(func(c *nameChange) syscall.Errno {
		path := n.realPath(name)
		child, errno = add()
		c.inodes = []uint64{inodeAt(path)}
		c.undo = func() error { return os.Remove(path) }
		return errno
	})
	return child, errno
}

// removeName calls remove to delete an entry from the directory n, and records the change in the
// journal.
func (n *diskNode) removeName(name string, remove func() syscall.Errno) syscall.Errno {
	return n.disk.changeName(func(c *nameChange) syscall.Errno {
		restore, err := n.disk.keep(n.realPath(name), c)
		if err != nil {
			return fs.ToErrno(err)
		}
		c.undo = restore
		return remove()
	})
}

// Create creates the backing file without O_DIRECT, for the same reason as [diskNode.Open].
func (n *diskNode) Create(ctx context.Context, name string, flags, mode uint32, out *fuse.EntryOut) (child *fs.Inode, f fs.FileHandle, fuseFlags uint32, errno syscall.Errno) {
	child, errno = n.addName(name, func() (*fs.Inode, syscall.Errno) {
		child, f, fuseFlags, errno = n.LoopbackNode.Create(ctx, name, flags&^unix.O_DIRECT, mode, out)
		return child, errno
	})
	return child, f, fuseFlags, errno
}

func (n *diskNode) Mkdir(ctx context.Context, name string, mode uint32, out *fuse.EntryOut) (*fs.Inode, syscall.Errno) {
	return n.addName(name, func() (*fs.Inode, syscall.Errno) { return n.LoopbackNode.Mkdir(ctx, name, mode, out) })
}

func (n *diskNode) Mknod(ctx context.Context, name string, mode, device uint32, out *fuse.EntryOut) (*fs.Inode, syscall.Errno) {
	return n.addName(name, func() (*fs.Inode, syscall.Errno) { return n.LoopbackNode.Mknod(ctx, name, mode, device, out) })
}

func (n *diskNode) Symlink(ctx context.Context, target, name string, out *fuse.EntryOut) (*fs.Inode, syscall.Errno) {
	return n.addName(name, func() (*fs.Inode, syscall.Errno) { return n.LoopbackNode.Symlink(ctx, target, name, out) })
}

func (n *diskNode) Link(ctx context.Context, target fs.InodeEmbedder, name string, out *fuse.EntryOut) (*fs.Inode, syscall.Errno) {
	return n.addName(name, func() (*fs.Inode, syscall.Errno) { return n.LoopbackNode.Link(ctx, target, name, out) })
}

func (n *diskNode) Unlink(ctx context.Context, name string) syscall.Errno {
	return n.removeName(name, func() syscall.Errno { return n.LoopbackNode.Unlink(ctx, name) })
}

func (n *diskNode) Rmdir(ctx context.Context, name string) syscall.Errno {
	return n.removeName(name, func() syscall.Errno { return n.LoopbackNode.Rmdir(ctx, name) })
}

func (n *diskNode) Rename(ctx context.Context, name string, dir fs.InodeEmbedder, newName string, flags uint32) syscall.Errno {
	return n.disk.changeName(func(c *nameChange) syscall.Errno {
		from := n.realPath(name)
		to := dir.(*diskNode).realPath(newName)
		c.inodes = []uint64{inodeAt(from), inodeAt(to)}
		if flags&unix.RENAME_EXCHANGE != 0 {
			c.undo = func() error { return unix.Renameat2(unix.AT_FDCWD, from, unix.AT_FDCWD, to, unix.RENAME_EXCHANGE) }
			return n.LoopbackNode.Rename(ctx, name, dir, newName, flags)
		}
		restore, err := n.disk.keep(to, c)
		if err != nil {
			return fs.ToErrno(err)
		}
		if c.kept != "" {
			c.replacement = inodeAt(from)
		}
		c.undo = func() error { return errors.Join(os.Rename(to, from), restore()) }
		return n.LoopbackNode.Rename(ctx, name, dir, newName, flags)
	})
}

// listing contains the methods that go-fuse's fs package needs to read a directory.
type listing interface {
	fs.FileReaddirenter
	fs.FileSeekdirer
	fs.FileReleasedirer
}

// OpendirHandle returns a handle that hides the backing directory's Fsyncdir method, so that
// go-fuse calls [diskNode.Fsync] instead.
func (n *diskNode) OpendirHandle(ctx context.Context, flags uint32) (fs.FileHandle, uint32, syscall.Errno) {
	dir, fuseFlags, errno := n.LoopbackNode.OpendirHandle(ctx, flags)
	if errno != 0 {
		return nil, 0, errno
	}
	return &struct{ listing }{dir.(listing)}, fuseFlags, 0
}

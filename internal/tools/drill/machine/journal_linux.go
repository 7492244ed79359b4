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

// Created, renamed and removed names become durable as on ext4, and as in package programs:
//
//   - They go through one journal, so a power failure loses the last ones. None waits for longer than
//     five seconds.
//   - A sync of a folder commits the journal. A sync of a file does so up to the file's last change.
//   - If a file replaces another by a rename, its data is durable before the rename.
//
// POSIX promises less, but a drill would then report losses that no usual Linux has.

// commitInterval is the default of ext4's option commit.
const commitInterval = 5 * time.Second

// nameChange is an entry of the journal.
type nameChange struct {
	at          time.Time
	inodes      []uint64 // that got or lost a name
	replacement uint64   // the inode that has replaced another, or 0
	kept        string   // the path that keeps a removed file, if there is one
	undo        func() error
}

// commit makes the changes of names up to a time durable.
func (d *disk) commit(until time.Time) {
	for len(d.journal) > 0 && !d.journal[0].at.After(until) {
		c := d.journal[0]
		d.journal = d.journal[1:]
		d.persist(c.replacement, c.at)
		c.discard()
	}
}

// lastNameChange returns when a file last got or lost a name, or zero if that is durable.
func (d *disk) lastNameChange(inode uint64) time.Time {
	for _, c := range slices.Backward(d.journal) {
		if slices.Contains(c.inodes, inode) {
			return c.at
		}
	}
	return time.Time{}
}

// restoreNames undoes the journal. It goes backwards, so each change finds the paths that it has left.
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
		_ = os.Remove(c.kept) // An undo may have moved it back.
	}
}

// changeName runs apply, which fills in a change, and adds the change to the journal if apply succeeds.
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

// keep prepares for the removal of whatever has a path, and returns how to bring it back.
func (d *disk) keep(path string, c *nameChange) (restore func() error, err error) {
	info, err := os.Lstat(path)
	if errors.Is(err, os.ErrNotExist) {
		return func() error { return nil }, nil
	}
	if err != nil {
		return nil, err
	}
	if info.IsDir() { // Only an empty folder can be removed.
		return func() error { return os.Mkdir(path, info.Mode().Perm()) }, nil
	}
	d.removals++
	kept := filepath.Join(d.removed, fmt.Sprint(d.removals))
	c.kept = kept
	c.inodes = append(c.inodes, inodeAt(path))
	return func() error { return os.Rename(kept, path) }, os.Link(path, kept)
}

// inodeAt returns 0 if nothing has the path.
func inodeAt(path string) uint64 {
	var s syscall.Stat_t
	_ = syscall.Lstat(path, &s)
	return s.Ino
}

// realPath returns the path of a name in this folder, on the real disk.
func (n *diskNode) realPath(name string) string {
	return filepath.Join(n.disk.backing, n.Path(nil), name)
}

// addName runs a call that gives this folder a new name.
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

// removeName runs a call that removes a name from this folder.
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

// Create leaves out O_DIRECT, as [diskNode.Open] does.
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

// listing is what package fs needs to read a folder.
type listing interface {
	fs.FileReaddirenter
	fs.FileSeekdirer
	fs.FileReleasedirer
}

// OpendirHandle hides the real folder's Fsyncdir, so that package fs calls [diskNode.Fsync].
func (n *diskNode) OpendirHandle(ctx context.Context, flags uint32) (fs.FileHandle, uint32, syscall.Errno) {
	dir, fuseFlags, errno := n.LoopbackNode.OpendirHandle(ctx, flags)
	if errno != 0 {
		return nil, 0, errno
	}
	return &struct{ listing }{dir.(listing)}, fuseFlags, 0
}

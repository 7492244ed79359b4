//go:build !(386 || arm || mips || mipsle)

package machine

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"sync"
	"syscall"
	"time"

	"github.com/hanwen/go-fuse/v2/fs"
	"github.com/hanwen/go-fuse/v2/fuse"
	"golang.org/x/sys/unix"
)

const (
	// writeback is the age at which Linux flushes dirty data without a sync
	// (vm.dirty_expire_centisecs).
	writeback = 30 * time.Second
	// syncTime is the simulated duration of a sync. We never sync the real disk, because a busy
	// disk would limit the drill to too few messages.
	syncTime = time.Millisecond
)

// disk is a FUSE file system that passes all operations through to a real directory, and keeps an
// undo record for each change until the change is synced. This file handles file contents, and
// journal_linux.go handles directory entries.
type disk struct {
	mountpoint, backing string
	removed             string // directory that holds files whose removal is not yet durable
	server              *fuse.Server

	mu       sync.Mutex
	dirty    map[uint64]*dirtyFile // keyed by inode number
	writes   int                   // number of writes that contained a drill message
	journal  []nameChange
	removals int    // counter for naming the files in the removed directory
	stall    *stall // nil unless the disk is stalled
}

// stall represents the period just before a power failure, during which syncs block and no data
// becomes durable.
type stall struct {
	ended <-chan struct{}
	end   func()
}

type dirtyFile struct {
	*os.File // our own handle, which remains valid if the file is renamed
	undos    []undo
}

// undo records the contents of a byte range, and the file size, before a change.
type undo struct {
	at           time.Time
	offset, size int64
	old          []byte
}

func newDisk(c Config) (*disk, error) {
	d := &disk{mountpoint: c.Data(), backing: c.Data() + "-disk", removed: c.Dir() + "-removed", dirty: make(map[uint64]*dirtyFile)}
	if err := errors.Join(os.Mkdir(d.backing, 0o700), os.Mkdir(d.removed, 0o700)); err != nil {
		return nil, err
	}
	return d, d.mount()
}

func (d *disk) mount() error {
	root, err := fs.NewLoopbackRoot(d.backing)
	if err != nil {
		return err
	}
	cache := time.Minute // Caching is safe, because nothing else modifies the directory while it is mounted.
	d.server, err = fs.Mount(d.mountpoint, &diskNode{root.(*fs.LoopbackNode), d}, &fs.Options{
		EntryTimeout: &cache, AttrTimeout: &cache, NegativeTimeout: &cache,
		// Disable passthrough, which would let the kernel write to the backing files without
		// notifying us.
		MountOptions: fuse.MountOptions{DirectMountStrict: true, DisableXAttrs: true, DisabledCapabilities: fuse.CAP_PASSTHROUGH},
	})
	// Until the first stat, the kernel assumes that root owns the mount point and rejects writes
	// from other users.
	if err == nil {
		_, err = os.Stat(d.mountpoint)
	}
	return err
}

func (d *disk) close() {
	if d == nil {
		return
	}
	if d.server != nil {
		_ = d.server.Unmount()
	}
	_ = os.RemoveAll(d.removed)
}

// beginStall blocks all syncs until the disk loses power.
func (d *disk) beginStall() {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.writeBack()
	ctx, end := context.WithCancel(context.Background())
	d.stall = &stall{ctx.Done(), end}
}

// failSyncs makes all stalled syncs return an error. A killed process cannot exit while it is
// blocked in a sync.
func (d *disk) failSyncs() {
	if d == nil {
		return
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.stall != nil {
		d.stall.end()
	}
}

// losePower undoes all unsynced changes. It remounts the file system, which also clears the
// kernel's cache.
func (d *disk) losePower() (lost Forgotten, err error) {
	if err := d.server.Unmount(); err != nil {
		return lost, err
	}
	d.mu.Lock()
	d.writeBack()
	for inode, f := range d.dirty {
		for _, u := range slices.Backward(f.undos) {
			_, failed := f.WriteAt(u.old, u.offset)
			err = errors.Join(err, failed, f.Truncate(u.size))
			lost.Writes++
		}
		d.persist(inode, time.Now())
	}
	lost.Names = len(d.journal)
	err = errors.Join(err, d.restoreNames())
	d.stall = nil
	d.mu.Unlock()
	return lost, errors.Join(err, d.mount())
}

// persist marks a file's changes as durable, up to and including the given time.
func (d *disk) persist(inode uint64, until time.Time) {
	f := d.dirty[inode]
	if f == nil {
		return
	}
	for len(f.undos) > 0 && !f.undos[0].at.After(until) {
		f.undos = f.undos[1:]
	}
	if len(f.undos) == 0 {
		_ = f.Close()
		delete(d.dirty, inode)
	}
}

// writeBack marks as durable all changes that are old enough for Linux to have flushed them in the
// background.
func (d *disk) writeBack() {
	if d.stall != nil {
		return
	}
	now := time.Now()
	d.commit(now.Add(-commitInterval))
	for inode := range d.dirty {
		d.persist(inode, now.Add(-writeback))
	}
}

// sync marks all changes as durable.
func (d *disk) sync() {
	d.mu.Lock()
	defer d.mu.Unlock()
	now := time.Now()
	d.commit(now)
	for inode := range d.dirty {
		d.persist(inode, now)
	}
	d.writes = 0
}

func (d *disk) written() int {
	if d == nil {
		return 0
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.writes
}

// diskNode is a file or directory on a disk.
type diskNode struct {
	*fs.LoopbackNode
	disk *disk
}

func (n *diskNode) WrapChild(_ context.Context, child fs.InodeEmbedder) fs.InodeEmbedder {
	return &diskNode{child.(*fs.LoopbackNode), n.disk}
}

// Open opens the backing file without O_DIRECT, because our buffers are not aligned.
func (n *diskNode) Open(ctx context.Context, flags uint32) (fs.FileHandle, uint32, syscall.Errno) {
	return n.LoopbackNode.Open(ctx, flags&^unix.O_DIRECT)
}

func descriptor(f fs.FileHandle) int {
	fd, _ := f.(fs.FilePassthroughFder).PassthroughFd()
	return fd
}

// change saves an undo record for up to length bytes at offset, and then calls apply to modify the
// file.
func (n *diskNode) change(f fs.FileHandle, offset, length int64, apply func() syscall.Errno) syscall.Errno {
	d := n.disk
	d.mu.Lock()
	defer d.mu.Unlock()
	d.writeBack()
	dirty := d.dirty[n.StableAttr().Ino]
	if dirty == nil {
		path := n.realPath("")
		if f != nil {
			path = fmt.Sprint("/proc/self/fd/", descriptor(f))
		}
		file, err := os.OpenFile(path, os.O_RDWR, 0)
		if err != nil {
			return fs.ToErrno(err)
		}
		dirty = &dirtyFile{File: file}
		d.dirty[n.StableAttr().Ino] = dirty
	}
	size, err := dirty.Seek(0, io.SeekEnd)
	old := make([]byte, max(0, min(length, size-offset)))
	if err == nil {
		_, err = dirty.ReadAt(old, offset)
	}
	if err != nil {
		return fs.ToErrno(err)
	}
	dirty.undos = append(dirty.undos, undo{time.Now(), offset, size, old})
	return apply()
}

func (n *diskNode) Write(ctx context.Context, f fs.FileHandle, data []byte, offset int64) (written uint32, errno syscall.Errno) {
	errno = n.change(f, offset, int64(len(data)), func() syscall.Errno {
		if bytes.Contains(data, []byte(Marker)) {
			n.disk.writes++
		}
		written, errno = f.(fs.FileWriter).Write(ctx, data, offset)
		return errno
	})
	if flags, _ := unix.FcntlInt(uintptr(descriptor(f)), unix.F_GETFL, 0); errno == 0 && flags&unix.O_DSYNC != 0 {
		errno = n.Fsync(ctx, f, 0)
	}
	return written, errno
}

func (n *diskNode) Setattr(ctx context.Context, f fs.FileHandle, in *fuse.SetAttrIn, out *fuse.AttrOut) syscall.Errno {
	apply := func() syscall.Errno { return n.LoopbackNode.Setattr(ctx, f, in, out) }
	if size, truncates := in.GetSize(); truncates {
		return n.change(f, int64(size), 1<<62, apply)
	}
	return apply()
}

// Fsync syncs a file or directory. It does not cover changes made while the sync is in progress.
func (n *diskNode) Fsync(context.Context, fs.FileHandle, uint32) syscall.Errno {
	d, inode := n.disk, n.StableAttr().Ino
	began := time.Now()
	time.Sleep(syncTime)
	d.mu.Lock()
	if stall := d.stall; stall != nil {
		d.mu.Unlock()
		<-stall.ended
		return syscall.EIO
	}
	defer d.mu.Unlock()
	if n.IsDir() || d.dirty[inode] != nil {
		d.commit(began)
	} else {
		d.commit(d.lastNameChange(inode))
	}
	d.persist(inode, began)
	return 0
}

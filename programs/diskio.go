//go:build quorumlab

package programs

import (
	"cmp"
	"io"
	"slices"
	"syscall"
	"unsafe"
)

// This file implements the system calls that modify or sync file contents.

// write implements write(2) and its variants. Data written to standard output or standard error
// goes to the run's report.
func (k *kernel) write(inc *incarnation, c call) (n int, did string, err error) {
	const dataSync, sync, appends = 2, 4, 16 // pwritev2 flags: RWF_DSYNC, RWF_SYNC and RWF_APPEND
	d, fd, data, offset, flags := inc.disk, c.int(0), c.data(), int64(-1), 0
	if out := cmp.Or(inc.outputs[fd], fd); out == 1 || out == 2 {
		k.do(record{Kind: output, Life: inc.number, Data: slices.Clone(data)})
		return len(data), "", nil
	}
	if c.trap != syscall.SYS_WRITE && c.trap != syscall.SYS_WRITEV {
		offset = c.int64(3)
	}
	var s syscall.Stat_t
	f := d.opened(fd, &s)
	if f.is(syscall.S_IFREG) {
		flags, _ = call{syscall.SYS_FCNTL, [6]unsafe.Pointer{c.a[0], number(syscall.F_GETFL)}}.invoke()
	}
	if len(data) == 0 || flags&syscall.O_ACCMODE == syscall.O_RDONLY || offset < 0 && c.trap == syscall.SYS_PWRITE64 {
		n, err = c.invoke()
		return n, "", err
	}
	if c.trap == sysPwritev2 && c.int(5)&(dataSync|sync) != 0 {
		flags |= syscall.O_DSYNC
	}
	at := offset
	if flags&syscall.O_APPEND != 0 || c.trap == sysPwritev2 && c.int(5)&appends != 0 {
		at = s.Size
	} else if offset < 0 {
		at, _ = syscall.Seek(fd, 0, io.SeekCurrent)
	}
	n = int(k.fit(inc, s.Size, at, int64(len(data))))
	if n <= 0 {
		return 0, "", syscall.ENOSPC
	}
	if d.fails(d.state.WriteError) {
		n = d.random.IntN(n) * d.random.IntN(2)
		if n == 0 { // otherwise, simulate a short write
			return 0, "", syscall.EIO
		}
	}
	if f.Kept || d.keep(f, pathOfDescriptor(fd)) {
		d.write(f, data[:n], at)
	}
	if offset < 0 {
		_, err = syscall.Write(fd, data[:n])
	} else {
		_, err = syscall.Pwrite(fd, data[:n], at)
	}
	f.touch()
	if err == nil && flags&syscall.O_DSYNC != 0 {
		err = k.flush(inc, []*inode{f}, extentOf(at, int64(n)), d.committedBy(f, flags&syscall.O_SYNC != syscall.O_SYNC))
	}
	return n, "a write", err
}

// data returns the bytes that a write call passes to the kernel.
func (c call) data() (all []byte) {
	if c.trap == syscall.SYS_WRITE || c.trap == syscall.SYS_PWRITE64 {
		return c.bytes(1)
	}
	for _, v := range unsafe.Slice((*syscall.Iovec)(c.a[1]), c.int(2)) {
		all = append(all, unsafe.Slice(v.Base, v.Len)...)
	}
	return all
}

// resize implements truncate(2), ftruncate(2) and fallocate(2).
func (k *kernel) resize(inc *incarnation, c call) error {
	const keepSize, punchHole = 1, 2 // fallocate flags: FALLOC_FL_KEEP_SIZE and FALLOC_FL_PUNCH_HOLE
	var s syscall.Stat_t
	d, size, path := inc.disk, c.int64(1), pathOfDescriptor(c.int(0))
	if c.trap == syscall.SYS_TRUNCATE {
		t, err := inc.redirect(&c, 0, followed)
		if err = cmp.Or(err, inc.fill(t.file, t.real)); err != nil {
			return err
		}
		path = t.real
	}
	var f *inode
	if syscall.Stat(path, &s) == nil && s.Dev == d.device {
		f = d.byReal[s.Ino]
	}
	if !f.is(syscall.S_IFREG) || !d.keep(f, path) {
		_, err := c.invoke()
		return err
	}
	mode, from, end := c.int(1), c.int64(2), c.int64(2)+c.int64(3)
	switch allocates := c.trap == syscall.SYS_FALLOCATE; {
	case !allocates && size >= 0 && size < s.Size:
		d.loadPages(f, size)
	case !allocates:
	case mode == keepSize|punchHole:
		d.loadPages(f, max(from, 0))
		size = s.Size
	case mode&^keepSize != 0:
		return syscall.EOPNOTSUPP
	case k.fit(inc, s.Size, from, end-from) < end-from:
		return syscall.ENOSPC
	default:
		size = s.Size
		if mode != keepSize {
			size = max(size, end)
		}
	}
	if _, err := c.invoke(); err != nil {
		return err
	}
	if c.trap == syscall.SYS_FALLOCATE && mode&punchHole != 0 && from < size {
		d.write(f, make([]byte, min(end, size)-from), from)
	}
	f.touch()
	if size != s.Size {
		d.resize(f, size, k.now())
	}
	return nil
}

// mapping is a shared memory mapping of a range of a file.
type mapping struct {
	address, length, offset int64
	file                    *inode
}

// mapFile implements mmap(2) and mremap(2).
func (inc *incarnation) mapFile(c call) (int, error) {
	address, err := c.invoke()
	if err != nil {
		return 0, err
	}
	m := mapping{address: int64(address), length: c.int64(1), offset: c.int64(5)}
	if c.trap == syscall.SYS_MREMAP {
		old := inc.mappingAt(c.int64(0))
		m.length = c.int64(2)
		m.offset = old.offset + c.int64(0) - old.address
		m.file = old.file
	} else if flags := c.int(3); flags&syscall.MAP_SHARED != 0 && flags&syscall.MAP_ANONYMOUS == 0 {
		m.file = inc.disk.opened(c.int(4), new(syscall.Stat_t))
		if f := m.file; c.int(2)&syscall.PROT_WRITE != 0 && inc.disk.keep(f, pathOfDescriptor(c.int(4))) {
			inc.disk.loadPages(f, 0)
			f.Mapped = true
		}
	}
	inc.mappings = slices.DeleteFunc(inc.mappings, func(old mapping) bool { return old.address == m.address })
	if m.file != nil {
		inc.mappings = append(inc.mappings, m)
	}
	return address, nil
}

// mappingAt returns the most recent mapping that contains the address, or the zero mapping if there
// is none.
func (inc *incarnation) mappingAt(address int64) mapping {
	for _, m := range slices.Backward(inc.mappings) {
		if address >= m.address && address < m.address+m.length {
			return m
		}
	}
	return mapping{}
}

// sync implements fsync(2) and its variants.
func (k *kernel) sync(inc *incarnation, c call) error {
	d, pages := inc.disk, wholeFile
	var f *inode
	switch c.trap {
	case syscall.SYS_SYNC, sysSyncfs:
		for _, f := range d.all() {
			d.scan(f)
		}
		return k.flush(inc, d.all(), pages, func(change) bool { return true })
	case syscall.SYS_MSYNC:
		m := inc.mappingAt(c.int64(0))
		f, pages = m.file, extentOf(m.offset+c.int64(0)-m.address, c.int64(1))
		if f == nil || c.int(2)&syscall.MS_SYNC == 0 {
			return nil
		}
	default:
		f = d.opened(c.int(0), new(syscall.Stat_t))
		if f == nil {
			_, err := c.invoke()
			return err
		}
	}
	d.scan(f)
	return k.flush(inc, []*inode{f}, pages, d.committedBy(f, c.trap != syscall.SYS_FSYNC))
}

// flush waits for the simulated disk to complete a sync. It then makes the given pages of files
// durable, along with the journal changes selected by commits. Writes and changes made after the
// sync began are not included.
func (k *kernel) flush(inc *incarnation, files []*inode, pages extent, commits func(change) bool) error {
	d, last, done := inc.disk, inc.disk.Last, make(chan syscall.Errno, 1)
	k.last++
	k.syncs[k.last] = done
	k.do(record{Kind: syncing, Life: inc.number, ID: k.last})
	var err syscall.Errno
	await(func() { err = <-done })
	switch {
	case d.state.SyncsForget:
		for _, f := range files {
			f.take(pages, last)
		}
	case err == 0 && !d.state.SyncsLie:
		d.commit(func(c change) bool { return c.Number <= last && commits(c) })
		for _, f := range files {
			d.persist(f, pages, last)
		}
	}
	if err != 0 {
		return err
	}
	return nil
}

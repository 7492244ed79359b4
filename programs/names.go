//go:build quorumlab

package programs

import (
	"cmp"
	"encoding/binary"
	"hash/fnv"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"
	"unsafe"
)

// This file implements the system calls that operate on file names and attributes. The real kernel
// executes each call inside the machine's directory, so errors are the same as on Linux.

// redirect resolves the path in argument i of a system call, and replaces it with the real path. If
// i is positive, the preceding argument is the directory descriptor.
func (inc *incarnation) redirect(c *call, i int, end lastLink) (target, error) {
	dir := atCWD
	if i > 0 {
		dir = c.int(i - 1)
	}
	t, err := inc.resolve(dir, c.text(i), end)
	c.a[i] = text(t.real + t.tail)
	return t, err
}

// ownDescriptor reports whether a path such as /proc/self/fd/7 refers to an open file on this
// machine's disk.
func (inc *incarnation) ownDescriptor(path string) (fd int, own bool) {
	fd, err := strconv.Atoi(strings.TrimPrefix(path, openFiles))
	return fd, err == nil && strings.HasPrefix(path, openFiles) && inc.checkOwn(fd) == nil
}

// checkOwn returns an error unless the descriptor refers to a file on this machine's disk.
func (inc *incarnation) checkOwn(fd int) error {
	var s syscall.Stat_t
	if inc.disk.opened(fd, &s) != nil {
		return nil
	}
	return cmp.Or(syscall.Fstat(fd, &s), error(syscall.EPERM))
}

func (k *kernel) open(inc *incarnation, c call) (fd int, did string, err error) {
	d, flags := inc.disk, c.int(2)
	end := followedUnless(flags&syscall.O_NOFOLLOW != 0)
	if flags&(syscall.O_CREAT|pathOnly) == syscall.O_CREAT {
		if flags&(syscall.O_EXCL|syscall.O_NOFOLLOW) != 0 {
			end = neverFollowed
		} else {
			end = stoppedBySlash
		}
	}
	t, err := inc.redirect(&c, 1, end)
	if err != nil {
		return 0, "", err
	}
	switch name := inc.named(t); {
	case name == "/dev/stdout" || name == "/dev/stderr":
		if fd, err = syscall.Open("/dev/null", syscall.O_WRONLY|syscall.O_CLOEXEC, 0); err == nil {
			inc.outputs[fd] = 1 + strings.Count(name, "err")
		}
		return fd, "", err
	case name == "/dev/urandom" || name == "/dev/random":
		fd, err = syscall.Open(inc.randomFile(), syscall.O_RDONLY|syscall.O_CLOEXEC, 0)
		return fd, "", err
	case slices.Contains(devices, name):
		c.a[1] = text(name)
		fd, err = c.invoke()
		return fd, "", err
	}
	if err := inc.fill(t.file, t.real); err != nil {
		return 0, "", err
	}
	var s syscall.Stat_t
	empties := flags&syscall.O_TRUNC != 0 && t.file.is(syscall.S_IFREG) && d.keep(t.file, t.real) && syscall.Stat(t.real, &s) == nil && s.Size > 0
	if empties {
		d.loadPages(t.file, 0)
	}
	if fd, err = c.invoke(); err != nil {
		return 0, "", err
	}
	switch {
	case flags&noName != 0:
		must(syscall.Fstat(fd, &s))
		d.add(&s)
	case t.file == nil:
		k.created(inc, t)
		did = "creating " + t.entry.Name
	case empties:
		d.resize(t.file, 0, k.now())
		t.file.touch()
		did = "truncating " + t.entry.Name
	}
	return fd, did, nil
}

func (ino *inode) touch() { ino.Modified = time.Now().UnixNano() }

// created records the creation of a file or directory.
func (k *kernel) created(inc *incarnation, t target) {
	var s syscall.Stat_t
	must(syscall.Lstat(t.real, &s))
	f := inc.disk.add(&s)
	f.touch()
	inc.disk.keep(f, t.real)
	k.edit(inc, change{Edits: []edit{{Entry: t.entry, After: f.Number}}})
}

// edit adds a name change to the journal, and updates the modification times of the affected
// directories.
func (k *kernel) edit(inc *incarnation, c change) {
	for _, e := range c.Edits {
		inc.disk.Inodes[e.Entry.Folder].touch()
	}
	inc.disk.log(c, k.now())
}

func (k *kernel) closeFile(inc *incarnation, fd int) {
	delete(inc.listings, fd)
	delete(inc.outputs, fd)
	if f := inc.disk.opened(fd, new(syscall.Stat_t)); f != nil && f.Emptied {
		f.Emptied = false
		inc.disk.log(change{File: f.Number, Flushes: true}, k.now())
	}
}

// changeName implements the system calls that create, remove or rename a directory entry.
func (k *kernel) changeName(inc *incarnation, c call) (did string, err error) {
	const exchange = 2 // RENAME_EXCHANGE
	d, index := inc.disk, 1
	var from target
	if c.trap == syscall.SYS_SYMLINKAT {
		index = 2
	}
	switch fd, own := inc.ownDescriptor(c.text(index)); {
	case c.trap == syscall.SYS_LINKAT && own && c.int(4)&followLink != 0:
		index, from.file = 3, d.opened(fd, new(syscall.Stat_t))
	case c.trap == syscall.SYS_LINKAT:
		index = 3
		if from, err = inc.redirect(&c, 1, followedUnless(c.int(4)&followLink == 0)); err == nil {
			err = syscall.Lstat(from.real+from.tail, new(syscall.Stat_t))
		}
	case c.trap == sysRenameat2:
		index = 3
		from, err = inc.redirect(&c, 1, neverFollowed)
	}
	if err != nil {
		return "", err
	}
	d.keep(from.file, from.real)
	to, err := inc.redirect(&c, index, neverFollowed)
	if err != nil {
		return "", err
	}
	switch kind := c.int(2) & syscall.S_IFMT; {
	case c.trap == syscall.SYS_MKNODAT && (kind == syscall.S_IFCHR || kind == syscall.S_IFBLK):
		return "", syscall.EPERM // a device node would give access to a real device
	case c.trap == syscall.SYS_MKDIRAT && to.file == nil && k.free(inc) == 0:
		return "", syscall.ENOSPC
	}
	d.keep(to.file, to.real)
	if _, err := c.invoke(); err != nil {
		return "", err
	}
	e := edit{Entry: to.entry}
	if to.file != nil {
		e.Before = to.file.Number
	}
	switch c.trap {
	case syscall.SYS_UNLINKAT:
		k.edit(inc, change{Edits: []edit{e}})
		return "removing " + to.entry.Name, nil
	case syscall.SYS_LINKAT:
		e.After = from.file.Number
		d.keep(from.file, to.real)
		k.edit(inc, change{Edits: []edit{e}})
	case sysRenameat2:
		if from.file == to.file {
			return "", nil // renaming a file to itself is a no-op on Linux
		}
		e.After = from.file.Number
		old := edit{Entry: from.entry, Before: e.After}
		if c.int(4)&exchange != 0 {
			old.After = e.Before
		}
		replaces := from.file.is(syscall.S_IFREG) && to.file.is(syscall.S_IFREG)
		if replaces && slices.ContainsFunc(strings.Split(d.state.StaleFiles, "\n"), func(name string) bool { return hasName(to.real, name) }) {
			d.keepOldVersion(from.file, to.file)
		}
		d.scan(from.file)
		k.edit(inc, change{Edits: []edit{old, e}, File: e.After, Flushes: replaces})
		return "renaming " + from.entry.Name + " to " + to.entry.Name, nil
	default:
		k.created(inc, to)
	}
	return "creating " + to.entry.Name, nil
}

// changeDir changes the program's working directory.
func (inc *incarnation) changeDir(dir int, path string) error {
	t, err := inc.resolve(dir, path, followed)
	switch {
	case err != nil:
		return err
	case t.file == nil:
		return syscall.ENOENT
	case !t.file.is(syscall.S_IFDIR):
		return syscall.ENOTDIR
	}
	inc.dir = inc.named(t)
	return nil
}

// attributes passes all remaining system calls to the real kernel. If a call returns file
// attributes, it replaces the nondeterministic values in the result.
func (k *kernel) attributes(inc *incarnation, c call) (int, error) {
	var f *inode
	i, follows := c.pathArgument()
	switch {
	case i == 1 && c.text(1) == "" && c.int(0) != atCWD: // an empty path refers to the descriptor itself
		if err := inc.checkOwn(c.int(0)); err != nil && c.trap != sysFstatat {
			return 0, err
		}
		f = inc.disk.opened(c.int(0), new(syscall.Stat_t))
	case i >= 0:
		t, err := inc.redirect(&c, i, followedUnless(!follows))
		if err != nil {
			return 0, err
		}
		f = t.file
		if c.trap == sysFstatat && slices.Contains(devices, inc.named(t)) {
			c.a[i] = text(inc.named(t))
		}
	}
	result, err := c.invoke()
	if err != nil {
		return 0, err
	}
	switch c.trap {
	case syscall.SYS_FSTAT:
		k.describe(inc, (*syscall.Stat_t)(c.a[1]))
	case sysFstatat:
		k.describe(inc, (*syscall.Stat_t)(c.a[2]))
	case syscall.SYS_STATFS, syscall.SYS_FSTATFS:
		*(*syscall.Statfs_t)(c.a[1]) = k.describeDisk(inc)
	case syscall.SYS_UTIMENSAT:
		const now, omit = 1<<30 - 1, 1<<30 - 2
		if times := (*[2]syscall.Timespec)(c.a[2]); times == nil || times[1].Nsec == now {
			f.touch()
		} else if times[1].Nsec != omit {
			f.Modified = times[1].Nano()
		}
	}
	return result, nil
}

// describe replaces the values in a real stat result with those of the simulated file.
func (k *kernel) describe(inc *incarnation, s *syscall.Stat_t) {
	f := inc.disk.byReal[s.Ino]
	if f == nil || s.Dev != inc.disk.device {
		f = new(inode)
	}
	if f.Kept {
		s.Nlink--
	}
	if f.is(syscall.S_IFDIR) {
		s.Size = pageSize
	}
	// Use the incarnation as the device number. Libraries such as SQLite look up open files by
	// device and inode number, and must not find files that an earlier incarnation opened.
	s.Dev, s.Ino = uint64(inc.number), f.Number
	s.Blksize, s.Blocks = pageSize, wholePages(s.Size)/512
	s.Mtim = syscall.NsecToTimespec(cmp.Or(f.Modified, k.start.UnixNano()))
	s.Atim, s.Ctim = s.Mtim, s.Mtim
}

// listing holds the unread entries of an open directory, in getdents64 format.
type listing struct{ entries [][]byte }

// list implements getdents64(2). As on ext4, entries are ordered by a seeded hash of their names.
func (inc *incarnation) list(fd int, to []byte, seed uint64) (n int, err error) {
	const lengthAt, nameAt = unsafe.Offsetof(syscall.Dirent{}.Reclen), unsafe.Offsetof(syscall.Dirent{}.Name)
	if inc.listings[fd] == nil {
		var entries [][]byte
		for {
			n, err := syscall.Getdents(fd, readBuffer[:])
			if err != nil {
				return 0, err
			} else if n == 0 {
				break
			}
			for rest := slices.Clone(readBuffer[:n]); len(rest) > 0; {
				length := binary.NativeEndian.Uint16(rest[lengthAt:])
				entries, rest = append(entries, rest[:length]), rest[length:]
			}
		}
		for _, e := range entries {
			name, _, _ := strings.Cut(string(e[nameAt:]), "\x00")
			h := fnv.New64a()
			h.Write([]byte(name + strconv.FormatUint(seed, 10) + name))
			binary.BigEndian.PutUint64(e, h.Sum64()) // overwrite the real inode number
		}
		slices.SortFunc(entries, slices.Compare)
		inc.listings[fd] = &listing{entries}
	}
	left := inc.listings[fd]
	for ; len(left.entries) > 0 && len(left.entries[0]) <= len(to)-n; left.entries = left.entries[1:] {
		n += copy(to[n:], left.entries[0])
	}
	if n == 0 && len(left.entries) > 0 {
		return 0, syscall.EINVAL
	}
	return n, nil
}

// lock implements flock(2) and fcntl(2). It emulates a blocking lock request by polling in virtual
// time.
func (inc *incarnation) lock(c call) (int, error) {
	waits := false
	switch command := c.int(1); {
	case c.trap == syscall.SYS_FLOCK:
		waits, c.a[1] = command&syscall.LOCK_NB == 0, number(command|syscall.LOCK_NB)
	case command == setOpenLock || command == awaitLock:
		waits, c.a[1] = command == awaitLock, number(setOpenLock)
	default:
		return c.invoke()
	}
	if !slices.Contains(inc.disk.locks, c.int(0)) {
		inc.disk.locks = append(inc.disk.locks, c.int(0))
	}
	for {
		if _, err := c.invoke(); err != syscall.EAGAIN || !waits {
			return 0, err
		}
		await(func() { time.Sleep(time.Millisecond) })
	}
}

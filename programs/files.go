//go:build quorumlab

package programs

import (
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"unsafe"

	"quorumlab/sim"
)

// Every path that a program uses is resolved inside its machine's directory, as if by chroot. A
// real file is copied into that directory when the program first looks it up, so programs can read
// real files but can never modify them.

// openFiles is the directory that contains a link for each open file descriptor of this process.
const openFiles = "/proc/self/fd/"

func pathOfDescriptor(fd int) string { return openFiles + strconv.Itoa(fd) }

// privateDirs lists the directories in which a machine cannot see any real files, except for the
// module under test.
var privateDirs = []string{"/tmp", "/var", "/run", "/srv", "/data", "/dev", "/proc", "/sys"}

// devices lists the real device files that programs may open.
var devices = []string{"/dev/null", "/dev/zero", "/dev/full"}

// disk returns the real directory that serves as the machine's root directory.
func (m *Machine) disk() string { return filepath.Join(processDir, sim.Name(m.id)) }

// mount prepares the disk for a new incarnation, erasing it first if empty is true. It creates the
// standard directories, unless an earlier incarnation has already done so.
func (inc *incarnation) mount(empty bool) error {
	d := inc.disk
	d.unlock()
	if empty {
		if err := errors.Join(os.RemoveAll(d.root), os.RemoveAll(d.store())); err != nil {
			return err
		}
		clear(d.Inodes)
		clear(d.byReal)
		d.Journal = nil
	}
	packagePath, err := os.Readlink(packageLink)
	inc.files = files{packagePath: packagePath, source: moduleOf(packagePath), dir: inc.machine.Folder(), listings: make(map[int]*listing), outputs: make(map[int]int)}
	if err = errors.Join(err, d.attach()); err != nil || len(d.Inodes) > 0 {
		return err
	}
	for _, path := range slices.Concat([]string{""}, privateDirs, []string{inc.dir, "/dev/shm", "/var/lib", "/var/log", "/var/run", "/var/tmp", "/var/cache"}) {
		if err := os.MkdirAll(d.root+path, 0o755); err != nil {
			return err
		}
		d.at(d.root + path).Origin = filepath.Join("/", path)
	}
	d.at(d.root + inc.dir).Origin = packagePath // tests usually read their data from the package directory
	return nil
}

// attach creates the disk's real directories if necessary, and records their device number and
// canonical path.
func (d *disk) attach() (err error) {
	var s syscall.Stat_t
	if err := errors.Join(os.MkdirAll(d.root, 0o755), os.MkdirAll(d.store(), 0o755), syscall.Stat(d.root, &s)); err != nil {
		return err
	}
	d.device = s.Dev
	d.root, err = filepath.EvalSymlinks(d.root)
	return err
}

// unlock releases the file locks held by earlier incarnations in this process, whose file
// descriptors are never closed.
func (d *disk) unlock() {
	for _, fd := range d.locks {
		// Skip a descriptor that has been closed, because another machine may have reused its
		// number.
		if d.opened(fd, new(syscall.Stat_t)) != nil {
			_ = syscall.Flock(fd, syscall.LOCK_UN)
			_ = syscall.FcntlFlock(uintptr(fd), setOpenLock, &syscall.Flock_t{Type: syscall.F_UNLCK})
		}
	}
	d.locks = nil
}

// files holds the file system state of an incarnation.
type files struct {
	packagePath string // real directory of the package under test
	source      string // real root directory of the module under test
	dir         string // current working directory
	listings    map[int]*listing
	outputs     map[int]int // maps descriptors for /dev/stdout and /dev/stderr to 1 and 2
	mappings    []mapping
}

// setEnvironment sets the machine-specific environment variables. It must be called from a
// goroutine that belongs to the machine.
func (inc *incarnation) setEnvironment() {
	os.Setenv("HOME", inc.machine.Folder())
	os.Setenv("PWD", inc.machine.Folder())
	os.Setenv("TMPDIR", "/tmp")
}

// moduleOf returns the root of the module that contains dir, or dir itself if there is no such
// module.
func moduleOf(dir string) string {
	for at := dir; at != filepath.Dir(at); at = filepath.Dir(at) {
		if _, err := os.Stat(filepath.Join(at, "go.mod")); err == nil {
			return at
		}
	}
	return dir
}

func isBelow(path, dir string) bool { return strings.HasPrefix(path+"/", dir+"/") }

// copyIn copies the named entry from the real directory that backs one of the machine's
// directories. Each name is copied at most once, so that a deleted file does not reappear. File
// contents are copied later, by fill.
func (inc *incarnation) copyIn(dir *inode, name, to string) {
	if dir == nil || dir.Origin == "" || dir.Looked[name] {
		return
	}
	if dir.Looked == nil {
		dir.Looked = make(map[string]bool)
	}
	dir.Looked[name] = true
	from := filepath.Join(dir.Origin, name)
	own := slices.ContainsFunc(privateDirs, func(path string) bool { return isBelow(from, path) })
	if own && !isBelow(from, inc.source) && !isBelow(inc.source, from) {
		return
	}
	info, err := os.Stat(from)
	switch {
	case err != nil || inc.disk.at(to) != nil:
		return
	case info.IsDir():
		must(os.Mkdir(to, 0o755))
	case info.Mode().IsRegular():
		must(errors.Join(os.WriteFile(to, nil, info.Mode().Perm()|0o600), os.Truncate(to, info.Size())))
	default:
		return
	}
	var s syscall.Stat_t
	must(syscall.Lstat(to, &s))
	inc.disk.add(&s).Origin = from
}

// fill copies the contents of a real file, or the entries of a real directory, to the machine's
// copy. The machine's home directory is an exception: it lists only the entries that the program
// has accessed by name.
func (inc *incarnation) fill(f *inode, path string) error {
	switch {
	case f == nil || f.Origin == "" || path == inc.disk.root+inc.machine.Folder():
		return nil
	case f.is(syscall.S_IFDIR):
		entries, err := os.ReadDir(f.Origin)
		for _, e := range entries {
			inc.copyIn(f, e.Name(), path+"/"+e.Name())
		}
		if errors.Is(err, fs.ErrPermission) {
			return err
		}
		return nil
	}
	from, err := os.Open(f.Origin)
	if err != nil {
		return err
	}
	defer from.Close()
	to, err := os.OpenFile(path, os.O_WRONLY, 0)
	must(err)
	_, err = io.Copy(to, from)
	must(errors.Join(err, to.Close()))
	f.Origin = ""
	return nil
}

// atCWD is AT_FDCWD, which refers to the current working directory in calls such as openat.
const atCWD = -100

// absolute returns the absolute form of a path that may be relative to the directory descriptor
// dir.
func (inc *incarnation) absolute(dir int, path string) (string, error) {
	switch {
	case filepath.IsAbs(path):
		return path, nil
	case dir != atCWD:
		real, err := os.Readlink(pathOfDescriptor(dir))
		if err != nil {
			return "", syscall.EBADF
		}
		return strings.TrimPrefix(real, inc.disk.root) + "/" + path, nil
	case inc.dir == inc.machine.Folder() && strings.HasPrefix(path, "../"):
		if packagePath := filepath.Join(inc.packagePath, path); isBelow(packagePath, inc.source) && syscall.Access(packagePath, 0) == nil {
			return packagePath, nil // a path within the module, such as ../testdata
		}
	}
	return inc.dir + "/" + path, nil
}

// target is the result of resolving a path.
type target struct {
	real  string // real path, in which only the last element can be a symbolic link
	tail  string // "/" or "/." if the path must refer to a directory
	entry entry
	file  *inode // nil if the file does not exist
}

// lastLink specifies whether a system call follows a symbolic link in the last element of a path.
// It must match Linux's behaviour exactly, or Linux could follow a link out of the machine's
// directory.
type lastLink uint8

const (
	followed        lastLink = iota
	followedBySlash          // followed only if the path ends with a slash
	stoppedBySlash           // followed unless the path, or the target of a link, ends with a slash
	neverFollowed            // for calls that create or remove the name itself
)

// followedUnless returns the link handling for a call that accepts a flag such as O_NOFOLLOW, given
// whether the flag is set.
func followedUnless(flag bool) lastLink {
	if flag {
		return followedBySlash
	}
	return followed
}

// resolve resolves a program's path as Linux would if the machine's directory were the root
// directory.
func (inc *incarnation) resolve(dir int, path string, end lastLink) (t target, err error) {
	const maxLinks = 40
	if path == "" {
		return t, syscall.ENOENT
	}
	if path, err = inc.absolute(dir, path); err != nil {
		return t, err
	}
	d, at, links := inc.disk, "", 0
	var above []*inode
	for t.file = d.at(d.root); path != ""; {
		var name string
		name, path, _ = strings.Cut(strings.TrimLeft(path, "/")+"/", "/")
		path = strings.TrimSuffix("/"+path, "/") // the rest of the path is now empty or starts with a slash
		last, parent := strings.Trim(path, "/") == "", t.file
		switch {
		case parent == nil:
			return t, syscall.ENOENT
		case !parent.is(syscall.S_IFDIR):
			return t, syscall.ENOTDIR
		case name == ".." && at != "":
			at, _, _ = strings.CutLast(at, "/")
			t.file = above[len(above)-1]
			above = above[:len(above)-1]
			fallthrough
		case name == "" || name == "." || name == "..":
			t.tail = "/."
			continue
		}
		real := d.root + at + "/" + name
		inc.copyIn(parent, name, real)
		f := d.at(real)
		if f.is(syscall.S_IFLNK) && (!last || end == followed || end == followedBySlash && path != "" || end == stoppedBySlash && path == "") {
			to, err := os.Readlink(real)
			links++
			if err != nil || links > maxLinks {
				return t, syscall.ELOOP
			}
			path = to + path
			if filepath.IsAbs(to) {
				at = ""
				t.file = d.at(d.root)
				above = nil
			}
			continue
		}
		at = at + "/" + name
		above = append(above, parent)
		t = target{entry: entry{parent.Number, name}, file: f}
		if last && path != "" {
			t.tail, path = "/", ""
		}
	}
	t.real = d.root + at
	return t, nil
}

// named returns the target's path as the program sees it.
func (inc *incarnation) named(t target) string {
	return filepath.Join("/", strings.TrimPrefix(t.real, inc.disk.root))
}

// randomFile returns the path of a real file filled with random bytes derived from the seed.
func (inc *incarnation) randomFile() string {
	path := inc.disk.store() + "/random"
	b := make([]byte, 1<<12)
	for i := range b {
		b[i] = byte(inc.disk.random.Uint32())
	}
	must(os.WriteFile(path, b, 0o644))
	return path
}

// link creates a hard link. The old path may refer to a file descriptor in /proc/self/fd.
func link(old, new string) error {
	c := call{trap: syscall.SYS_LINKAT, a: [6]unsafe.Pointer{number(atCWD), text(old), number(atCWD), text(new)}}
	if strings.HasPrefix(old, openFiles) {
		c.a[4] = number(followLink)
	}
	_, err := c.invoke()
	return err
}

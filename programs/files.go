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

// Every path of a program leads into the folder of its machine, as after chroot. A real file is copied
// there when the program first looks for it. So programs can read real files, but never change them.

// openFiles leads to the files that this process has open.
const openFiles = "/proc/self/fd/"

func pathOfDescriptor(fd int) string { return openFiles + strconv.Itoa(fd) }

// privateDirs are absolute paths at which a machine sees no real files, except the module under test.
var privateDirs = []string{"/tmp", "/var", "/run", "/srv", "/data", "/dev", "/proc", "/sys"}

// devices are the real files that programs may open.
var devices = []string{"/dev/null", "/dev/zero", "/dev/full"}

// disk is the folder that is the machine's root.
func (m *Machine) disk() string { return filepath.Join(processDir, sim.Name(m.id)) }

// mount prepares the disk for a life. It makes the usual folders, unless an earlier life has.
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
	d.at(d.root + inc.dir).Origin = packagePath // where tests usually find their data
	return nil
}

// attach finds the real folder of a disk.
func (d *disk) attach() (err error) {
	var s syscall.Stat_t
	if err := errors.Join(os.MkdirAll(d.root, 0o755), os.MkdirAll(d.store(), 0o755), syscall.Stat(d.root, &s)); err != nil {
		return err
	}
	d.device = s.Dev
	d.root, err = filepath.EvalSymlinks(d.root)
	return err
}

// unlock releases the locks of earlier lives in this process. Their descriptors stay open.
func (d *disk) unlock() {
	for _, fd := range d.locks {
		if d.opened(fd, new(syscall.Stat_t)) != nil { // or else it was closed, and another machine has the number
			_ = syscall.Flock(fd, syscall.LOCK_UN)
			_ = syscall.FcntlFlock(uintptr(fd), setOpenLock, &syscall.Flock_t{Type: syscall.F_UNLCK})
		}
	}
	d.locks = nil
}

// files is what a life knows about files.
type files struct {
	packagePath string // the real folder of the package under test
	source      string // and of its module
	dir         string // the current one
	listings    map[int]*listing
	outputs     map[int]int // descriptors that stand for 1 or 2
	mappings    []mapping
}

// setEnvironment sets the variables that are different on each machine. The calling goroutine
// belongs to it.
func (inc *incarnation) setEnvironment() {
	os.Setenv("HOME", inc.machine.Folder())
	os.Setenv("PWD", inc.machine.Folder())
	os.Setenv("TMPDIR", "/tmp")
}

// moduleOf returns the folder of the module that contains a package.
func moduleOf(dir string) string {
	for at := dir; at != filepath.Dir(at); at = filepath.Dir(at) {
		if _, err := os.Stat(filepath.Join(at, "go.mod")); err == nil {
			return at
		}
	}
	return dir
}

func isBelow(path, dir string) bool { return strings.HasPrefix(path+"/", dir+"/") }

// copyIn copies an entry of the real folder from which a folder of the machine stems. It tries each name
// once, so that a file stays away when it is removed. The content of a file follows in fill.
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

// fill gives a copy of a real file its content, and a folder its entries. The machine's own folder shows
// only those that the program has asked for.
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

// atCWD stands for the current folder in calls such as openat.
const atCWD = -100

// absolute returns the absolute path for one that may be relative to an open folder.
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
			return packagePath, nil // such as ../testdata
		}
	}
	return inc.dir + "/" + path, nil
}

// target is where a path leads.
type target struct {
	real  string // without symbolic links, except maybe at its end
	tail  string // "/" or "/.", if the path can only name a folder
	entry entry
	file  *inode // nil if there is none
}

// lastLink says whether a call follows a symbolic link at the end of a path. It must match what Linux does,
// or else Linux would follow a link out of the machine's folder.
type lastLink uint8

const (
	followed        lastLink = iota
	followedBySlash          // only if the path ends with a slash
	stoppedBySlash           // unless the path, or a link on the way, ends with a slash
	neverFollowed            // the call creates or removes the name
)

// followedUnless returns what a call does that has a flag such as O_NOFOLLOW.
func followedUnless(flag bool) lastLink {
	if flag {
		return followedBySlash
	}
	return followed
}

// resolve follows a path of a program, as Linux would if the machine's folder was the root.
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
		path = strings.TrimSuffix("/"+path, "/") // it is empty, or begins with a slash
		last, parent := strings.Trim(path, "/") == "", t.file
		switch {
		case parent == nil:
			return t, syscall.ENOENT
		case !parent.is(syscall.S_IFDIR):
			return t, syscall.ENOTDIR
		case name == ".." && at != "":
			at = at[:strings.LastIndexByte(at, '/')]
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

// named returns the path of a target as the program sees it.
func (inc *incarnation) named(t target) string {
	return filepath.Join("/", strings.TrimPrefix(t.real, inc.disk.root))
}

// randomFile returns a real file with random bytes from the seed.
func (inc *incarnation) randomFile() string {
	path := inc.disk.store() + "/random"
	b := make([]byte, 1<<12)
	for i := range b {
		b[i] = byte(inc.disk.random.Uint32())
	}
	must(os.WriteFile(path, b, 0o644))
	return path
}

// link gives a file another name. The old path may be that of a descriptor.
func link(old, new string) error {
	c := call{trap: syscall.SYS_LINKAT, a: [6]unsafe.Pointer{number(atCWD), text(old), number(atCWD), text(new)}}
	if strings.HasPrefix(old, openFiles) {
		c.a[4] = number(followLink)
	}
	_, err := c.invoke()
	return err
}

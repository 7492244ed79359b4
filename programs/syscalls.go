//go:build quorumlab

package programs

import (
	"cmp"
	"errors"
	"runtime"
	"syscall"
	"unsafe"
)

// call is a system call made by a program. Its arguments may point into the goroutine's stack,
// which the runtime can move, so they are stored as pointers. For the same reason, a call must
// never escape to the heap.
type call struct {
	trap uintptr
	a    [6]unsafe.Pointer
}

func (c call) int(i int) int     { return int(int32(uintptr(c.a[i]))) }
func (c call) int64(i int) int64 { return int64(uintptr(c.a[i])) }

// bytes returns the buffer that argument i points to. Argument i+1 is its length.
func (c call) bytes(i int) []byte { return unsafe.Slice((*byte)(c.a[i]), c.int64(i+1)) }

// text returns argument i, which must be a NUL-terminated C string.
func (c call) text(i int) string {
	n := 0
	for c.a[i] != nil && *(*byte)(unsafe.Add(c.a[i], n)) != 0 {
		n++
	}
	return string(unsafe.Slice((*byte)(c.a[i]), n))
}

// number and text convert an integer and a string to system call arguments.
func number(n int) unsafe.Pointer  { return *(*unsafe.Pointer)(unsafe.Pointer(&n)) }
func text(s string) unsafe.Pointer { return unsafe.Pointer(unsafe.StringData(s + "\x00")) }

// invoke passes the system call to the real Linux kernel.
func (c call) invoke() (int, error) {
	r, _, err := syscall.RawSyscall6(c.trap, uintptr(c.a[0]), uintptr(c.a[1]), uintptr(c.a[2]), uintptr(c.a[3]), uintptr(c.a[4]), uintptr(c.a[5]))
	if err != 0 {
		return 0, err
	}
	return int(r), nil
}

// System call numbers that package syscall does not define on all architectures.
var (
	sysFstatat       = trapOf(262, 79)
	sysSyncfs        = trapOf(306, 267)
	sysRenameat2     = trapOf(316, 276)
	sysCopyFileRange = trapOf(326, 285)
	sysPwritev2      = trapOf(328, 287)
	sysStatx         = trapOf(332, 291)
)

func trapOf(amd64, arm64 uintptr) uintptr {
	if runtime.GOARCH == "amd64" {
		return amd64
	}
	return arm64
}

const (
	sysIOUringSetup = 425
	sysOpenat2      = 437
	sysFaccessat2   = 439
	sysFchmodat2    = 452
)

// Flags and fcntl commands that package syscall does not define.
const (
	noFollow    = 0x100 // AT_SYMLINK_NOFOLLOW
	removeDir   = 0x200 // AT_REMOVEDIR
	followLink  = 0x400 // AT_SYMLINK_FOLLOW
	emptyPath   = 0x1000
	pathOnly    = 0x200000 // O_PATH
	noName      = 0x400000 // the bit that distinguishes O_TMPFILE
	setOpenLock = 37       // F_OFD_SETLK
	awaitLock   = 38       // F_OFD_SETLKW
)

// generalize converts a legacy system call to its more general equivalent, such as open to openat.
// Most legacy calls exist only on amd64, and are used only by libraries that were translated from
// C.
func (c call) generalize() call {
	type args = [6]unsafe.Pointer
	a, cwd, none := c.a, number(atCWD), ^uintptr(0)
	switch c.trap {
	case syscall.SYS_RENAMEAT:
		return call{sysRenameat2, args{a[0], a[1], a[2], a[3]}}
	case trapOf(2, none): // open
		return call{syscall.SYS_OPENAT, args{cwd, a[0], a[1], a[2]}}
	case trapOf(85, none): // creat
		return call{syscall.SYS_OPENAT, args{cwd, a[0], number(syscall.O_CREAT | syscall.O_WRONLY | syscall.O_TRUNC), a[1]}}
	case trapOf(4, none): // stat
		return call{sysFstatat, args{cwd, a[0], a[1]}}
	case trapOf(6, none): // lstat
		return call{sysFstatat, args{cwd, a[0], a[1], number(noFollow)}}
	case trapOf(21, none): // access
		return call{syscall.SYS_FACCESSAT, args{cwd, a[0], a[1]}}
	case trapOf(82, none): // rename
		return call{sysRenameat2, args{cwd, a[0], cwd, a[1]}}
	case trapOf(83, none): // mkdir
		return call{syscall.SYS_MKDIRAT, args{cwd, a[0], a[1]}}
	case trapOf(84, none): // rmdir
		return call{syscall.SYS_UNLINKAT, args{cwd, a[0], number(removeDir)}}
	case trapOf(86, none): // link
		return call{syscall.SYS_LINKAT, args{cwd, a[0], cwd, a[1]}}
	case trapOf(87, none): // unlink
		return call{syscall.SYS_UNLINKAT, args{cwd, a[0]}}
	case trapOf(88, none): // symlink
		return call{syscall.SYS_SYMLINKAT, args{a[0], cwd, a[1]}}
	case trapOf(89, none): // readlink
		return call{syscall.SYS_READLINKAT, args{cwd, a[0], a[1], a[2]}}
	case trapOf(133, none): // mknod
		return call{syscall.SYS_MKNODAT, args{cwd, a[0], a[1], a[2]}}
	}
	return c
}

// pathArgument returns the index of the path argument of a call that modifies neither names nor
// data, or -1 for any other call. If the index is 1, argument 0 is the directory descriptor. It
// also reports whether the call follows symbolic links.
func (c call) pathArgument() (i int, follows bool) {
	none := ^uintptr(0)
	switch c.trap {
	case sysFstatat, sysFaccessat2, sysFchmodat2, syscall.SYS_UTIMENSAT:
		return 1, c.int(3)&noFollow == 0
	case syscall.SYS_FCHOWNAT:
		return 1, c.int(4)&noFollow == 0
	case syscall.SYS_FACCESSAT, syscall.SYS_FCHMODAT, trapOf(261, none): // futimesat
		return 1, true
	case syscall.SYS_READLINKAT:
		return 1, false
	case syscall.SYS_STATFS, syscall.SYS_GETXATTR, syscall.SYS_LISTXATTR, syscall.SYS_SETXATTR, syscall.SYS_REMOVEXATTR,
		trapOf(90, none), trapOf(92, none), trapOf(132, none), trapOf(235, none): // chmod, chown, utime, utimes
		return 0, true
	case syscall.SYS_LGETXATTR, syscall.SYS_LLISTXATTR, syscall.SYS_LSETXATTR, syscall.SYS_LREMOVEXATTR, trapOf(94, none): // lchown
		return 0, false
	}
	return -1, false
}

// systemCall implements syscall.LabCall, which intercepts every system call that a program makes.
func (k *kernel) systemCall(trap uintptr, a [6]unsafe.Pointer) (uintptr, syscall.Errno) {
	inc, c := k.current(), call{trap, a}.generalize()
	// Let writes to stdout and stderr complete even if the program has ended, so that loggers
	// release their locks.
	if prints := trap == syscall.SYS_WRITE && (c.int(0) == 1 || c.int(0) == 2); !prints {
		inc.stopIfEnded()
	}
	inc.disk.Cold, syscall.LabInside = false, true
	last := inc.disk.Last
	result, did, err := k.perform(inc, c)
	syscall.LabInside = false
	if did != "" && (err == nil || inc.disk.Last != last) {
		k.reach(inc, did)
	}
	if err != nil {
		errno, _ := errors.AsType[syscall.Errno](err)
		return ^uintptr(0), cmp.Or(errno, syscall.EIO)
	}
	return uintptr(result), 0
}

// await calls wait, which may block, from within a system call. It re-enables system call
// interception for the goroutines that run in the meantime.
func await(wait func()) {
	syscall.LabInside = false
	wait()
	syscall.LabInside = true
}

// perform executes a system call. If the call may have modified the disk, did describes it for
// crash point reports.
func (k *kernel) perform(inc *incarnation, c call) (result int, did string, err error) {
	switch c.trap {
	case syscall.SYS_WRITE, syscall.SYS_PWRITE64, syscall.SYS_WRITEV, syscall.SYS_PWRITEV, sysPwritev2:
		return k.write(inc, c)
	case syscall.SYS_READ, syscall.SYS_PREAD64, syscall.SYS_READV, syscall.SYS_PREADV:
		if d := inc.disk; d.state.ReadError > 0 && d.opened(c.int(0), new(syscall.Stat_t)).is(syscall.S_IFREG) && d.fails(d.state.ReadError) {
			return 0, "", syscall.EIO
		}
	case syscall.SYS_FSYNC, syscall.SYS_FDATASYNC, syscall.SYS_MSYNC, syscall.SYS_SYNC, sysSyncfs:
		return 0, "a sync", k.sync(inc, c)
	case syscall.SYS_SYNC_FILE_RANGE: // sync_file_range guarantees no durability
		return 0, "", syscall.Fstat(c.int(0), new(syscall.Stat_t))
	case syscall.SYS_TRUNCATE, syscall.SYS_FTRUNCATE, syscall.SYS_FALLOCATE:
		return 0, "changing the length of a file", k.resize(inc, c)
	case syscall.SYS_MMAP, syscall.SYS_MREMAP:
		result, err = inc.mapFile(c)
		return result, "", err
	case syscall.SYS_OPENAT:
		return k.open(inc, c)
	case syscall.SYS_CLOSE:
		k.closeFile(inc, c.int(0))
	case syscall.SYS_MKDIRAT, syscall.SYS_MKNODAT, syscall.SYS_SYMLINKAT, syscall.SYS_LINKAT, syscall.SYS_UNLINKAT, sysRenameat2:
		did, err = k.changeName(inc, c)
		return 0, did, err
	case syscall.SYS_GETDENTS64:
		result, err = inc.list(c.int(0), c.bytes(1), k.seed)
		return result, "", err
	case syscall.SYS_LSEEK:
		delete(inc.listings, c.int(0))
	case syscall.SYS_FLOCK, syscall.SYS_FCNTL:
		result, err = inc.lock(c)
		return result, "", err
	case syscall.SYS_CHDIR:
		return 0, "", inc.changeDir(atCWD, c.text(0))
	case syscall.SYS_FCHDIR:
		return 0, "", inc.changeDir(c.int(0), ".")
	case syscall.SYS_GETCWD:
		if len(inc.dir) >= len(c.bytes(0)) {
			return 0, "", syscall.ERANGE
		}
		return copy(c.bytes(0), inc.dir+"\x00"), "", nil
	case syscall.SYS_FCHMOD, syscall.SYS_FCHOWN, syscall.SYS_FSETXATTR, syscall.SYS_FREMOVEXATTR:
		if err := inc.checkOwn(c.int(0)); err != nil {
			return 0, "", err
		}
	case syscall.SYS_BIND:
		if c.a[1] != nil && (*syscall.RawSockaddr)(c.a[1]).Family == syscall.AF_UNIX {
			return 0, "", syscall.EACCES // binding a Unix socket would create a real file
		}
	case syscall.SYS_MOUNT, syscall.SYS_UMOUNT2, syscall.SYS_CHROOT, syscall.SYS_PIVOT_ROOT:
		return 0, "", syscall.EPERM
	case sysStatx, sysOpenat2, sysCopyFileRange, syscall.SYS_SENDFILE, syscall.SYS_SPLICE, sysIOUringSetup, syscall.SYS_IO_SETUP, syscall.SYS_INOTIFY_ADD_WATCH:
		return 0, "", syscall.ENOSYS // programs fall back to the calls handled above
	}
	result, err = k.attributes(inc, c)
	return result, "", err
}

package machine

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"syscall"

	"golang.org/x/sys/unix"
)

// isolations lists the isolation modes in order of preference.
var isolations = []Isolation{Privileged, AsUser}

// keeperAttributes returns the process attributes for a server's supervisor. The supervisor runs in
// its own process group, so that it can still clean up if the main program's process group is
// killed.
func keeperAttributes(i Isolation) *syscall.SysProcAttr {
	a := &syscall.SysProcAttr{Setpgid: true}
	if i != Shared {
		a.Cloneflags = unix.CLONE_NEWPID | unix.CLONE_NEWNET | unix.CLONE_NEWNS
	}
	if i == AsUser { // Keep the same user ID, because servers behave differently when run as root.
		a.Cloneflags |= unix.CLONE_NEWUSER
		a.UidMappings = []syscall.SysProcIDMap{{ContainerID: os.Geteuid(), HostID: os.Geteuid(), Size: 1}}
		a.GidMappings = []syscall.SysProcIDMap{{ContainerID: os.Getegid(), HostID: os.Getegid(), Size: 1}}
		a.AmbientCaps = []uintptr{unix.CAP_SYS_ADMIN, unix.CAP_NET_ADMIN, unix.CAP_DAC_OVERRIDE}
	}
	return a
}

func serverAttributes() *syscall.SysProcAttr {
	return &syscall.SysProcAttr{Setpgid: true, Pdeathsig: syscall.SIGKILL}
}

// enter sets up the new namespaces of a server's supervisor process. Without namespaces, it makes
// the supervisor a subreaper, so that it still inherits the server's orphaned processes.
func enter(i Isolation) error {
	if i == Shared {
		return unix.Prctl(unix.PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0)
	}
	if os.Getpid() != 1 {
		return fmt.Errorf("%s is for internal use by drills", Command)
	}
	if err := unix.Mount("", "/", "", unix.MS_REC|unix.MS_PRIVATE, ""); err != nil {
		return fmt.Errorf("mount: %w", err)
	}
	// Some containers forbid mounting /proc. This affects only servers that look up their own
	// process there.
	_ = unix.Mount("proc", "/proc", "proc", unix.MS_NOSUID|unix.MS_NODEV|unix.MS_NOEXEC, "")
	socket, err := unix.Socket(unix.AF_INET, unix.SOCK_DGRAM|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		return err
	}
	defer unix.Close(socket)
	lo, _ := unix.NewIfreq("lo") // NewIfreq fails only if the name is too long.
	if err := unix.IoctlIfreq(socket, unix.SIOCGIFFLAGS, lo); err != nil || lo.Uint16()&unix.IFF_UP != 0 {
		return err
	}
	lo.SetUint16(lo.Uint16() | unix.IFF_UP)
	return unix.IoctlIfreq(socket, unix.SIOCSIFFLAGS, lo)
}

// processTree returns the PID arguments for kill(2) that cover all descendants of this supervisor
// process.
func processTree(server int) []int {
	if os.Getpid() == 1 {
		return []int{-1} // all other processes in this PID namespace
	}
	if self, _ := os.Readlink("/proc/self"); self != fmt.Sprint(os.Getpid()) {
		return []int{-server} // /proc is missing or belongs to a different PID namespace.
	}
	children := make(map[int][]int)
	files, _ := filepath.Glob("/proc/[0-9]*/stat")
	for _, file := range files {
		var pid, parent int
		var state string
		stat, _ := os.ReadFile(file) // "pid (name) state parent ...", or empty if the process has exited
		_, _ = fmt.Sscan(string(stat), &pid)
		_, _ = fmt.Sscan(string(stat[bytes.LastIndexByte(stat, ')')+1:]), &state, &parent)
		children[parent] = append(children[parent], pid)
	}
	all := children[os.Getpid()]
	for i := 0; i < len(all); i++ {
		all = append(all, children[all[i]]...)
	}
	return all
}

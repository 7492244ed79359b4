//go:build unix

package patched

import (
	"os/exec"
	"syscall"
)

// withChildren runs c in its own process group and interrupts the whole group on cancellation, as a
// terminal does. This also stops child processes, such as the compilers that go build starts.
func withChildren(c *exec.Cmd) *exec.Cmd {
	c.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	c.Cancel = func() error { return syscall.Kill(-c.Process.Pid, syscall.SIGINT) }
	return c
}

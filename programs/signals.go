//go:build quorumlab

package programs

import (
	"fmt"
	"os"
	"os/signal"
	"syscall"
	"time"
)

// gracePeriod is how long a program may keep running after SIGTERM before it is killed.
const gracePeriod = 10 * time.Second

// terminate sends a signal to a program, and kills the program if it has not exited within
// gracePeriod.
func (k *kernel) terminate(inc *incarnation, s syscall.Signal) {
	if inc.endsBy(s) {
		k.end(inc, 0, "signal: "+s.String())
		return
	}
	time.AfterFunc(gracePeriod, func() { k.end(inc, 0, fmt.Sprintf("killed, because it still ran %v after SIGTERM", gracePeriod)) })
}

// kill replaces syscall.Kill. A program can send signals only to itself.
func (k *kernel) kill(pid int, s syscall.Signal) error {
	if pid != os.Getpid() && pid != 0 {
		return syscall.ESRCH
	}
	if inc := k.current(); s != 0 && inc.endsBy(s) {
		k.exit(inc, 0, "signal: "+s.String())
	}
	return nil
}

// endsBy delivers a signal and reports whether it terminates the program. The default actions
// follow the documentation of package os/signal.
func (inc *incarnation) endsBy(s syscall.Signal) bool {
	switch {
	case s == syscall.SIGKILL:
		return true
	case signal.LabDeliver(inc.number, s):
		return false
	}
	switch s {
	case syscall.SIGHUP, syscall.SIGINT, syscall.SIGTERM, syscall.SIGQUIT, syscall.SIGILL, syscall.SIGTRAP, syscall.SIGABRT, syscall.SIGSYS:
		return true
	}
	return false
}

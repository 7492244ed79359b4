//go:build quorumlab

package programs

import (
	"fmt"
	"os"
	"os/signal"
	"syscall"
	"time"
)

// gracePeriod is how long a program may run after the SIGTERM of a restart.
const gracePeriod = 10 * time.Second

// terminate asks a program to end, and kills it if it doesn't.
func (k *kernel) terminate(inc *incarnation, s syscall.Signal) {
	if inc.endsBy(s) {
		k.end(inc, 0, "signal: "+s.String())
		return
	}
	time.AfterFunc(gracePeriod, func() { k.end(inc, 0, fmt.Sprintf("killed, because it still ran %v after SIGTERM", gracePeriod)) })
}

// kill takes the place of syscall.Kill. A program finds no process but its own.
func (k *kernel) kill(pid int, s syscall.Signal) error {
	if pid != os.Getpid() && pid != 0 {
		return syscall.ESRCH
	}
	if inc := k.current(); s != 0 && inc.endsBy(s) {
		k.exit(inc, 0, "signal: "+s.String())
	}
	return nil
}

// endsBy delivers a signal, and reports whether it ends the program. Package os/signal lists which do.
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

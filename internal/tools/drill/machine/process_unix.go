//go:build unix

package machine

import (
	"os"
	"os/signal"
	"syscall"
)

var errNoPause error

// surviveSignals lets the keeper clean up after a signal that was meant for the drill. If it ignored
// them, the server would too.
func surviveSignals() {
	signal.Notify(make(chan os.Signal, 1), syscall.SIGINT, syscall.SIGTERM, syscall.SIGHUP, syscall.SIGPIPE)
}

// signalAll kills, pauses or resumes a server and what it has started.
func signalAll(server *os.Process, o Order) {
	signals := map[Order]syscall.Signal{Kill: syscall.SIGKILL, Pause: syscall.SIGSTOP, Resume: syscall.SIGCONT}
	for _, pid := range processTree(server.Pid) {
		_ = syscall.Kill(pid, signals[o]) // It may have ended.
	}
}

// reapOrphan waits for a process that the keeper has inherited, and reports whether there was one.
func reapOrphan() bool {
	_, err := syscall.Wait4(-1, nil, 0, nil)
	return err != syscall.ECHILD
}

//go:build unix

package machine

import (
	"os"
	"os/signal"
	"syscall"
)

var errNoPause error

// surviveSignals catches termination signals meant for the main program, so that this supervisor
// process survives to clean up its server. We cannot ignore the signals instead, because the server
// would inherit that disposition.
func surviveSignals() {
	signal.Notify(make(chan os.Signal, 1), syscall.SIGINT, syscall.SIGTERM, syscall.SIGHUP, syscall.SIGPIPE)
}

// signalAll kills, pauses or resumes a server and all of its descendants.
func signalAll(server *os.Process, o Order) {
	signals := map[Order]syscall.Signal{Kill: syscall.SIGKILL, Pause: syscall.SIGSTOP, Resume: syscall.SIGCONT}
	for _, pid := range processTree(server.Pid) {
		_ = syscall.Kill(pid, signals[o]) // The process may already have exited.
	}
}

// reapOrphan waits for an orphaned descendant of the server that this process has inherited, and
// reports whether there was such a descendant.
func reapOrphan() bool {
	_, err := syscall.Wait4(-1, nil, 0, nil)
	return err != syscall.ECHILD
}

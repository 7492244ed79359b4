//go:build quorumlab

package programs

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"runtime/coverage"
	"slices"
	"syscall"
	"time"
)

// writeCoverage writes this process's coverage counters for go test -cover. The incarnation
// argument names the output directory, and is zero for the run's main process.
func (k *kernel) writeCoverage(incarnation int32) {
	if !k.options.Cover {
		return
	}
	dir := filepath.Join(coverDir, fmt.Sprint(incarnation))
	err := os.MkdirAll(dir, 0o755)
	if err == nil {
		err = coverage.LabWrite(dir)
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "-cover:", err)
	}
}

// awaitDebugger blocks until a debugger attaches, if the -debug time has been reached and the
// selected machine runs in this process. Virtual time does not advance while it waits.
func (k *kernel) awaitDebugger(now time.Duration, commands []record) {
	stop := k.options.Debug
	if stop.Machine == 0 || now < stop.At {
		return
	}
	boots := slices.ContainsFunc(commands, func(r record) bool { return r.Kind == boot && r.ID == uint64(stop.Machine) })
	if !boots && !slices.ContainsFunc(k.incarnations, func(inc *incarnation) bool { return inc != nil && inc.machine.id == stop.Machine && !inc.ended }) {
		return
	}
	k.options.Debug.Machine = 0
	if _, err := os.Stat(debuggedFile); err == nil { // an earlier incarnation has already waited
		return
	}
	_ = os.WriteFile(debuggedFile, nil, 0o644)
	// Allow any process of this user to attach. By default, the Yama security module allows only
	// ancestors.
	const setTracer, anyOfThisUser = 0x59616d61, ^uintptr(0)
	_, _, _ = syscall.RawSyscall(syscall.SYS_PRCTL, setTracer, anyOfThisUser, 0)
	fmt.Fprintf(os.Stderr, "%s is waiting for a debugger at %v. Run this command in another terminal, set breakpoints, and continue:\n\tdlv attach %d\n",
		k.machine(stop.Machine).Name(), now, syscall.Getpid())
	for {
		status, err := os.ReadFile("/proc/self/status")
		if err != nil || !bytes.Contains(status, []byte("TracerPid:\t0\n")) {
			return
		}
		_ = syscall.Nanosleep(&syscall.Timespec{Nsec: 1e8}, nil)
	}
}

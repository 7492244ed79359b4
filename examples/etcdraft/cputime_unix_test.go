//go:build unix

package etcdraft_test

import (
	"syscall"
	"time"
)

// cpuTime returns the CPU time used by this process, which is largely unaffected by other programs.
func cpuTime() time.Duration {
	var usage syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &usage); err != nil {
		panic(err)
	}
	return time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
}

package cputime

import (
	"syscall"
	"time"
)

func used() (user, system time.Duration) {
	var created, exited, inKernel, inUser syscall.Filetime
	self, err := syscall.GetCurrentProcess()
	if err != nil || syscall.GetProcessTimes(self, &created, &exited, &inKernel, &inUser) != nil {
		return 0, 0
	}
	return duration(inUser), duration(inKernel)
}

// duration converts a count of 100 ns intervals to a time.Duration. We cannot use
// Filetime.Nanoseconds, because it treats the value as a date.
func duration(t syscall.Filetime) time.Duration {
	return time.Duration(int64(t.HighDateTime)<<32+int64(t.LowDateTime)) * 100
}

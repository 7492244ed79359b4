//go:build !unix

package etcdraft_test

import "time"

var started = time.Now()

// cpuTime falls back to wall-clock time on non-Unix systems, so run the benchmark on an idle
// machine.
func cpuTime() time.Duration { return time.Since(started) }

package redlock

import (
	"testing"

	"quorumlab/programs"
)

// TestLock checks that the lock is safe under network partitions, as long as no server crashes.
func TestLock(t *testing.T) {
	programs.Test(t, programs.Cluster{Main: Main, Client: Client, Workload: programs.Lock(), SafetyOnly: true, Faults: programs.Partitions})
}

//go:build known

package redlock

import (
	"testing"
	"time"

	"quorumlab/lab"
	"quorumlab/programs"
)

// TestCrashes is expected to fail. A server forgets its locks when it restarts, so two clients can
// hold the same lock, as the Redlock documentation warns. Each client holds the lock for about a
// second.
func TestCrashes(t *testing.T) {
	holder := lab.Load{Sessions: 1, Think: time.Second}
	programs.Test(t, programs.Cluster{
		Main: Main, Client: Client, Workload: programs.Lock(), Clients: []lab.Load{holder, holder},
		SafetyOnly: true, Faults: programs.Crashes,
	})
}

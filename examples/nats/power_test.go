//go:build known

package nats

import (
	"testing"

	"quorumlab/programs"
)

// TestPower is expected to fail. By default, the servers sync only every two minutes and
// acknowledge messages before syncing them, so messages are lost if all servers lose power. The
// SyncAlways option prevents this.
func TestPower(t *testing.T) {
	programs.Test(t, programs.Cluster{Main: Main, Client: client, Workload: programs.Log()})
}

//go:build known

package etcd

import (
	"testing"
	"time"

	"quorumlab/lab"
	"quorumlab/programs"
	"quorumlab/sim"
)

// TestBusy cuts the power to a single-member cluster with a slow disk and busy clients. It fails
// with etcd versions before 3.5.5, which acknowledge writes before they are durable.
func TestBusy(t *testing.T) {
	busy := lab.Load{Sessions: 1, Think: 10 * time.Millisecond}
	programs.Test(t, programs.Cluster{
		Servers: 1, Main: Main, Client: store, Clients: []lab.Load{busy, busy}, Faults: programs.Crashes,
		World: sim.Config{
			Network: sim.Network{Latency: sim.LogNormal(time.Millisecond, 0.3)},
			Disk:    sim.DiskTiming{Sync: sim.LogNormal(10*time.Millisecond, 0.5)},
		},
	})
}

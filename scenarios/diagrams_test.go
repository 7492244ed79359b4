package scenarios_test

import (
	"testing"
	"time"

	"quorumlab/lab"
	"quorumlab/sim"
)

// These scripts stage the cases that lectures on Raft and Paxos draw. With the -artifacts flag, each
// test writes a sequence diagram that shows both protocols. The tour contains one more case,
// TestRecovery.

// lecture returns a scenario with three servers that run the protocols as the papers describe them.
func lecture(name, title string) lab.Scenario {
	return lab.Scenario{
		Name:  name,
		Title: title,
		Set:   map[string]string{"leader": "S1", "additions": "off", "latency": "5ms"},
	}
}

func TestDiagramOfWrite(t *testing.T) {
	scenario := lecture("write", "With a stable leader, both protocols commit in one round trip")
	scenario.RunScript(t, func(t *testing.T, cluster *lab.Script) {
		cluster.Put("x", "1")
		cluster.Wait(100 * time.Millisecond) // a heartbeat announces the commit
		cluster.Put("y", "2")
	})
}

func TestDiagramOfElection(t *testing.T) {
	scenario := lecture("election", "Leader crash: both elect in one round; Raft adds a no-op")
	scenario.RunScript(t, func(t *testing.T, cluster *lab.Script) {
		cluster.Put("x", "1")
		cluster.Wait(100 * time.Millisecond)
		cluster.Crash("S1")
		cluster.Wait(400 * time.Millisecond)
		cluster.Put("y", "2")
	})
}

func TestDiagramOfSplitVote(t *testing.T) {
	scenario := lecture("split-vote", "Two candidates: Raft splits the vote; in Paxos, the higher ballot wins")
	scenario.RunScript(t, func(t *testing.T, cluster *lab.Script) {
		cluster.Put("x", "1")
		cluster.Wait(100 * time.Millisecond)
		cluster.Crash("S1")
		cluster.Wait(100 * time.Millisecond)
		cluster.Begin(sim.Expiry{Target: "S2+S3"})
		cluster.Wait(time.Second)
	})
}

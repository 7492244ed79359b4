package scenarios_test

import (
	"testing"
	"time"

	"quorumlab/lab"
	"quorumlab/sim"
)

// Start here. This test crashes the leader of a three-server cluster, with both Raft and Paxos. The
// file is self-contained, so you can copy it into your own module.
func TestNewLeader(t *testing.T) {
	down := sim.Between(time.Second, 3*time.Second)
	lab.Test(t, lab.Scenario{
		Seeds:    3,
		Schedule: sim.Schedule{sim.Crash{Span: down, Target: sim.Leader}},
		Expect:   []lab.Expectation{lab.AnswersWithin(down, time.Second)},
	})
}

// Because this scenario specifies no faults, lab.Test crashes the consumer at each crash point in
// its handler.
func TestPayment(t *testing.T) {
	scenario := lab.Queues{"orders": {Lease: time.Second}}.Scenario(
		lab.Producer{Queue: "orders", Rate: 5},
		lab.Consumer{Queue: "orders"}.Handle(func(job *lab.Job) {
			job.EffectOnce("charge", job.Text) // the test fails if you use job.Effect("charge") instead
			job.Acknowledge()
		}),
	)
	scenario.Seeds = 1
	scenario.Expect = []lab.Expectation{lab.ExactlyOnce("orders", "charge")}
	lab.Test(t, scenario)
}

// A script issues each operation and injects each fault explicitly.
func TestFirst(t *testing.T) {
	cluster := lab.NewScript(t, lab.Raft, 3)
	cluster.Put("x", "1")
	cluster.Crash(sim.Leader)
	if got := cluster.Get("x"); got != "1" {
		t.Errorf("x is %q after the crash, want 1", got)
	}
}

func TestOnBothProtocols(t *testing.T) {
	lab.Scenario{}.RunScript(t, func(t *testing.T, cluster *lab.Script) {
		cluster.Put("x", "1")
		cluster.Crash(sim.Leader)
		cluster.Put("x", "2")
		cluster.Restart(sim.Leader)
		cluster.WaitForSameState()
		cluster.Begin(sim.Filter{Types: "replicate", Drop: 1})
		if cluster.TryPut("x", "3") {
			t.Error("a write was acknowledged without being replicated")
		}
		cluster.Heal()
	})
}

// A follower catches up with the write that it missed.
func TestRestartedFollower(t *testing.T) {
	scenario := lab.Scenario{Set: map[string]string{"latency": "5ms"}}
	scenario.RunScript(t, func(t *testing.T, cluster *lab.Script) {
		cluster.Put("x", "1")
		cluster.Crash(sim.Follower)
		cluster.Put("x", "2")
		cluster.Restart(sim.Follower)
		cluster.WaitForSameState()
	})
}

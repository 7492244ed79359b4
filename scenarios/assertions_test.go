package scenarios_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"quorumlab/lab"
	"quorumlab/linearizability"
	"quorumlab/sim"
)

// A Check runs for every seed and protocol, and its failure is reported with a timeline.
func TestLeaderIsReplaced(t *testing.T) {
	lab.Test(t, lab.Scenario{
		Title:    "The leader crashes for one second",
		Seeds:    2,
		Duration: 3 * time.Second,
		Schedule: sim.Schedule{sim.Crash{Span: sim.Between(time.Second, 2*time.Second), Target: sim.Leader}},
		Expect: []lab.Expectation{
			lab.Check("a new leader takes over quickly", func(t *lab.CheckT, r *lab.Result) {
				require.Positive(t, r.LeaderChanges())
				require.Less(t, *r.Summary().GapMs, 1000.0)
			}),
		},
	})
}

// Err is nil after a violation, so a test that calls lab.Run must also check the verdict.
func TestOneRun(t *testing.T) {
	r := lab.Run(lab.Scenario{Duration: 2 * time.Second, Schedule: sim.Schedule{}}, lab.Raft, 1)
	require.NoError(t, r.Err)
	require.Equal(t, linearizability.VerdictOK, r.Verdict, r.Violation)
}

// A script can use ordinary assertions between its steps.
func TestIsolatedLeader(t *testing.T) {
	scenario := lab.Scenario{Title: "The leader is isolated during a write"}
	scenario.RunScript(t, func(t *testing.T, cluster *lab.Script) {
		cluster.Put("x", "1")
		old := cluster.Leader()
		cluster.Cut(sim.Leader)
		require.False(t, cluster.Client(old).TryPut("x", "2"))
		cluster.Put("x", "3")
		require.Greater(t, cluster.Status(cluster.Leader()).Term, cluster.Status(old).Term)
		cluster.Heal()
		cluster.WaitForSameState()
		require.Equal(t, "3", cluster.Get("x"))
	})
}

// The backup protocol acknowledges a write before replicating it, so a partition can lose the write.
func TestSplitBrain(t *testing.T) {
	lab.Test(t, lab.Scenario{
		Title:         "A partition separates the primary from its backups",
		Protocols:     []lab.Protocol{lab.Backup},
		Schedule:      sim.Schedule{sim.Partition{Span: sim.Between(time.Second, 2*time.Second), Side: "S1"}},
		WantViolation: "Linearizability",
	})
}

func TestTwoAttempts(t *testing.T) {
	queues := lab.Queues{
		"orders": {Lease: time.Second, DeliveryLimit: 2, DeadLetters: "dead"},
		"dead":   {},
	}
	queues.RunScript(t, func(t *testing.T, cluster *lab.Script) {
		orders := cluster.Queue("orders")
		orders.Publish("book")
		orders.Receive() // never acknowledged
		cluster.Wait(2 * time.Second)
		orders.Receive().Return()
		cluster.Queue("dead").Receive().Acknowledge()
	})
}

// Without deduplication, a client's retry after a failover can increment the counter twice.
func TestCounterShowsDuplicates(t *testing.T) {
	lab.Test(t, lab.Scenario{
		Title:         "Clients retry after a failover, without deduplication",
		Workload:      lab.CounterWorkload(),
		Set:           map[string]string{"deduplication": "off"},
		Seeds:         20,
		Duration:      2 * time.Second,
		Schedule:      sim.Schedule{sim.Crash{Span: sim.Between(time.Second, 0), Target: sim.Leader}},
		WantViolation: "Linearizability",
	})
}

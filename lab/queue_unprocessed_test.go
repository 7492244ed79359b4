package lab_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/testing/testflags"
	"quorumlab/lab"
	"quorumlab/linearizability"
	"quorumlab/mq"
	"quorumlab/sim"
)

// commitFirst returns a scenario in which C1 appends to a log, and the members C2 and C3 commit
// their offsets before they process the records.
func commitFirst(member lab.Follower, work time.Duration, push bool) lab.Scenario {
	member.Log = "events"
	member.Group = "group"
	member.CommitFirst = true
	working := lab.Load{Sessions: 1, Think: work}
	return lab.Scenario{
		Workload: lab.Messaging{
			Declarations: []mq.Command{mq.DeclareLog{Log: "events", Options: mq.LogOptions{Partitions: 2}}},
			Roles:        []lab.Role{lab.Publisher{ProducerConfig: mq.ProducerConfig{Log: "events"}, Spread: true}, member, member},
			Push:         push,
		}.Workload(),
		Clients:  []lab.Load{{Rate: 20}, working, working},
		Duration: time.Second,
		Schedule: sim.Schedule{},
	}
}

func TestCommitFirstLosesNothingWithoutFaults(t *testing.T) {
	for _, push := range []bool{true, false} {
		for _, work := range []time.Duration{0, 50 * time.Millisecond, 500 * time.Millisecond} {
			t.Run(fmt.Sprintf("push=%v,work=%v", push, work), func(t *testing.T) {
				for seed := range testflags.Amount[uint64](1, 30) {
					member := lab.Follower{Max: 8, SessionTimeout: 600 * time.Millisecond, Leave: 0.1 * float64(seed%2)}
					r := lab.Run(commitFirst(member, work, push), lab.Raft, seed+1)
					require.Equal(t, linearizability.VerdictOK, r.Verdict, r.Violation)
					require.Positive(t, r.Messages.Confirmed)
					assert.Zero(t, r.Messages.Lost, "seed %d", seed+1)
				}
			})
		}
	}
}

// The only member crashes permanently after it has committed the only record.
func TestRunEndsAfterCommitFirstMemberCrashes(t *testing.T) {
	for _, push := range []bool{true, false} {
		s := commitFirst(lab.Follower{Max: 8}, time.Second, push)
		s.Clients = []lab.Load{{Calls: []lab.Call{{At: 900 * time.Millisecond, Number: 1}}}, s.Clients[1]}
		s.Duration = 1200 * time.Millisecond
		s.Schedule = sim.Schedule{sim.Crash{Span: sim.Between(s.Duration-time.Millisecond, 0), Target: "C2"}}
		r := lab.Run(s, lab.Raft, 1)
		require.Equal(t, linearizability.VerdictOK, r.Verdict, "push=%v: %s", push, r.Violation)
		assert.Equal(t, 1, r.Messages.Lost, "push=%v", push)
	}
}

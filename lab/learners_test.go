package lab_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/testing/testflags"
	"quorumlab/lab"
	"quorumlab/rsm"
	"quorumlab/sim"
)

// TestLeaderWaitsOnlyForLearnerThatAdvances adds S4 to an idle cluster, over a link on which the copy
// takes several times as long as the leader waits for progress. It checks the leader's first decision.
func TestLeaderWaitsOnlyForLearnerThatAdvances(t *testing.T) {
	testflags.OnlySlow(t)
	const (
		start  = 10 * time.Second // when the change is requested
		middle = start + 500*time.Millisecond
		end    = 50 * time.Second
		chunks = "InstallSnapshot+SnapshotChunk"
	)
	briefly := func(at time.Duration) sim.Span { return sim.Between(at, at+100*time.Millisecond) }
	var crashes sim.Schedule
	for at := start + time.Second; at < end-time.Second; at += time.Second {
		crashes = append(crashes, sim.Crash{Span: briefly(at), Target: "S4"})
	}
	rest := sim.Between(middle, end)
	for _, test := range []struct {
		name          string
		want          rsm.Status
		snapshotEvery int
		bandwidth     int64
		faults        sim.Schedule
	}{
		{"long log", rsm.OK, 0, 12000, nil},
		{"long snapshot", rsm.OK, 100, 3000, nil},
		{"each chunk outlasts a timeout", rsm.OK, 100, 1400, nil},
		{"some chunks lost", rsm.OK, 100, 3000, sim.Schedule{sim.Filter{Span: rest, Types: chunks, Drop: 0.1}}},
		{"duplicate chunks", rsm.OK, 100, 3000, sim.Schedule{sim.Echo{Span: rest, Target: "S4", Probability: 0.1, Delay: sim.Constant(200 * time.Millisecond)}}},
		{"leadership transfer", rsm.OK, 100, 3000, sim.Schedule{sim.Transfer{Instant: sim.At(middle), Target: sim.Follower}}},
		{"leader crash", rsm.OK, 100, 3000, sim.Schedule{sim.Crash{Span: sim.Between(middle, middle+time.Second), Target: sim.Leader}}},
		{"all chunks lost", rsm.Refused, 100, 3000, sim.Schedule{sim.Filter{Span: rest, Types: chunks, Drop: 1}}},
		{"learner down", rsm.Refused, 100, 3000, sim.Schedule{sim.Crash{Span: rest, Target: "S4"}}},
		{"learner keeps crashing", rsm.Refused, 100, 3000, crashes},
	} {
		for _, p := range []lab.Protocol{lab.Raft, lab.Paxos} {
			t.Run(test.name+"/"+p.Name, func(t *testing.T) {
				s := lab.Scenario{
					Servers: 3, Spares: 1, Duration: end, SafetyOnly: true, AllowNoEvidence: true,
					Clients:  []lab.Load{{Sessions: 10, Think: 20 * time.Millisecond}},
					Workload: lab.KeyValueWorkload(2000, false),
					Settings: lab.Settings{SnapshotEvery: test.snapshotEvery, InFlight: 32},
					Schedule: append(sim.Schedule{
						sim.Filter{Span: briefly(0), Types: chunks, Drop: 1}, // a fault that selects chunks makes them small
						sim.Filter{Span: sim.Between(start-time.Second, end), Types: "Request", Drop: 1},
						sim.Bandwidth{Span: sim.Between(start-time.Second, end), Target: "S4", BytesPerSecond: test.bandwidth},
						sim.Membership{Instant: sim.At(start), Members: "S1+S2+S3+S4"},
					}, test.faults...),
				}
				var decision rsm.AdminReply
				var decidedAt time.Duration
				r := lab.Observe(s, p, 1, func(w *sim.World) {
					w.Observe(sim.ObserverFunc(func(e *sim.Event) {
						reply, ok := e.Message.(rsm.AdminReply)
						isDecision := ok && reply.ID != 0 && reply.Status != rsm.NotLeader // a transfer's reply has no ID
						if isDecision && decidedAt == 0 && e.At < end {
							decision, decidedAt = reply, e.At
						}
					}))
				})
				require.NoError(t, r.Err)
				require.Empty(t, r.Violation)
				assert.Equal(t, test.want, decision.Status, decision.Reason)
				assert.Greater(t, decidedAt, middle, "the leader must decide after the fault has started, and before it ends")
			})
		}
	}
}

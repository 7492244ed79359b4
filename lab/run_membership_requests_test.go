package lab

import (
	"bytes"
	"context"
	"encoding/json"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/simulation/draws"
	"quorumlab/lab/internal/schedules"
	"quorumlab/linearizability"
	"quorumlab/node"
	"quorumlab/rsm"
	"quorumlab/sim"
)

// lightlyLoaded returns a three-server scenario with few client operations and the given faults.
func lightlyLoaded(faults ...sim.Fault) Scenario {
	return Scenario{Name: "light", Clients: []Load{{Sessions: 1, Think: 100 * time.Millisecond}}, Duration: time.Second}.WithDefaults().WithFaults(faults)
}

func parsed(t *testing.T, texts ...string) (faults sim.Schedule) {
	t.Helper()
	for _, text := range texts {
		f, err := sim.ParseFault(text)
		require.NoError(t, err)
		faults = append(faults, f)
	}
	return faults
}

func TestScheduledTransfersAndMembershipChanges(t *testing.T) {
	// The service survives the final crash only if the membership change has taken effect.
	faults := parsed(t, "transfer,at=500ms,target=S2", "transfer,at=1s,target=S3", "membership,at=1.5s,members=S3+S4+S5",
		"transfer,at=2.5s,target=S5", "crash,start=3s,end=4s,target=S1+S2")
	for _, p := range []Protocol{Raft, Paxos} {
		r := Run(lightlyLoaded(faults...), p, 1)
		require.Equal(t, linearizability.VerdictOK, r.Verdict, r.Violation)
		var leaders []node.ID
		for _, l := range r.Leaders {
			leaders = append(leaders, l.Leader)
		}
		assert.Equal(t, []node.ID{2, 3, 5}, leaders[len(leaders)-3:], p.Name)
		assert.True(t, r.forLiveness().AnsweredBetween(3200*time.Millisecond, 4*time.Second), p.Name)

		text, err := json.Marshal(r.Freeze())
		require.NoError(t, err)
		replay, err := ReadReplay(bytes.NewReader(text))
		require.NoError(t, err)
		assert.Equal(t, r.Fingerprint, replay.Run(lightlyLoaded(), p).Fingerprint)

		p.Guarantees.ChangesMembers, p.Guarantees.NoLeader = false, true
		assert.Equal(t, faults[4:], Run(lightlyLoaded(faults...), p, 1).Faults, "transfers and membership changes must be skipped if the protocol supports neither")
	}
}

// Adding a leadership transfer must not change the run before the transfer, because player
// links rely on that.
func TestAddedTransferPreservesEarlierOperations(t *testing.T) {
	added, err := lightlyLoaded().WithMoreFaults(1, parsed(t, "transfer,at=1s,target=follower"))
	require.NoError(t, err)
	before, after := Run(lightlyLoaded(), Raft, 1), Run(added, Raft, 1)
	late := slices.IndexFunc(before.Operations, func(o Operation) bool { return o.Ended >= time.Second })
	assert.Equal(t, before.Operations[:late], after.Operations[:late])
	assert.Equal(t, before.LeaderChanges()+1, after.LeaderChanges())
}

// filtering wraps a server so that a test can modify its incoming messages. A message is dropped
// if the filter returns nil.
type filtering struct {
	paced
	filter func(m node.Message) node.Message
}

type paced interface {
	node.Handler
	node.Leader
	node.StatusReporter
	node.PaceReporter
}

func (f filtering) Receive(from node.ID, m node.Message) {
	if m = f.filter(m); m != nil {
		f.paced.Receive(from, m)
	}
}

// withFilter returns a copy of p in which each server passes its incoming messages through filter.
func withFilter(p Protocol, filter func(env node.Env, server paced, m node.Message) node.Message) Protocol {
	server := p.Server
	p.Name, p.Invariants = "filtered", nil
	p.Server = func(servers []node.ID, machine func() rsm.StateMachine, settings Settings) node.Factory {
		return func(env node.Env) node.Handler {
			h := server(servers, machine, settings)(env).(paced)
			return filtering{h, func(m node.Message) node.Message { return filter(env, h, m) }}
		}
	}
	return p
}

func TestShrinkRemovesAdminRequests(t *testing.T) {
	p := withFilter(Raft, func(_ node.Env, _ paced, m node.Message) node.Message {
		if change, ok := m.(rsm.ChangeMembership); ok && len(change.Servers) == 4 {
			panic("four members")
		}
		return m
	})
	s := lightlyLoaded(parsed(t, "transfer,at=400ms,target=S2", "membership,at=600ms,members=S1+S2", "pause,start=700ms,end=800ms,target=S1",
		"membership,at=1234567us,members=S1+S2+S3+S4")...)
	small, _, err := Shrink(context.Background(), Run(s, p, 1).Freeze(), s, p, Budget{Runs: 60}, nil)
	require.NoError(t, err)
	assert.Equal(t, parsed(t, "membership,at=200ms,members=S1+S2+S3+S4"), small.Schedule)
}

func TestInvalidFault(t *testing.T) {
	s := Scenario{Faults: func(*rand.Rand, int) sim.Schedule { return sim.Schedule{sim.Crash{Target: "boss"}} }}
	limited := Raft
	limited.Guarantees.MaxDown = Minority
	for _, p := range []Protocol{Raft, limited} {
		r := Run(s, p, 1)
		require.ErrorContains(t, r.Err, `fault 1 (crash): target: "boss" is not a machine`)
		assert.Equal(t, "unknown", r.Summary().Verdict)
		_, err := Measure(s, p, 1, func(*sim.World) {})
		assert.Equal(t, r.Err, err)
	}
}

func TestWipesByRoleRespectMaxDown(t *testing.T) {
	faults := parsed(t, "crash,start=1s,end=3s,target=S2", "wipe,start=1s,end=2s,target=leader", "wipe,start=1.5s,end=2s,target=one", "wipe,start=4s,end=5s,target=all")
	assert.Equal(t, parsed(t, "crash,start=1s,end=3s,target=S2", "wipe,start=1s,end=2s,target=S2", "wipe,start=4s,end=5s,target=S2"),
		schedules.LimitDown(faults, 1, 3, draws.Stream(1, "")))
}

// After a membership change, liveness is required only if the heal covers a majority of the new
// members.
func TestLivenessRequiresHealingNewMembers(t *testing.T) {
	for heal, due := range map[string]bool{"S1+S2": false, "majority": false, "S1+S4+S5": true, "all": true} {
		faults := parsed(t, "membership,at=500ms,members=S1+S4+S5", "crash,start=1.5s,target=all", "heal,at=2s,target=clients+"+heal)
		r := Run(lightlyLoaded(faults...), Paxos, 1)
		assert.Equal(t, linearizability.VerdictOK, r.Verdict, "%s: %s", heal, r.Violation)
		_, judged := r.plan.limits().DueBy(faults)
		assert.Equal(t, due, judged, heal)
	}
	assert.False(t, schedules.HealsNewMembers(parsed(t, "membership,at=1s,members=S1+S4", "wipe,start=2s,target=S4", "heal,at=3s,target=all")))
}

// If the protocol skips the only added fault, the run's link must not have any parameters.
func TestLinkOmitsSkippedMembershipChange(t *testing.T) {
	s, err := duels().WithMoreFaults(1, parsed(t, "membership,at=1s,members=S2+S6"))
	require.NoError(t, err)
	require.True(t, s.World.ShuffleTies)
	assert.NotContains(t, Run(s, Synod, 1).Link(), "?")
}

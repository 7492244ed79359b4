package lab

import (
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/lab/internal/revealed"
	"quorumlab/lab/internal/workloads"
	"quorumlab/node"
	"quorumlab/raft"
	"quorumlab/rsm"
	"quorumlab/sim"
)

// The player displays an indicator for each invariant that CheckedInvariants returns, so the list
// must not include invariants that were not checked.
func TestCheckedInvariants(t *testing.T) {
	unknown, leaderless := Protocol{Server: Raft.Server}, Protocol{Server: Raft.Server}
	leaderless.Guarantees.NoLeader = true
	keys, queue := Scenario{Workload: KeyValueWorkload(1, false)}, Scenario{Workload: Messaging{}.Workload()}
	for _, c := range []struct {
		name         string
		scenario     Scenario
		protocol     Protocol
		checked, not []string
	}{
		{"protocol with invariants", keys, Raft, []string{"Election Safety", OneLeaderPerTerm, DamageHasACause}, []string{ReplicasAgree, StateEquality}},
		{"protocol without invariants", keys, unknown, []string{OneLeaderPerTerm, ReplicasAgree}, []string{DamageHasACause, StateEquality}},
		{"no leader", keys, leaderless, nil, []string{ReplicasAgree}},
		{"custom state machine", keys, implementation(nil, nil), nil, []string{ReplicasAgree}},
		{"queue", queue, Raft, []string{StateEquality, RightAnswer}, []string{ReplicasAgree}},
		{"protocol that may lose data", keys, Alone, []string{OneLeaderPerTerm}, []string{ReplicasAgree, DamageHasACause}},
	} {
		var names []string
		r := Result{Scenario: c.scenario, Protocol: c.protocol}
		for _, i := range r.CheckedInvariants() {
			names = append(names, i.Name)
		}
		assert.Subset(t, names, c.checked, c.name)
		for _, name := range c.not {
			assert.NotContains(t, names, name, c.name)
		}
	}
}

// OneLeaderPerTerm cannot be checked, and must not be listed, for a server that has no Status and
// Leads methods.
func TestOneLeaderPerTermRequiresReportedTerms(t *testing.T) {
	silent := Protocol{Server: func(servers []node.ID, machine func() rsm.StateMachine, settings Settings) node.Factory {
		server := Raft.Server(servers, machine, settings)
		return func(env node.Env) node.Handler { return struct{ node.Handler }{server(env)} }
	}}
	s := mustFind("steady")
	s.Duration, s.Settle = 100*time.Millisecond, time.Millisecond
	lists := func(p Protocol) bool {
		return slices.ContainsFunc(Run(s, p, 1).CheckedInvariants(), func(i node.Invariant) bool { return i.Name == OneLeaderPerTerm })
	}
	assert.True(t, lists(Raft))
	assert.False(t, lists(silent))
}

// leaderStub is a handler that always claims to be the leader of the given term.
type leaderStub struct {
	node.Handler
	term uint64
}

func (l leaderStub) Leads() (term uint64, leads bool) { return l.term, true }

// leaderWithStatus is a leaderStub that also reports its term in Status, which indicates that each
// term has at most one leader.
type leaderWithStatus struct{ leaderStub }

func (u leaderWithStatus) Status() node.Status {
	return node.Status{Role: node.LeaderRole, Term: u.term}
}

func TestOneLeaderPerTerm(t *testing.T) {
	r := revealed.New(sim.New(sim.Config{}), nil, false)
	for _, term := range []uint64{1, 1, 2} {
		r.AfterCall(1, leaderWithStatus{leaderStub{term: term}})
	}
	r.AfterCall(2, leaderWithStatus{leaderStub{term: 3}})
	r.AfterCall(1, leaderWithStatus{leaderStub{term: 2}}) // S1 has not yet learned of term 3
	r.AfterCall(2, leaderStub{term: 2})                   // not a violation: without Status, multiple leaders may share a term
	r.AfterCall(1, leaderWithStatus{leaderStub{term: 2}})
	require.Nil(t, r.Broken)
	r.AfterCall(2, leaderWithStatus{leaderStub{term: 2}})
	require.NotNil(t, r.Broken)
	assert.Equal(t, OneLeaderPerTerm, r.Broken.Invariant)
	assert.Equal(t, Class{Judge: Outside, Invariant: OneLeaderPerTerm}, classOf(r.Broken))
}

func TestReplicasAgree(t *testing.T) {
	for _, pieces := range []bool{false, true} {
		r := revealed.New(sim.New(sim.Config{}), map[string]bool{string(rsm.Get("b")): true}, false)
		replica := func() rsm.StateMachine {
			var m rsm.StateMachine = rsm.NewKeyValue()
			if pieces {
				m = &workloads.InPieces{StateMachine: m}
			}
			m = r.Follow(m)
			_, inPieces := m.(rsm.Piecewise)
			assert.Equal(t, pieces, inPieces)
			return m
		}
		first, second, third := replica(), replica(), replica()
		for _, m := range []rsm.StateMachine{first, second} {
			m.Apply(rsm.Put("a", "1"))
			m.Apply(rsm.Get("a"))
		}
		first.Apply(rsm.Get("b")) // a leader may apply a read that the other replicas never see
		require.NoError(t, third.Restore(snapshotOf(first)))
		first.Apply(rsm.Put("a", "2"))
		third.Apply(rsm.Put("a", "2"))
		r.AfterCall(1, nil)
		require.Nil(t, r.Broken, "a replica that merely lags must not be reported")
		third.Apply(rsm.Put("b", "1"))
		first.Apply(rsm.Put("b", "2"))
		r.AfterCall(1, nil)
		require.NotNil(t, r.Broken)
		assert.Equal(t, ReplicasAgree, r.Broken.Invariant)
	}
}

func TestReplicasAgreeDisregardsLostWrites(t *testing.T) {
	for events, agree := range map[string]bool{
		"apply1 stop1":                    true,
		"apply1 stop1 sync1":              true, // the sync completes during the call in which the server exits
		"apply1 apply2 stop1 stop2":       true,
		"apply1":                          false,
		"apply1 stop2":                    false,
		"apply1 sync1 stop1":              false,
		"apply1 sync2 stop1":              true,
		"apply1 apply2 stop1":             false,
		"apply1 apply2 sync2 stop1 stop2": false,
	} {
		r := revealed.New(sim.New(sim.Config{}), nil, false)
		syncing := map[node.ID]bool{}
		r.Syncing = func(id node.ID) bool { return syncing[id] }
		machines := map[node.ID]rsm.StateMachine{}
		for id := node.ID(1); id <= 3; id++ {
			machines[id] = r.Follow(rsm.NewKeyValue())
			r.AfterCall(id, nil)
		}
		for event := range strings.FieldsSeq(events) {
			id := node.ID(event[len(event)-1] - '0')
			switch event[:len(event)-1] {
			case "apply":
				syncing[id] = true
				machines[id].Apply(rsm.Put("a", "1"))
			case "sync":
				syncing[id] = false
			case "stop":
				r.Stopped(id)
			}
			r.AfterCall(id, nil)
		}
		machines[3].Apply(rsm.Put("a", "2"))
		r.AfterCall(3, nil)
		assert.Equal(t, agree, r.Broken == nil, events)
	}
}

// Replicas of a leaderless protocol may apply commands in different orders.
func TestReplicasAgreeIsSkippedWithoutLeader(t *testing.T) {
	for _, leaderless := range []bool{false, true} {
		e := simulation{plan: &plan{Workload: KeyValueWorkload(1, false)}}
		e.revealed = revealed.New(sim.New(sim.Config{}), nil, false)
		replica := e.setUpInvariants(Protocol{Guarantees: Guarantees{NoLeader: leaderless}}, e.plan.Workload.Machine)
		first, second := replica(), replica()
		first.Apply(rsm.Put("a", "1"))
		second.Apply(rsm.Put("b", "2"))
		e.revealed.AfterCall(2, nil)
		assert.Equal(t, leaderless, e.revealed.Broken == nil)
	}
}

func snapshotOf(m rsm.StateMachine) []byte {
	if p, ok := m.(rsm.Piecewise); ok {
		return rsm.Pieces(p.SnapshotPieces()).Whole()
	}
	return m.Snapshot()
}

// panicking is a Raft server that panics once, when the cluster receives its 100th message.
type panicking struct {
	*raft.Server
	messages *int
}

func (p panicking) Receive(from node.ID, m node.Message) {
	if *p.messages++; *p.messages == 100 {
		panic("one too many")
	}
	p.Server.Receive(from, m)
}

// The server restarts without losing data, so clients cannot observe the panic. The run must fail
// nevertheless.
func TestServerPanicIsViolation(t *testing.T) {
	p, messages := Raft, 0
	p.Server = func(servers []node.ID, machine func() rsm.StateMachine, settings Settings) node.Factory {
		server := Raft.Server(servers, machine, settings)
		return func(env node.Env) node.Handler { return panicking{server(env).(*raft.Server), &messages} }
	}
	s := mustFind("steady").OutsideOnly()
	s.Duration, s.Settle = time.Second, time.Millisecond
	r := Run(s, p, 1)
	assert.Equal(t, Class{Judge: Outside, Invariant: NoPanic}, r.Failure)
	assert.Contains(t, r.raisedAt(), "panicking.Receive")
	assert.Greater(t, messages, 100, "the run must continue after the panic")
}

// A test's summary and the player must count the same invariants.
func TestEvidenceListsTheCheckedInvariants(t *testing.T) {
	keys := Scenario{Duration: 500 * time.Millisecond, Schedule: sim.Schedule{}, Clients: []Load{{Rate: 20}}}
	queue, err := ByName("queue-failover")
	require.NoError(t, err)
	queue, err = queue.With("duration=500ms", "faults=none")
	require.NoError(t, err)
	for name, s := range map[string]Scenario{"keys": keys, "only": keys.Only("Election Safety"), "outside": keys.OutsideOnly(), "queue": queue} {
		r := Run(s, Raft, 1)
		var listed []string
		for _, i := range r.CheckedInvariants() {
			if !slices.Contains([]string{"Linearizability", "Liveness", undrained}, i.Name) {
				listed = append(listed, i.Name)
			}
		}
		assert.ElementsMatch(t, r.Evidence().Invariants, listed, name)
	}
}

// A summary must not count an invariant as held if the player would give it no tick.
func TestEvidenceOmitsEvadedInvariants(t *testing.T) {
	schedules := map[string][]string{
		Raft.Name:  {"faults=none", "faults=wipe,start=300ms,end=400ms,target=S2"},
		Paxos.Name: {"faults=none"}, // its invariants detect a wipe
	}
	steady, err := ByName("steady")
	require.NoError(t, err)
	evaded := make(map[string]bool)
	for _, p := range []Protocol{Raft, Paxos} {
		for _, reads := range []string{"reads=log", "reads=lease", "reads=local"} {
			for _, faults := range schedules[p.Name] {
				s, err := steady.With("duration=1s", "rate=10", "read-share=0", reads, faults)
				require.NoError(t, err)
				r := Run(s, p, 1)
				require.Empty(t, r.Violation)
				for _, property := range r.Checks().Properties {
					if property.Name == linearizable || property.Name == livenessFailure.Invariant {
						continue
					}
					isHeld := property.HeldUntil >= r.Length
					assert.Equal(t, isHeld, slices.Contains(r.Evidence().Invariants, property.Name), "%s, %s, %s: %s", p.Name, reads, faults, property.Name)
					if !isHeld {
						evaded[property.Name] = true
					}
				}
			}
		}
	}
	want := []string{
		termsInvariant, readsWaitInvariant, freshReadsInvariant,
		"Committed Entries Are on a Majority", "Match Index Is What the Peer Stores", "Match Index Never Goes Down",
	}
	assert.ElementsMatch(t, want, slices.Collect(maps.Keys(evaded)))
}

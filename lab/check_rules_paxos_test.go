package lab_test

import (
	"bytes"
	"fmt"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/examples/textbookpaxos"
	"quorumlab/internal/testing/testflags"
	"quorumlab/lab"
	"quorumlab/lab/workload"
	"quorumlab/linearizability"
	"quorumlab/node"
	"quorumlab/rsm"
)

const chosenRule = "A Majority Accepts a Chosen Value"

func requirePasses(t *testing.T, s lab.Scenario, p lab.Protocol, seeds uint64) (last *lab.Result) {
	for seed := range seeds {
		last = lab.Run(s, p, seed+1)
		require.Equal(t, linearizability.VerdictOK, last.Verdict, "seed %d: %s %v", seed+1, last.Violation, last.Err)
	}
	return last
}

func TestBuiltInPaxosSatisfiesPaxosRules(t *testing.T) {
	fixed := lab.Paxos
	fixed.Guarantees.ChangesMembers = false
	fixed.Guarantees.RepairsDisks = false
	fixed.TakesWriteQuorum = false
	for _, theme := range []string{"", "bare", "preempted"} {
		set := map[string]string{"flexibleQuorums": "false"}
		if theme != "" {
			set["theme"] = theme
		}
		swarm, err := lab.SwarmScenario(set)
		require.NoError(t, err)
		swarm.Invariants = lab.PaxosRules
		r := requirePasses(t, swarm, fixed, testflags.Amount[uint64](2, testflags.SlowAmount[uint64](30, 2000)))
		for _, rule := range lab.PaxosRules().(node.InvariantLister).Invariants() {
			assert.Contains(t, checkedNames(r), rule.Name)
		}
	}
}

// The full swarm includes membership changes, flexible quorums and corrupt disks, none of which may
// trigger a false violation of PaxosRules.
func TestPaxosRulesAllowOtherQuorums(t *testing.T) {
	swarm, err := lab.SwarmScenario(nil)
	require.NoError(t, err)
	swarm.Invariants = lab.PaxosRules
	r := requirePasses(t, swarm, lab.Paxos, testflags.Amount[uint64](2, testflags.SlowAmount[uint64](30, 2000)))
	assert.Contains(t, checkedNames(r), "Promises Never Go Back")
}

func TestPaxosRulesListOnlyCheckedInvariants(t *testing.T) {
	testflags.OnlySlow(t)
	plain := textbookpaxos.Protocol
	plain.Invariants = nil
	for rules, guarantees := range map[int]lab.Guarantees{10: {}, 9: {NoLeader: true}, 6: {RepairsDisks: true}, 3: {NoDisk: true}} {
		s := rulesScenario()
		s.Guarantees = guarantees
		with, without := lab.Run(s, textbookpaxos.Protocol, 1), lab.Run(s, plain, 1)
		assert.Len(t, checkedNames(with), len(checkedNames(without))+rules)
		assert.Equal(t, without.Fingerprint, with.Fingerprint)
	}
}

// alteredPaxos is the textbook Paxos, with changes to what it reports, sends or receives. Each
// function may be nil.
type alteredPaxos struct {
	*textbookpaxos.Server
	status  func(*node.Status)
	entry   func(*node.LogEntry)
	send    func(node.Message) node.Message
	receive func(node.Status, node.Message) node.Message
	hide    func(alteredPaxos) node.Handler // returns a handler with fewer methods
}

func (a alteredPaxos) Status() node.Status {
	status := a.Server.Status()
	if a.status != nil {
		a.status(&status)
	}
	return status
}

func (a alteredPaxos) LogEntry(slot uint64) node.LogEntry {
	e := a.Server.LogEntry(slot)
	if a.entry != nil {
		a.entry(&e)
	}
	return e
}

func (a alteredPaxos) Receive(from node.ID, m node.Message) {
	if s, ok := m.(sealed); ok {
		m = s.open()
	}
	if a.receive != nil {
		m = a.receive(a.Status(), m)
	}
	a.Server.Receive(from, m)
}

func (a alteredPaxos) protocol() lab.Protocol {
	p := textbookpaxos.Protocol
	p.Server = func(servers []node.ID, machine func() rsm.StateMachine, _ lab.Settings) node.Factory {
		return func(env node.Env) node.Handler {
			server := a
			if a.send != nil {
				env = sealingEnv{env, a.send}
			}
			server.Server = textbookpaxos.New(env, servers, machine())
			if a.hide != nil {
				return a.hide(server)
			}
			return server
		}
	}
	return p
}

func TestPaxosRulesReportMissingMethodsAndFields(t *testing.T) {
	type withStatus struct {
		node.Handler
		node.Leader
		node.StatusReporter
	}
	type withLog struct {
		withStatus
		node.LogReporter
	}
	sealPromises := func(m node.Message) node.Message {
		if _, ok := m.(textbookpaxos.Promise); ok {
			return sealed{m}
		}
		return m
	}
	for want, a := range map[string]alteredPaxos{
		"add Status() node.Status":      {hide: func(a alteredPaxos) node.Handler { return struct{ node.Handler }{a} }},
		"add LogEntry(slot uint64)":     {hide: func(a alteredPaxos) node.Handler { return withStatus{a, a, a} }},
		"add PromisedBallot(":           {hide: func(a alteredPaxos) node.Handler { return withLog{withStatus{a, a, a}, a} }},
		"set Role to node.LeaderRole":   {status: func(s *node.Status) { s.Role = 0 }},
		"set it to the leader's ballot": {status: func(s *node.Status) { s.Term = 0 }},
		"does not set Last":             {status: func(s *node.Status) { s.Last = 0 }},
		"Status.Last = 1844674407370":   {status: func(s *node.Status) { s.Last-- }},
		"Status.Applied = 1844674407":   {status: func(s *node.Status) { s.Applied-- }},
		"Status.First = 4294967295":     {status: func(s *node.Status) { s.First = 1<<32 - 1 }},
		"does not set Applied":          {status: func(s *node.Status) { s.Applied = 0 }},
		"set it to the ballot in which": {entry: func(e *node.LogEntry) { e.Term = 0 }},
		"does not set Command":          {entry: func(e *node.LogEntry) { e.Command = "" }},
		"add a Promises() node.Promise": {send: sealPromises},
	} {
		r := lab.Run(rulesScenario(), a.protocol(), 1)
		assert.Equal(t, linearizability.VerdictUnknown, r.Verdict, "%s: %s", want, r.Violation)
		assert.ErrorContains(t, r.Err, "PaxosRules could not be checked", want)
		assert.ErrorContains(t, r.Err, want)
	}
}

func TestPaxosRulesDetectPrematureApply(t *testing.T) {
	hasty := alteredPaxos{status: func(s *node.Status) { s.Applied = s.Last }}.protocol()
	r := lab.Run(rulesScenario(), hasty, 1)
	assert.Equal(t, lab.Class{Judge: lab.Inside, Invariant: chosenRule}, r.Failure)
	assert.Regexp(t, `S\d treats .*k\d+.* \(ballot 1\.\d\) as chosen in slot 1, .* only by S\d with ballot 1\.\d\. .*§2.3 of Paxos Made Simple`, r.Violation)
}

// A report must use Paxos terminology even if the server's Status has no TermName.
func TestReportsUsePaxosTerms(t *testing.T) {
	r := lab.Run(rulesScenario(), alteredPaxos{
		status: func(s *node.Status) { s.Applied, s.TermName = s.Last, "" },
	}.protocol(), 1)
	assert.Contains(t, r.Account(), "stores ")
	assert.NotContains(t, r.Account(), "entry 1")
}

// eagerLearner is a variant of the textbook Paxos for three servers. A follower applies a value
// immediately on accepting it, if the leader has already accepted that value. The journal holds
// back the follower's messages until the acceptance is durable.
type eagerLearner struct{ *textbookpaxos.Server }

// vouched is an Accept that contains only proposals that its sender has accepted.
type vouched struct{ textbookpaxos.Accept }

func (e eagerLearner) Receive(from node.ID, m node.Message) {
	switch m := m.(type) {
	case textbookpaxos.Accept:
		if from != e.ID() || uint64(m.Ballot) < e.PromisedBallot(1) {
			return
		}
		e.Server.Receive(from, m)
		e.Send(from%3+1, vouched{m})
		e.Send((from+1)%3+1, vouched{m})
	case vouched:
		accepts := uint64(m.Ballot) >= e.PromisedBallot(1)
		e.Server.Receive(from, m.Accept)
		if accepts {
			e.Server.Receive(from, textbookpaxos.Chosen{Proposals: m.Proposals})
		}
	default:
		e.Server.Receive(from, m)
	}
}

func TestFollowersMayApplyBeforeTheySync(t *testing.T) {
	testflags.OnlySlow(t)
	p := alteredPaxos{hide: func(a alteredPaxos) node.Handler { return eagerLearner{a.Server} }}.protocol()
	p.Guarantees.SafetyOnly = true // the leader does not retransmit a proposal that it has accepted
	lab.Test(t, lab.Scenario{Protocols: []lab.Protocol{p}, Servers: 3, Set: map[string]string{"theme": "short"}, Seeds: 200})
}

// keyValueReference is a reference implementation of the key-value store.
type keyValueReference struct{ machine rsm.StateMachine }

func (r keyValueReference) Apply(command, response []byte) error {
	if want := r.machine.Apply(command); !bytes.Equal(response, want) {
		return fmt.Errorf("%q returned %q, want %q", command, response, want)
	}
	return nil
}

func (r keyValueReference) Read(command, response []byte) error { return r.Apply(command, response) }

func (keyValueReference) Describe(command []byte) string { return fmt.Sprintf("%q", command) }

func TestReferenceAllowsApplyingBeforeSync(t *testing.T) {
	testflags.OnlySlow(t)
	p := alteredPaxos{hide: func(a alteredPaxos) node.Handler { return eagerLearner{a.Server} }}.protocol()
	p.Guarantees.SafetyOnly = true
	w := lab.KeyValueWorkload(3, false)
	w.Reference = func() workload.Reference { return keyValueReference{rsm.NewKeyValue()} }
	lab.Test(t, lab.Scenario{Protocols: []lab.Protocol{p}, Workload: w, Servers: 3, Set: map[string]string{"theme": "short"}, Seeds: 200})
}

func TestTextbookPaxosPasses(t *testing.T) {
	for _, set := range []map[string]string{nil, {"servers": "1", "theme": "syncs"}, {"servers": "5", "theme": "preempted"}} {
		swarm, err := lab.SwarmScenario(set)
		require.NoError(t, err)
		requirePasses(t, swarm, textbookpaxos.Protocol.WithMessages(swarm), testflags.Amount[uint64](1, 10))
	}
}

// The planted bug makes a leader count acceptances from its earlier ballots. It matters only if a
// slot stays open for at least three ballots.
func TestPreemptedProfileFindsStaleAcceptanceBug(t *testing.T) {
	testflags.OnlySlow(t)
	swarm, err := lab.SwarmScenario(map[string]string{"theme": "preempted", "servers": "5"})
	require.NoError(t, err)
	p := alteredPaxos{receive: func(s node.Status, m node.Message) node.Message {
		if accepted, ok := m.(textbookpaxos.Accepted); ok {
			accepted.Ballot = textbookpaxos.Ballot(s.Term)
			return accepted
		}
		return m
	}}.protocol()
	found := 0
	for seed := uint64(1); seed <= 100 && found < 3; seed++ {
		if lab.Run(swarm, p, seed).Failure.Invariant == chosenRule {
			found++
		}
	}
	assert.Equal(t, 3, found)
}

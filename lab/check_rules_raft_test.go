package lab_test

import (
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/examples/textbookraft"
	"quorumlab/internal/testing/testflags"
	"quorumlab/lab"
	"quorumlab/linearizability"
	"quorumlab/node"
	"quorumlab/rsm"
	"quorumlab/sim"
)

const majorityRule = "Committed Entries Are on a Majority"

func rulesScenario() lab.Scenario {
	crash := sim.Crash{Span: sim.Between(500*time.Millisecond, time.Second), Target: sim.Leader}
	return lab.Scenario{Servers: 3, Duration: 2 * time.Second, Schedule: sim.Schedule{crash}}
}

func checkedNames(r *lab.Result) (names []string) {
	for _, i := range r.CheckedInvariants() {
		names = append(names, i.Name)
	}
	return names
}

func TestBuiltInRaftSatisfiesRaftRules(t *testing.T) {
	swarm, err := lab.SwarmScenario(nil)
	require.NoError(t, err)
	swarm.Invariants = lab.RaftRules
	fixed := lab.Raft
	fixed.Guarantees.ChangesMembers = false
	fixed.Guarantees.RepairsDisks = false
	for _, p := range []lab.Protocol{lab.Raft, fixed} {
		for seed := range testflags.Amount[uint64](10, 300) {
			r := lab.Run(swarm, p, seed+1)
			require.Equal(t, linearizability.VerdictOK, r.Verdict, "seed %d: %s %v", seed+1, r.Violation, r.Err)
			assert.Contains(t, checkedNames(r), "One Vote in Each Term")
			assert.Equal(t, !p.Guarantees.RepairsDisks, slices.Contains(checkedNames(r), "No Server Can Win Without a Committed Entry"))
		}
	}
}

func TestRaftRulesListOnlyCheckedInvariants(t *testing.T) {
	for _, c := range []struct {
		guarantees lab.Guarantees
		rules      int
	}{
		{lab.Guarantees{}, 10},
		{lab.Guarantees{ChangesMembers: true}, 8},
		{lab.Guarantees{RepairsDisks: true}, 8},
		{lab.Guarantees{NoDisk: true}, 6},
	} {
		s := rulesScenario()
		s.Guarantees = c.guarantees
		plain := textbookraft.Protocol
		plain.Invariants = nil
		with, without := checkedNames(lab.Run(s, textbookraft.Protocol, 1)), checkedNames(lab.Run(s, plain, 1))
		assert.Len(t, with, len(without)+c.rules)
		assert.Equal(t, c.rules == 10, slices.Contains(with, majorityRule))
	}
}

func TestRaftRulesDoNotDisableOtherChecks(t *testing.T) {
	s := rulesScenario()
	s.Workload = lab.KeyValueWorkload(2, false)
	s.Workload.Name = "mine"
	plain := textbookraft.Protocol
	plain.Invariants = nil
	with, without := lab.Run(s, textbookraft.Protocol, 1), lab.Run(s, plain, 1)
	assert.Equal(t, linearizability.VerdictOK, with.Verdict)
	assert.Contains(t, checkedNames(with), lab.ReplicasAgree)
	assert.Subset(t, checkedNames(with), checkedNames(without))
	assert.Equal(t, without.Fingerprint, with.Fingerprint)
}

// misreportingRaft is the textbook Raft, except that it alters the status or log entries that it
// reports.
type misreportingRaft struct {
	*textbookraft.Server
	status func(*node.Status)
	entry  func(*node.LogEntry)
}

func (d misreportingRaft) Status() node.Status {
	status := d.Server.Status()
	if d.status != nil {
		d.status(&status)
	}
	return status
}

func (d misreportingRaft) LogEntry(index uint64) node.LogEntry {
	e := d.Server.LogEntry(index)
	if d.entry != nil {
		d.entry(&e)
	}
	return e
}

func wrappedTextbook(wrap func(*textbookraft.Server) node.Handler) lab.Protocol {
	p := textbookraft.Protocol
	p.Server = func(servers []node.ID, machine func() rsm.StateMachine, _ lab.Settings) node.Factory {
		return func(env node.Env) node.Handler { return wrap(textbookraft.New(env, servers, machine(), 0)) }
	}
	return p
}

func misreportingProtocol(d misreportingRaft) lab.Protocol {
	return wrappedTextbook(func(s *textbookraft.Server) node.Handler { return misreportingRaft{s, d.status, d.entry} })
}

// sealed hides a message's fields and methods. sealedVote adds a Votes method, but has no Term field.
type (
	sealed     struct{ message node.Message }
	sealedVote struct{ sealed }
)

func (s sealed) open() node.Message { return s.message }
func (sealedVote) Votes() bool      { return true }

type sealingEnv struct {
	node.Env
	seal func(node.Message) node.Message
}

func (e sealingEnv) Send(to node.ID, m node.Message) { e.Env.Send(to, e.seal(m)) }

type unsealing struct{ *textbookraft.Server }

func (u unsealing) Receive(from node.ID, m node.Message) {
	if s, ok := m.(interface{ open() node.Message }); ok {
		m = s.open()
	}
	u.Server.Receive(from, m)
}

// sealing returns a version of the textbook Raft that wraps each outgoing message of type M in a
// sealed struct, passes that to form, and sends the result.
func sealing[M any](form func(sealed) node.Message) lab.Protocol {
	seal := func(m node.Message) node.Message {
		if _, ok := m.(M); ok {
			return form(sealed{m})
		}
		return m
	}
	p := textbookraft.Protocol
	p.Server = func(servers []node.ID, machine func() rsm.StateMachine, _ lab.Settings) node.Factory {
		return func(env node.Env) node.Handler {
			return unsealing{textbookraft.New(sealingEnv{env, seal}, servers, machine(), 0)}
		}
	}
	return p
}

func TestRaftRulesReportMissingMethodsAndFields(t *testing.T) {
	type withStatus struct {
		node.Handler
		node.StatusReporter
	}
	hidden := textbookraft.Protocol
	hidden.Invariants = func() lab.Invariants { return struct{ lab.Invariants }{lab.RaftRules()} }
	plain := func(s sealed) node.Message { return s }
	for want, p := range map[string]lab.Protocol{
		"add Status() node.Status":     wrappedTextbook(func(s *textbookraft.Server) node.Handler { return struct{ node.Handler }{s} }),
		"add LogEntry(index uint64)":   wrappedTextbook(func(s *textbookraft.Server) node.Handler { return withStatus{s, s} }),
		"set Role to node.LeaderRole":  misreportingProtocol(misreportingRaft{status: func(s *node.Status) { s.Role = 0 }}),
		"set it to currentTerm":        misreportingProtocol(misreportingRaft{status: func(s *node.Status) { s.Term = 0 }}),
		"does not set Last":            misreportingProtocol(misreportingRaft{status: func(s *node.Status) { s.Last = 0 }}),
		"Status.Last = 1844674407370":  misreportingProtocol(misreportingRaft{status: func(s *node.Status) { s.Last-- }}),
		"Status.First = 4294967295":    misreportingProtocol(misreportingRaft{status: func(s *node.Status) { s.First = 1<<32 - 1 }}),
		"does not set Committed":       misreportingProtocol(misreportingRaft{status: func(s *node.Status) { s.Committed = 0 }}),
		"set it to the entry's term":   misreportingProtocol(misreportingRaft{entry: func(e *node.LogEntry) { e.Term = 0 }}),
		"does not set Command":         misreportingProtocol(misreportingRaft{entry: func(e *node.LogEntry) { e.Command = "" }}),
		"add a Votes() bool":           sealing[textbookraft.RequestVoteReply](plain),
		"add a Content() node.Content": sealing[textbookraft.RequestVote](plain),
		"has no Term field":            sealing[textbookraft.RequestVoteReply](func(s sealed) node.Message { return sealedVote{s} }),
		"wrapped in another checker":   hidden,
	} {
		r := lab.Run(rulesScenario(), p, 1)
		assert.Equal(t, linearizability.VerdictUnknown, r.Verdict, "%s: %s", want, r.Violation)
		assert.ErrorContains(t, r.Err, want)
	}
}

func TestRaftRulesDetectPrematureCommit(t *testing.T) {
	hasty := misreportingProtocol(misreportingRaft{status: func(s *node.Status) { s.Committed = s.Last }})
	r := lab.Run(rulesScenario(), hasty, 1)
	assert.Equal(t, lab.Class{Judge: lab.Inside, Invariant: majorityRule}, r.Failure)
	assert.Regexp(t, `S\d commits entry 1 \(.*k\d+.*, term \d\), which is stored only on S\d in a cluster of 3\. .*§5.3 of the Raft paper`, r.Violation)

	r = lab.Run(rulesScenario().Only("Election Safety"), hasty, 1)
	assert.Equal(t, linearizability.VerdictOK, r.Verdict, r.Violation)
}

// A single server applies a command before it is durable in the journal. If the server then loses
// the command in a crash, its next incarnation must not be treated as a diverging replica.
func TestTextbookRaftPassesWithSingleServer(t *testing.T) {
	swarm, err := lab.SwarmScenario(map[string]string{"servers": "1", "theme": "syncs"})
	require.NoError(t, err)
	for seed := range testflags.Amount[uint64](10, 100) {
		r := lab.Run(swarm, textbookraft.Protocol, seed+1)
		require.Equal(t, linearizability.VerdictOK, r.Verdict, "seed %d: %s %v", seed+1, r.Violation, r.Err)
	}
}

// misreading is the textbook Raft with a planted bug that alters some messages before handling them.
type misreading struct {
	*textbookraft.Server
	misread func(node.Status, node.Message) node.Message
}

func (s misreading) Receive(from node.ID, m node.Message) {
	s.Server.Receive(from, s.misread(s.Status(), m))
}

// Both planted bugs need a particular sequence of leaders. They must be exposed by the swarm's
// "comeback" fault pattern, in which two servers take turns as leader.
func TestAlternatingLeadersExposeRaftBugs(t *testing.T) {
	testflags.OnlySlow(t)
	swarm, err := lab.SwarmScenario(map[string]string{"theme": "bare", "servers": "5", "check-quorum": "off"})
	require.NoError(t, err)
	countsOldReplies := func(s node.Status, m node.Message) node.Message {
		if reply, ok := m.(textbookraft.AppendEntriesReply); ok && reply.Success && reply.Term < s.Term {
			return textbookraft.AppendEntriesReply{Term: s.Term, Success: true, Index: min(reply.Index, s.Last)}
		}
		return m
	}
	refusesShorterLogs := func(s node.Status, m node.Message) node.Message {
		if request, ok := m.(textbookraft.RequestVote); ok && request.LastIndex < s.Last {
			return textbookraft.RequestVote{Term: request.Term}
		}
		return m
	}
	for want, misread := range map[string]func(node.Status, node.Message) node.Message{majorityRule: countsOldReplies, "Liveness": refusesShorterLogs} {
		p := wrappedTextbook(func(s *textbookraft.Server) node.Handler { return misreading{s, misread} })
		var found []string
		for seed := uint64(1); seed <= 300 && len(found) < 3; seed++ {
			if r := lab.Run(swarm, p, seed); r.Violation != "" {
				found = append(found, r.Failure.Invariant)
			}
		}
		assert.Equal(t, []string{want, want, want}, found)
	}
}

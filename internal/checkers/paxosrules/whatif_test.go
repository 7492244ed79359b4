package paxosrules_test

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"quorumlab/examples/textbookpaxos"
	"quorumlab/internal/testing/testflags"
	"quorumlab/internal/testing/textbook"
	"quorumlab/lab"
)

var questions = []textbook.Question{
	// With this encoding, a server can never exceed the ballot of a server with a higher ID.
	{Variant: variant("the server ID is in the high-order digits",
		"round*ballotsPerRound + uint64(id)", "uint64(id)*1e6 + round", "uint64(b) / ballotsPerRound", "uint64(b) % 1e6"), Loses: "liveness"},
	// This is the rule exactly as §2.2 of Paxos Made Simple states it.
	{Variant: variant("promises only a strictly higher ballot", "m Prepare) {\n	if m.Ballot < s.promised", "m Prepare) {\n	if m.Ballot <= s.promised")},
	{Variant: variant("never catches up", "		s.Send(from, CatchUp{First: s.applied + 1})\n", ""), Loses: "liveness"},
	{Variant: variant("forgets its promise", "s.promised = Ballot(d.Number())", "d.Number()"), Loses: "safety", Check: showsLostPromise},
	{Variant: variant("counts acceptances of an earlier ballot", "s.role != node.LeaderRole || m.Ballot != s.ballot", "s.role != node.LeaderRole"),
		Check: func(t *testing.T, report string) { assert.Contains(t, report, `breaks the rule "A Majority Accepts`) }},
	{Variant: variant("raises its accepted ballots on restart", "	s.highest = s.promised\n	s.resetElectionTimer()",
		"for i := range s.log {\nif p := &s.log[i].accepted; p.Ballot != 0 {\np.Ballot = s.promised\n}\n}\ns.highest = s.promised\ns.resetElectionTimer()"),
		Loses: "safety", Check: func(t *testing.T, report string) { assert.Regexp(t, "restarts.*ballot.*ballot", report) }},
}

func showsLostPromise(t *testing.T, report string) {
	assert.Regexp(t, `(?s)sends Promise.*restarts: it has forgotten its promise for ballot \d+\.\d.*It had promised ballot`, report)
	assert.Contains(t, report, " learns ")
	assert.NotRegexp(t, `has changed from|it has lost|log now ends`, report, "a restart may discard learned values")
}

// TestWhatIf checks the verdict and report that a student sees for each modified copy of the
// example.
func TestWhatIf(t *testing.T) {
	testflags.OnlyExhaustive(t)
	textbook.Paxos.Ask(t, questions)
}

func TestWhatIfEditsMatchTextbookPaxos(t *testing.T) {
	for _, q := range questions {
		textbook.Paxos.Apply(t, q.Variant)
	}
}

// TestTextbookPaxosFollowsRules lives here instead of in the example, because a student's copy
// of the example breaks a rule on purpose.
func TestTextbookPaxosFollowsRules(t *testing.T) {
	testflags.OnlySlow(t)
	lab.Test(t, lab.Scenario{Protocols: []lab.Protocol{textbookpaxos.Protocol}})
}

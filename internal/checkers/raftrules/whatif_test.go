package raftrules_test

import (
	"regexp"
	"strconv"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/examples/textbookraft"
	"quorumlab/internal/testing/testflags"
	"quorumlab/internal/testing/textbook"
	"quorumlab/lab"
)

func change(name string, edits ...string) textbook.Variant {
	return textbook.Variant{Name: name, Edits: edits}
}

const onHeartbeat = "	case t == heartbeatTimer && leads:\n"

var questions = []textbook.Question{
	// In an even-sized cluster, any half of the servers intersects every majority, as in
	// Flexible Paxos.
	{Variant: change("commits with half of an even cluster", "matches[(len(matches)-1)/2]", "matches[len(matches)/2]")},
	{Variant: change("nextIndex is corrupted", onHeartbeat, onHeartbeat+
		"if len(s.peers) > 0 && s.Rand().IntN(20) == 0 {\ns.next[s.peers[s.Rand().IntN(len(s.peers))]] = s.Rand().Uint64N(2*s.last() + 2)\n}\n")},
	{Variant: change("needs a later term and a longer log", upToDate, "m.LastTerm >= lastTerm && m.LastIndex >= s.last()"), Loses: "liveness"},
	{Variant: change("forgets its vote", "s.votedFor = d.ID()", "d.ID()"), Loses: "safety"},
	{Variant: change("heartbeats skip the log check", "if m.PrevIndex >= s.base &&", "if len(m.Entries) > 0 && m.PrevIndex >= s.base &&"), Loses: "safety", Check: reportsClientVisibleFailure},
	{Variant: change("Figure 8", " && s.entry(n).Term == s.term", ""), Loses: "safety", Check: hasFewTerms},
	// A follower that ignores the snapshot gets stuck, which violates liveness only when the
	// cluster needs that follower for a quorum.
	{Variant: change("ignores an old snapshot", "m InstallSnapshot) {\n", "m InstallSnapshot) {\nif m.LastIndex <= s.applied {\nreturn\n}\n"), Loses: "liveness"},
	{Variant: change("a leader does not save its entries", "s.saveFrom(s.last())", ""), Loses: "safety", Check: func(t *testing.T, report string) {
		reportsClientVisibleFailure(t, report)
		assert.NotRegexp(t, "slice bounds|unnamed timer", report)
	}},
}

func reportsClientVisibleFailure(t *testing.T, report string) {
	assert.Regexp(t, "Replicas Agree|Linearizability", report)
}

func hasFewTerms(t *testing.T, report string) {
	terms := regexp.MustCompile(`term (\d+)`).FindAllStringSubmatch(report, -1)
	require.NotEmpty(t, terms)
	highest := 0
	for _, match := range terms {
		term, err := strconv.Atoi(match[1])
		require.NoError(t, err)
		highest = max(highest, term)
	}
	assert.LessOrEqual(t, highest, 10)
}

// TestWhatIf checks the verdict and report that a student sees for each modified copy of the
// example.
func TestWhatIf(t *testing.T) {
	testflags.OnlyExhaustive(t)
	textbook.Raft.Ask(t, questions)
}

func TestWhatIfEditsMatchTextbookRaft(t *testing.T) {
	for _, q := range questions {
		textbook.Raft.Apply(t, q.Variant)
	}
}

// TestTextbookRaftFollowsRules lives here instead of in the example, because a student's copy of
// the example breaks a rule on purpose.
func TestTextbookRaftFollowsRules(t *testing.T) {
	testflags.OnlySlow(t)
	lab.Test(t, lab.Scenario{Protocols: []lab.Protocol{textbookraft.Protocol}})
}

package exam

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"

	"quorumlab/internal/testing/testflags"
)

// If a set of logs is reachable, it must also be reachable with the terms that CompleteRaft assumes for it.
func TestAssumedTermsAreReachable(t *testing.T) {
	b := bounds{terms: 3, entries: testflags.Amount(1, 2)}
	arises := make(map[[3]string]bool)
	reachable := make(map[figure2]bool)
	for _, f := range (figure2{}).reachable(b) {
		arises[f.log] = true
		reachable[figure2{term: f.term, log: f.log}] = true
	}
	for logs := range arises {
		assumed := figure2{log: logs}
		for i, server := range CompleteRaft(stateOf(logs[:]...)) {
			assumed.term[i] = byte(server.Term)
		}
		assert.True(t, reachable[assumed], "%q with the terms %v", logs, assumed.term)
	}
}

func TestStateIsImpossibleIfLeaderCouldNotWinMajority(t *testing.T) {
	assert.Error(t, CheckRaft(State{{Term: 4, Log: Log{1, 2}}, {Term: 2, Log: Log{1, 2}}, {Term: 3, Log: Log{1, 3}}}))
	assert.Error(t, CheckRaft(State{{Term: 2, Vote: 2, Log: Log{1}}, {Term: 3}, {Term: 1, Log: Log{1}}}))
}

// The state omits the leader of term 2, so that server's log may have been up to date enough to win both votes.
func TestCandidateMayBeUnspecified(t *testing.T) {
	unspecified := Server{Term: AnyTerm, LeftOut: true}
	s := State{{Term: 2, Vote: 4, Log: Log{1, 2, 2, 2}}, {Term: 2, Vote: 4, Log: Log{1, 2}}, unspecified, unspecified}
	assert.NoError(t, CheckRaft(s))
	completed := CompleteRaft(s)
	assert.NoError(t, CheckRaft(completed))
	assert.Equal(t, Log{1, 2, 2, 2}, completed[3].Log)
}

// S5 may already hold one old vote for term 4, and can still receive S4's vote.
func TestCandidateMayStillReceiveVotes(t *testing.T) {
	s := State{{Term: 5, Log: Log{1, 3, 5}}, {Term: 5, Log: Log{1, 2}}, {Term: 5, Log: Log{1, 3}}, {Term: 1, Log: Log{1}}, {Term: 4, Log: Log{1}}}
	assert.NoError(t, CheckRaft(s))
	search := Search{NoOp: true}
	assert.True(t, slices.ContainsFunc(search.WithGuesses(s, nil), func(f Former) bool { return slices.Equal(f.Log, Log{1, 4}) }))
}

package raft

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"quorumlab/node"
)

func TestStartsAsFollower(t *testing.T) { // §5.2
	f := boot(t, 1, 3)
	require.Equal(t, Follower, f.Role())
	require.Contains(t, f.env.timers, ElectionTimer)
	require.NotContains(t, f.env.timers, HeartbeatTimer)
	term, leads := f.Leads()
	require.Zero(t, term)
	require.False(t, leads)
}

// §5.2: "election timeouts are chosen randomly from a fixed interval".
func TestElectionTimeoutsAreRandomised(t *testing.T) {
	f := boot(t, 1, 3)
	var shortest, longest time.Duration = time.Hour, 0
	for range 1000 {
		f.resetElectionTimer()
		shortest = min(shortest, f.env.timers[ElectionTimer])
		longest = max(longest, f.env.timers[ElectionTimer])
	}
	require.GreaterOrEqual(t, shortest, f.config.ElectionTimeoutMin)
	require.LessOrEqual(t, longest, f.config.ElectionTimeoutMax)
	require.Less(t, shortest, f.config.ElectionTimeoutMin+5*time.Millisecond)
	require.Greater(t, longest, f.config.ElectionTimeoutMax-5*time.Millisecond)
}

// On a timeout, a follower increments its term and votes for itself. It requests votes from
// the other servers once its own vote is durable (§5.2).
func TestElectionTimeoutStartsElection(t *testing.T) {
	f := bootWith(t, 2, 3, 5, 1, 4)
	f.expire(ElectionTimer)
	require.Equal(t, Candidate, f.Role())
	require.Equal(t, Term(6), f.Term())
	require.Equal(t, node.ID(2), f.votedFor)
	require.Contains(t, f.env.timers, ElectionTimer)
	require.Equal(t, []any{BecameCandidate{6}}, f.env.notes)
	require.Empty(t, f.take(), "a candidate must not request votes before its own vote is durable")
	f.sync()
	ask := RequestVote{Term: 6, LastLogIndex: 2, LastLogTerm: 4}
	require.Equal(t, []envelope{{1, ask}, {3, ask}}, f.take())

	f.expire(ElectionTimer) // no votes arrive, so the next term begins
	require.Equal(t, Term(7), f.Term())
}

func TestMajorityElectsLeader(t *testing.T) { // §5.2
	for _, test := range []struct{ servers, votes int }{{1, 0}, {2, 1}, {3, 1}, {4, 2}, {5, 2}, {7, 3}} {
		f := boot(t, 1, test.servers)
		f.expire(ElectionTimer)
		f.sync()
		for voter := 2; voter < 2+test.votes; voter++ {
			require.Equal(t, Candidate, f.Role(), "a minority of %d servers must not elect a leader", test.servers)
			f.receive(node.ID(voter), RequestVoteReply{Term: 1, Granted: true})
			f.receive(node.ID(voter), RequestVoteReply{Term: 1, Granted: true}) // a duplicate must not count twice
		}
		require.Equal(t, Leader, f.Role(), "%d votes from peers must elect a leader of %d servers", test.votes, test.servers)
		require.Equal(t, BecameLeader{1}, f.env.notes[len(f.env.notes)-1])
		require.NotContains(t, f.env.timers, ElectionTimer)
		require.Contains(t, f.env.timers, HeartbeatTimer)
		require.Equal(t, []Entry{{Term: 1}}, f.log.all(), "a term must begin with a no-op (§8)")
	}
}

func TestCandidateIgnoresInvalidVotes(t *testing.T) {
	f := boot(t, 1, 3)
	f.expire(ElectionTimer)
	f.sync()
	f.expire(ElectionTimer)
	f.sync()
	f.receive(2, RequestVoteReply{Term: 2, Granted: false})
	f.receive(2, RequestVoteReply{Term: 1, Granted: true})
	f.receive(9, RequestVoteReply{Term: 2, Granted: true})
	require.Equal(t, Candidate, f.Role())
}

func TestSingleServerBecomesLeaderOnceVoteIsDurable(t *testing.T) {
	f := boot(t, 1, 1)
	f.expire(ElectionTimer)
	require.Equal(t, Candidate, f.Role())
	f.sync()
	require.Equal(t, Leader, f.Role())
	require.Equal(t, Index(1), f.CommitIndex())
}

// TestRequestVote checks the RequestVote receiver rules in Figure 2. The voter is in term 3,
// and its log entries have the terms 1, 1 and 3.
func TestRequestVote(t *testing.T) {
	candidateIsUpToDate := RequestVote{Term: 4, LastLogIndex: 3, LastLogTerm: 3}
	tests := []struct {
		name    string
		before  []RequestVote // earlier requests, sent by server 3
		request RequestVote   // sent by server 2
		want    RequestVoteReply
	}{
		{"granted", nil, candidateIsUpToDate, RequestVoteReply{4, true}},
		{"stale term (rule 1)", nil, RequestVote{2, 3, 3, false}, RequestVoteReply{3, false}},
		{"current term, no vote yet", nil, RequestVote{3, 3, 3, false}, RequestVoteReply{3, true}},
		{"already voted for another candidate (rule 2)", []RequestVote{candidateIsUpToDate}, candidateIsUpToDate, RequestVoteReply{4, false}},
		{"voted for another candidate in an earlier term", []RequestVote{candidateIsUpToDate}, RequestVote{5, 3, 3, false}, RequestVoteReply{5, true}},
		{"denied another candidate", []RequestVote{{4, 1, 1, false}}, candidateIsUpToDate, RequestVoteReply{4, true}},
		{"shorter log (§5.4.1)", nil, RequestVote{4, 2, 3, false}, RequestVoteReply{4, false}},
		{"log ends in an earlier term (§5.4.1)", nil, RequestVote{4, 9, 2, false}, RequestVoteReply{4, false}},
		{"shorter log that ends in a later term (§5.4.1)", nil, RequestVote{5, 1, 4, false}, RequestVoteReply{5, true}},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			f := bootWith(t, 1, 5, 3, 1, 1, 3)
			for _, request := range test.before {
				f.ask(3, request)
			}
			delete(f.env.timers, ElectionTimer)
			require.Equal(t, test.want, f.ask(2, test.request))
			require.Equal(t, test.want, f.ask(2, test.request), "a duplicate request must receive the same reply")
			_, reset := f.env.timers[ElectionTimer]
			require.Equal(t, test.want.Granted, reset, "the timer must be reset only if the vote is granted")
		})
	}
}

// A server that sees a higher term becomes a follower (Figure 2, rules for all servers).
func TestHigherTermCausesStepDown(t *testing.T) {
	messages := []node.Message{
		RequestVote{Term: 9},
		RequestVoteReply{Term: 9},
		AppendEntries{Term: 9},
		AppendEntriesReply{Term: 9},
	}
	for _, m := range messages {
		t.Run("leader", func(t *testing.T) {
			f := boot(t, 1, 3)
			f.elect()
			f.receive(2, m)
			require.Equal(t, Follower, f.Role())
			require.Equal(t, Term(9), f.Term())
			require.Contains(t, f.env.timers, ElectionTimer)
			require.NotContains(t, f.env.timers, HeartbeatTimer)
			require.Equal(t, SteppedDown{Leader, 1, 9}, f.env.notes[len(f.env.notes)-1])
		})
		t.Run("candidate", func(t *testing.T) {
			f := bootWith(t, 1, 3, 1, 1)
			f.expire(ElectionTimer)
			f.env.timers[ElectionTimer] = time.Nanosecond
			f.receive(2, m)
			require.Equal(t, Follower, f.Role())
			if _, heard := m.(AppendEntries); !heard {
				require.Equal(t, time.Nanosecond, f.env.timers[ElectionTimer], "the candidate's election timer must keep running")
			}
			require.Equal(t, SteppedDown{Candidate, 2, 9}, f.env.notes[len(f.env.notes)-1])
		})
	}
}

// §5.2: a candidate that hears from a leader of its own term becomes a follower.
func TestCandidateYieldsToLeaderOfSameTerm(t *testing.T) {
	f := boot(t, 1, 3)
	f.expire(ElectionTimer)
	f.sync()
	require.Equal(t, AppendEntriesReply{Term: 1, Success: true}, f.ask(2, AppendEntries{Term: 1}))
	require.Equal(t, Follower, f.Role())
	f.receive(3, RequestVoteReply{Term: 1, Granted: true})
	require.Equal(t, Follower, f.Role(), "a late vote must be ignored")
}

func TestSecondLeaderInSameTermCausesPanic(t *testing.T) {
	f := boot(t, 1, 3)
	f.elect()
	require.PanicsWithError(t, "Election Safety: servers 1 and 2 are both leaders in term 1", func() {
		f.Receive(2, AppendEntries{Term: 1})
	})
}

func TestSplitVoteRequiresTwoCandidates(t *testing.T) {
	for name, c := range map[string]struct {
		received []node.Message
		want     []node.Mark // coverage points after two more timeouts
	}{
		"isolated":           {nil, []node.Mark{markFailedElection, markFailedElection}},
		"denied":             {[]node.Message{RequestVoteReply{Term: 6}}, []node.Mark{markFailedElection, markFailedElection}},
		"earlier competitor": {[]node.Message{RequestVote{Term: 5}}, []node.Mark{markFailedElection, markFailedElection}},
		"later competitor":   {[]node.Message{RequestVote{Term: 7}}, []node.Mark{markFailedElection}},
		"competitor":         {[]node.Message{RequestVote{Term: 6}}, []node.Mark{MarkSplitVote, markFailedElection}},
		"competitor wins":    {[]node.Message{RequestVote{Term: 6}, AppendEntries{Term: 6}}, []node.Mark{markFailedElection}},
	} {
		f := bootWith(t, 2, 3, 5, 1, 4)
		f.expire(ElectionTimer)
		f.sync()
		for _, m := range c.received {
			f.receive(1, m)
		}
		f.expire(ElectionTimer)
		f.expire(ElectionTimer)
		var marks []node.Mark
		for _, note := range f.env.notes {
			if mark, ok := note.(node.Mark); ok {
				marks = append(marks, mark)
			}
		}
		require.Equal(t, c.want, marks, name)
	}
}

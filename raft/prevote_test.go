package raft

import (
	"math/rand/v2"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"quorumlab/internal/testing/testflags"
	"quorumlab/node"
)

// bootDefault is like bootWith, but uses the default configuration, which enables PreVote and
// CheckQuorum.
func bootDefault(t *testing.T, id node.ID, n int, term Term, logTerms ...Term) *fixture {
	return bootConfigWith(t, id, DefaultConfig(servers(n)), term, logTerms...)
}

// TestPreVote checks when a pre-vote is granted (dissertation §9.6). The voter is in term 3, and
// its log entries have the terms 1, 1 and 3.
func TestPreVote(t *testing.T) {
	tests := []struct {
		name    string
		before  func(f *fixture)
		request PreVote
		granted bool
	}{
		{"granted", nil, PreVote{4, 3, 3}, true},
		{"term has already started", nil, PreVote{3, 3, 3}, false},
		{"shorter log", nil, PreVote{4, 2, 3}, false},
		{"log ends in an earlier term", nil, PreVote{4, 9, 2}, false},
		{"voted in the current term", func(f *fixture) { f.ask(3, RequestVote{3, 3, 3, false}) }, PreVote{4, 3, 3}, true},
		{"heard from a leader recently", func(f *fixture) { f.ask(3, AppendEntries{Term: 3}) }, PreVote{4, 3, 3}, false},
		{"heard from a leader long ago", func(f *fixture) {
			f.ask(3, AppendEntries{Term: 3})
			f.env.now += f.config.ElectionTimeoutMin
		}, PreVote{4, 3, 3}, true},
		{"just restarted", func(f *fixture) {
			f.crash()
			f.sync()
			f.env.now -= time.Minute
		}, PreVote{4, 3, 3}, false},
		{"clock went back", func(f *fixture) {
			f.ask(3, AppendEntries{Term: 3})
			f.env.now -= time.Hour
		}, PreVote{4, 3, 3}, false},
		{"clock went back long ago", func(f *fixture) {
			f.ask(3, AppendEntries{Term: 3})
			f.env.now -= time.Hour
			f.ask(2, PreVote{4, 3, 3})
			f.env.now += f.config.ElectionTimeoutMin
		}, PreVote{4, 3, 3}, true},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			f := bootDefault(t, 1, 5, 3, 1, 1, 3)
			if test.before != nil {
				test.before(f)
			}
			started := f.env.disk.Started()
			require.Equal(t, PreVoteReply{test.request.Term, test.granted, 3}, f.ask(2, test.request))
			require.Equal(t, Term(3), f.Term(), "a pre-vote must not change the term")
			require.Equal(t, started, f.env.disk.Started(), "a pre-vote must not write to disk")
		})
	}
}

func TestLeaderDeniesPreVotes(t *testing.T) {
	f := newLeader(t)
	require.Equal(t, PreVoteReply{2, false, 1}, f.ask(2, PreVote{2, 9, 9}))
}

// A server becomes a candidate only after a majority has granted it a pre-vote.
func TestPreCandidateRequiresMajority(t *testing.T) {
	f := bootDefault(t, 1, 5, 3, 1)
	f.expire(ElectionTimer)
	require.Equal(t, PreCandidate, f.Role())
	require.Equal(t, Term(3), f.Term())
	require.Len(t, f.take(), 4)
	f.receive(2, PreVoteReply{4, true, 3})
	f.receive(2, PreVoteReply{4, true, 3})
	f.receive(3, PreVoteReply{3, true, 3}) // reply to an earlier pre-vote request
	f.receive(9, PreVoteReply{4, true, 3})
	require.Equal(t, PreCandidate, f.Role())
	f.receive(4, PreVoteReply{4, true, 3})
	require.Equal(t, Candidate, f.Role())
	require.Equal(t, Term(4), f.Term())

	f = bootDefault(t, 1, 3, 3, 1)
	f.expire(ElectionTimer)
	f.receive(2, PreVoteReply{4, false, 9})
	require.Equal(t, Follower, f.Role(), "a higher term in a reply must end the pre-vote")
	require.Equal(t, Term(9), f.Term())
}

// A server that has recently heard from a leader ignores vote requests, unless they are part of
// a leadership transfer (dissertation §4.2.3).
func TestLeaderStickiness(t *testing.T) {
	f := bootDefault(t, 1, 3, 3, 1)
	f.ask(3, AppendEntries{Term: 3, PrevLogIndex: 1, PrevLogTerm: 1})
	ask := RequestVote{Term: 9, LastLogIndex: 1, LastLogTerm: 1}
	f.receive(2, ask)
	require.Equal(t, Term(3), f.Term())
	f.sync()
	require.Empty(t, f.take())
	ask.Transfer = true
	require.Equal(t, RequestVoteReply{9, true}, f.ask(2, ask))

	f = bootDefault(t, 1, 3, 3, 1)
	f.env.now += time.Second
	ask.Transfer = false
	require.Equal(t, RequestVoteReply{9, true}, f.ask(2, ask))
}

// A leader steps down if it does not hear from a majority between two quorum checks
// (dissertation §6.2).
func TestCheckQuorum(t *testing.T) {
	leader := func() *fixture {
		f := bootDefault(t, 1, 5, 0)
		f.expire(ElectionTimer)
		for _, voter := range []node.ID{2, 3} {
			f.receive(voter, PreVoteReply{Term: 1, Granted: true})
		}
		f.sync()
		for _, voter := range []node.ID{2, 3} {
			f.receive(voter, RequestVoteReply{Term: 1, Granted: true})
		}
		require.Equal(t, Leader, f.Role())
		f.expire(QuorumTimer) // the first quorum check passes, because the votes count as contact
		return f
	}
	f := leader()
	f.receive(2, AppendEntriesReply{Term: 1, Success: true, MatchIndex: 1})
	f.receive(3, AppendEntriesReply{Term: 1, PrevLogIndex: 7})
	f.expire(QuorumTimer)
	require.Equal(t, Leader, f.Role(), "a rejection must count as contact with the follower")
	f.receive(2, AppendEntriesReply{Term: 1, Success: true, MatchIndex: 1})
	f.expire(QuorumTimer)
	require.Equal(t, Follower, f.Role())
	require.Equal(t, Term(1), f.Term())
	require.Contains(t, f.env.notes, any(MarkLeaderWithoutQuorum))
	require.Contains(t, f.env.timers, ElectionTimer)

	f = leader()
	f.receive(2, RequestVote{Term: 9, LastLogIndex: 9, LastLogTerm: 9})
	require.Equal(t, Leader, f.Role(), "a leader must ignore vote requests")
	f.receive(2, AppendEntriesReply{Term: 9})
	require.Equal(t, Follower, f.Role(), "a leader must step down if a follower has reached a higher term")
}

// TestCandidateTimeouts checks how long an unsuccessful candidate waits before its next election,
// with the options from Howard et al., "Raft Refloated".
func TestCandidateTimeouts(t *testing.T) {
	testflags.OnlySlow(t)
	const ms = time.Millisecond
	tests := []struct {
		name              string
		shortest, longest time.Duration
		backoff           bool
		want              [4][2]time.Duration // timeout range for each of the first four elections
	}{
		{"as in the paper", 0, 0, false, [4][2]time.Duration{{150 * ms, 300 * ms}, {150 * ms, 300 * ms}, {150 * ms, 300 * ms}, {150 * ms, 300 * ms}}},
		{"fixed", 23 * ms, 46 * ms, false, [4][2]time.Duration{{23 * ms, 46 * ms}, {23 * ms, 46 * ms}, {23 * ms, 46 * ms}, {23 * ms, 46 * ms}}},
		{"exponential", 0, 0, true, [4][2]time.Duration{{150 * ms, 300 * ms}, {300 * ms, 600 * ms}, {600 * ms, 1200 * ms}, {1200 * ms, 2400 * ms}}},
		{"both", 23 * ms, 46 * ms, true, [4][2]time.Duration{{23 * ms, 46 * ms}, {46 * ms, 92 * ms}, {92 * ms, 184 * ms}, {184 * ms, 368 * ms}}},
	}
	for _, test := range tests {
		for seed := range uint64(50) {
			config := paperConfig(3)
			config.CandidateTimeoutMin, config.CandidateTimeoutMax, config.CandidateBackoff = test.shortest, test.longest, test.backoff
			f := bootConfig(t, 1, config)
			f.env.random = rand.New(rand.NewPCG(seed, 0))
			for _, want := range test.want {
				f.expire(ElectionTimer)
				require.GreaterOrEqual(t, f.env.timers[ElectionTimer], want[0], "%s, seed %d", test.name, seed)
				require.LessOrEqual(t, f.env.timers[ElectionTimer], want[1], "%s, seed %d", test.name, seed)
			}
			for range 100 {
				f.expire(ElectionTimer)
			}
			require.LessOrEqual(t, f.env.timers[ElectionTimer], 300*ms<<maxDoublings)
			f.sync()
			f.take()
			f.ask(2, AppendEntries{Term: f.Term()})
			f.expire(ElectionTimer)
			require.LessOrEqual(t, f.env.timers[ElectionTimer], test.want[0][1], "hearing from a leader must reset the backoff")
		}
	}
}

// A voter increases its election timeout with each new election, as the candidates do, until it
// hears from a leader. All servers therefore have similar timeouts, and a server that can win
// never waits longer than the servers that cannot.
func TestVotersBackOff(t *testing.T) {
	config := paperConfig(3)
	config.CandidateBackoff = true
	f := bootConfig(t, 1, config)
	for _, factor := range []time.Duration{1, 2, 4, 8, 8} {
		f.ask(2, RequestVote{Term: f.Term() + 1})
		require.GreaterOrEqual(t, f.env.timers[ElectionTimer], factor*config.ElectionTimeoutMin)
		require.LessOrEqual(t, f.env.timers[ElectionTimer], factor*config.ElectionTimeoutMax)
	}
	f.ask(2, AppendEntries{Term: f.Term()})
	require.LessOrEqual(t, f.env.timers[ElectionTimer], config.ElectionTimeoutMax)
}

// A retransmitted vote request must not reset the voter's election timer. Otherwise, a candidate
// that can send but not receive would prevent the voters from starting their own elections.
func TestDuplicateVoteRequestDoesNotResetTimer(t *testing.T) {
	f := boot(t, 1, 3)
	f.ask(2, RequestVote{Term: 1})
	delete(f.env.timers, ElectionTimer)
	require.Equal(t, RequestVoteReply{Term: 1, Granted: true}, f.ask(2, RequestVote{Term: 1}))
	require.NotContains(t, f.env.timers, ElectionTimer)
}

// A candidate retransmits its vote requests, because they may have been lost and it may be the
// only server that can win. Swarm testing found a run in which the server with the longest log
// lost one request in each of two elections, and waited for 3 and 4.5 seconds.
func TestCandidateRetransmitsVoteRequests(t *testing.T) {
	for _, preVote := range []bool{false, true} {
		config := paperConfig(3)
		f := bootConfig(t, 1, config)
		f.expire(ElectionTimer)
		f.sync()
		question := node.Message(RequestVote{Term: f.Term()})
		if preVote {
			f.Server.config.PreVote = true
			f.expire(ElectionTimer)
			question = PreVote{Term: f.Term() + 1}
		}
		require.Equal(t, config.HeartbeatInterval, f.env.timers[SolicitTimer])
		f.take()
		f.expire(SolicitTimer)
		require.Equal(t, []envelope{{2, question}, {3, question}}, f.take())
		if preVote {
			continue
		}
		f.receive(2, RequestVoteReply{Term: f.Term(), Granted: true})
		require.Equal(t, Leader, f.Role())
		require.NotContains(t, f.env.timers, SolicitTimer)
	}
}

// When its connection to the leader closes, a follower shortens its election timeout and starts
// granting pre-votes, unless lease reads are enabled.
func TestLeaderDisconnectShortensElectionTimeout(t *testing.T) {
	for name, test := range map[string]struct {
		peer  node.ID
		reads ReadMode
		early bool
	}{
		"from the leader":       {3, ReadIndex, true},
		"from another follower": {2, ReadIndex, false},
		"leases":                {3, ReadLease, false},
	} {
		t.Run(name, func(t *testing.T) {
			f := bootDefault(t, 1, 5, 3, 1, 1, 3)
			f.Server.config.Reads = test.reads
			f.ask(3, AppendEntries{Term: 3})
			f.Disconnected(test.peer)
			require.Equal(t, test.early, f.env.timers[ElectionTimer] <= f.config.HeartbeatInterval)
			require.Equal(t, PreVoteReply{4, test.early, 3}, f.ask(2, PreVote{4, 3, 3}))
		})
	}
}

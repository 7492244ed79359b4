package raft

import (
	"testing"

	"github.com/stretchr/testify/require"

	"quorumlab/node"
)

func TestCommitRequiresMajority(t *testing.T) { // §5.3
	for _, test := range []struct{ servers, acknowledgements int }{{1, 0}, {2, 1}, {3, 1}, {4, 2}, {5, 2}, {7, 3}} {
		f := boot(t, 1, test.servers)
		f.elect()
		for peer := 2; peer < 2+test.acknowledgements; peer++ {
			require.Zero(t, f.CommitIndex(), "a minority of %d servers must not commit an entry", test.servers)
			f.receive(node.ID(peer), AppendEntriesReply{Term: 1, Success: true, MatchIndex: 1})
		}
		require.Equal(t, Index(1), f.CommitIndex())
	}
}

// The leader counts its own replica only once the entry is durable.
func TestLeaderCountsOwnReplicaOnlyWhenDurable(t *testing.T) {
	f := newLeader(t)
	f.request(1, 1)
	f.receive(2, AppendEntriesReply{Term: 1, Success: true, MatchIndex: 2})
	require.Equal(t, Index(1), f.CommitIndex())
	f.sync()
	require.Equal(t, Index(2), f.CommitIndex())

	// The two followers form a majority without the leader.
	f.request(1, 2)
	f.receive(2, AppendEntriesReply{Term: 1, Success: true, MatchIndex: 3})
	f.receive(3, AppendEntriesReply{Term: 1, Success: true, MatchIndex: 3})
	require.Equal(t, Index(3), f.CommitIndex())
}

// If entries are overwritten while a sync is in flight, that sync does not make their
// replacements durable.
func TestTruncationDuringSync(t *testing.T) {
	f := bootWith(t, 1, 3, 1)
	f.receive(2, AppendEntries{Term: 1, Entries: testEntries(1, 1, 1, 1)})
	require.Equal(t, 1, f.env.disk.Syncs())
	f.receive(3, AppendEntries{Term: 2, PrevLogIndex: 1, PrevLogTerm: 1, Entries: testEntries(2, 2, 2)})
	endSync := func() { f.Synced(f.env.disk.EndSync(nil), nil) }
	endSync()
	require.Equal(t, Index(1), f.journal.durable)
	endSync()
	require.Equal(t, Index(3), f.journal.durable)
}

// figure8 returns the five servers of Figure 8 just before step (c). At index 2, S1 and S2
// have an entry from term 2, and S5 has an entry from term 3. The servers share one Invariants.
func figure8(t *testing.T) map[node.ID]*fixture {
	logs := map[node.ID][]Term{1: {1, 2}, 2: {1, 2}, 3: {1}, 4: {1}, 5: {1, 3}}
	all := make(map[node.ID]*fixture)
	checker := NewInvariants()
	for id := node.ID(1); id <= 5; id++ {
		all[id] = bootWith(t, id, 5, 3, logs[id]...)
		all[id].checker = checker
		all[id].checkInvariants()
	}
	return all
}

// runElection starts an election on the candidate, and delivers its vote requests to the
// voters and their replies back. It returns the number of voters that granted their vote.
func runElection(all map[node.ID]*fixture, candidate node.ID, voters ...node.ID) (granted int) {
	c := all[candidate]
	c.expire(ElectionTimer)
	c.sync()
	request := c.take()[0].message
	for _, voter := range voters {
		reply := all[voter].ask(candidate, request).(RequestVoteReply)
		if reply.Granted {
			granted++
		}
		c.receive(voter, reply)
	}
	c.sync()
	c.take()
	return granted
}

// replicateTo delivers the leader's entries up to index last to a follower, and delivers the
// reply to the leader.
func replicateTo(all map[node.ID]*fixture, leader, follower node.ID, last Index) {
	l := all[leader]
	reply := all[follower].ask(leader, AppendEntries{
		Term: l.currentTerm, PrevLogIndex: 1, PrevLogTerm: 1, Entries: l.log.entries.slice(1, int(last)), LeaderCommit: l.commitIndex,
	})
	l.receive(follower, reply)
	l.take()
}

// An entry from an earlier term is not committed just because a majority stores it, and can
// still be overwritten (§5.4.2, Figure 8 (c) and (d)).
func TestFigure8OldEntryIsNotCommitted(t *testing.T) {
	all := figure8(t)
	require.Equal(t, 2, runElection(all, 1, 2, 3)) // (c): S1 is leader of term 4
	require.Equal(t, Leader, all[1].Role())
	replicateTo(all, 1, 2, 2)
	replicateTo(all, 1, 3, 2)
	require.Equal(t, Index(2), Index(all[1].reached(uint64(all[1].journal.durable), func(p *peer) uint64 { return uint64(p.matchIndex) })), "S1, S2 and S3 must store the entry from term 2")
	require.Zero(t, all[1].CommitIndex(), "an entry from an earlier term must not be committed by counting replicas")

	runElection(all, 5, 2, 3) // S5 loses term 4, in which S2 and S3 have already voted for S1
	require.Equal(t, 3, runElection(all, 5, 2, 3, 4), "(d): S5 must win because its last entry has a later term")
	require.Equal(t, Leader, all[5].Role())
	replicateTo(all, 5, 2, 3)
	replicateTo(all, 5, 3, 3)
	require.Equal(t, []Term{1, 3, 5}, all[2].logTerms(), "the entry from term 2 must be overwritten")
	require.Equal(t, Index(3), all[5].CommitIndex())
	require.NoError(t, all[5].checker.CheckAll())
}

// Once a majority stores an entry from the leader's own term, the earlier entry is committed
// too, and S5 can no longer win an election (§5.4.2, Figure 8 (e)).
func TestFigure8CurrentTermEntryCommitsOldEntry(t *testing.T) {
	all := figure8(t)
	runElection(all, 1, 2, 3)
	replicateTo(all, 1, 2, 3)
	require.Zero(t, all[1].CommitIndex())
	replicateTo(all, 1, 3, 3)
	require.Equal(t, Index(3), all[1].CommitIndex())

	runElection(all, 5, 4)
	require.Equal(t, 1, runElection(all, 5, 2, 3, 4), "only S4, whose log is behind, may vote for S5")
	require.Equal(t, Candidate, all[5].Role())
	require.NoError(t, all[5].checker.CheckAll())
}

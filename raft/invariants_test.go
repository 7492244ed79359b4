package raft

import (
	"errors"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"quorumlab/internal/consensus/blob"
	"quorumlab/node"
	"quorumlab/rsm"
)

// If an entry is committed while a server is down, a stale leader may later overwrite that
// server's copy. The overwrite violates the invariants only if the server has already reached the
// term in which the entry was committed.
func TestStaleLeaderMayOverwriteEntryOnlyInOlderTerm(t *testing.T) {
	for _, term := range []Term{2, 3} { // the term of the server that was down
		s := newManualCluster(t)
		s.set(2, Leader, 2, 1, 2)
		sleeper := s.set(3, Follower, 2, 1, 1)
		for _, id := range []node.ID{1, 2} { // both vote for server 1
			r := s.reboot(id)
			r.log, r.currentTerm, r.votedFor = logOf(1, 1, 3), 3, 1
			require.NoError(t, s.check(id))
		}
		s.servers[1].role = Leader
		require.NoError(t, s.check(1))
		s.commit(1, 3)
		sleeper.currentTerm = term
		sleeper.log = logOf(1)
		sleeper.journal.cut(1)
		if err := s.check(3); term == 2 {
			require.NoError(t, err)
		} else {
			require.ErrorContains(t, err, stateMachineSafety)
		}
	}
}

func TestInvariantsReportViolatedProperty(t *testing.T) {
	tests := []struct {
		name      string
		invariant string
		damage    func(s *manualCluster) (seenAt node.ID)
	}{
		{"two leaders in one term", electionSafety, func(s *manualCluster) node.ID {
			s.servers[3].role = Leader
			return 3
		}},
		{"a server is elected again in the same term after losing its state", electionSafety, func(s *manualCluster) node.ID {
			r := s.reboot(1)
			r.role, r.currentTerm, r.votedFor, r.log = Leader, 2, 1, logOf(1, 2)
			return 1
		}},
		{"a leader that is still a member names a successor", configurationChange, func(s *manualCluster) node.ID {
			s.servers[1].votes = member{voters: true}
			s.servers[1].succession = offer{s.servers[1].currentTerm, 2}
			return 1
		}},
		{"two votes in a term", electionSafety, func(s *manualCluster) node.ID {
			s.servers[3].votedFor = 1
			require.NoError(s.t, s.check(3))
			s.servers[3].votedFor = 2
			return 3
		}},
		{"leader removes entries", leaderAppendOnly, func(s *manualCluster) node.ID {
			s.set(1, Leader, 2, 1, 2, 2)
			s.servers[1].log.truncate(3)
			return 1
		}},
		{"leader replaces an entry", leaderAppendOnly, func(s *manualCluster) node.ID {
			s.servers[1].log = logWith(0, 0, testEntry(1, 1), Entry{Term: 2})
			return 1
		}},
		{"same index and term, different content", logMatching, func(s *manualCluster) node.ID {
			s.servers[3].log.append(Entry{Term: 2})
			return 3
		}},
		{"same entry, different predecessors", logMatching, func(s *manualCluster) node.ID {
			r := s.reboot(3)
			r.currentTerm, r.log = 2, logOf(2, 2)
			return 3
		}},
		{"leader without a committed entry", leaderCompleteness, func(s *manualCluster) node.ID {
			s.vote(3, 3)
			s.servers[3].role = Leader
			s.servers[3].log = logOf(1, 3)
			return 3
		}},
		{"an entry is committed although a later leader is missing it", leaderCompleteness, func(s *manualCluster) node.ID {
			s.set(1, Leader, 2, 1, 2, 2)
			s.set(2, Follower, 2, 1, 2, 2)
			s.set(3, Follower, 3, 1, 2)
			s.servers[3].votedFor = 3
			require.NoError(s.t, s.check(3))
			s.servers[2].currentTerm, s.servers[2].votedFor = 3, 3
			require.NoError(s.t, s.check(2))
			s.servers[3].role = Leader
			require.NoError(s.t, s.check(3))
			s.servers[1].commit(3)
			return 1
		}},
		{"different entries committed at one index", stateMachineSafety, func(s *manualCluster) node.ID {
			s.set(3, Follower, 2, 1, 1)
			s.servers[3].commit(2)
			return 3
		}},
		{"committed entry removed", stateMachineSafety, func(s *manualCluster) node.ID {
			s.servers[2].log.truncate(2)
			return 2
		}},
		{"commit index beyond the log", stateMachineSafety, func(s *manualCluster) node.ID {
			s.servers[3].commitIndex = 2
			return 3
		}},
		{"applied beyond the commit index", stateMachineSafety, func(s *manualCluster) node.ID {
			s.servers[2].lastApplied = 1
			return 2
		}},
		{"different commands applied", stateMachineSafety, func(s *manualCluster) node.ID {
			s.servers[2].appliedHash = 1
			s.servers[2].commit(2)
			return 2
		}},
		{"applied index goes down", stateMachineSafety, func(s *manualCluster) node.ID {
			s.commit(2, 2)
			s.servers[2].lastApplied, s.servers[2].appliedHash = 0, 0
			return 2
		}},
		{"term goes down", termsNeverGoDown, func(s *manualCluster) node.ID {
			s.servers[3].currentTerm = 1
			return 3
		}},
		{"vote for itself forgotten", electionSafety, func(s *manualCluster) node.ID {
			s.reboot(1).currentTerm = 1
			return 1
		}},
		{"vote that elected a leader forgotten", electionSafety, func(s *manualCluster) node.ID {
			s.vote(1, 3)
			s.servers[1].role = Leader
			s.servers[1].peers[0].granted = true
			require.NoError(s.t, s.check(1))
			r := s.reboot(2)
			r.currentTerm, r.log = 3, logOf(1, 2)
			return 2
		}},
		{"entry terms decrease along the log", termsNeverGoDown, func(s *manualCluster) node.ID {
			s.servers[2].log.append(testEntry(3, 1))
			return 2
		}},
		{"entry from a future term", termsNeverGoDown, func(s *manualCluster) node.ID {
			s.servers[2].log.append(testEntry(3, 3))
			return 2
		}},
		{"commit index goes down", commitNeverDown, func(s *manualCluster) node.ID {
			s.servers[1].commitIndex = 1
			return 1
		}},
		{"match index goes down", matchNeverDown, func(s *manualCluster) node.ID {
			s.servers[1].peers[0].matchIndex = 2
			require.NoError(s.t, s.check(1))
			s.servers[1].peers[0].matchIndex = 1
			return 1
		}},
		{"leader that may have lost acknowledged entries", leaderCompleteness, func(s *manualCluster) node.ID {
			s.servers[3].role, s.servers[3].currentTerm, s.servers[3].log = Leader, 3, logOf(1, 2)
			s.servers[3].loss = loss{index: 2, term: 2}
			return 3
		}},
		{"two leaders, each with a majority", oneLeaderCommits, func(s *manualCluster) node.ID {
			// Server 3 has a different configuration, in which it is the only member.
			r := s.reboot(3)
			r.configurations = []configured{{0, 0, &Configuration{Voters: []node.ID{3}}}}
			r.currentTerm, r.votedFor, r.log = 3, 3, logOf(1, 2)
			require.NoError(s.t, s.check(3))
			r.role = Leader
			return 3
		}},
		{"elected by a minority", electionSafety, func(s *manualCluster) node.ID {
			r := s.set(3, Follower, 3, 1, 2)
			r.votedFor = 3
			require.NoError(s.t, s.check(3))
			r.role = Leader
			return 3
		}},
		{"elected by votes for another candidate", electionSafety, func(s *manualCluster) node.ID {
			s.vote(2, 3)
			r := s.reboot(3)
			r.currentTerm, r.votedFor, r.log = 3, 3, logOf(1, 2)
			require.NoError(s.t, s.check(3))
			r.role = Leader
			return 3
		}},
		{"entry from an earlier term committed by counting replicas", stateMachineSafety, func(s *manualCluster) node.ID {
			s.set(2, Follower, 2, 1, 2, 2)
			s.set(1, Leader, 2, 1, 2, 2)
			s.set(1, Leader, 3, 1, 2, 2)
			s.servers[1].commit(3)
			return 1
		}},
		{"committed by a follower first", stateMachineSafety, func(s *manualCluster) node.ID {
			s.set(1, Leader, 2, 1, 2, 2)
			s.set(2, Follower, 2, 1, 2, 2)
			s.servers[2].commit(3)
			return 2
		}},
		{"committed before it is durable", committedMajority, func(s *manualCluster) node.ID {
			s.set(2, Follower, 2, 1, 2, 2)
			s.slow = true
			s.servers[1].appendToLog(3, []Entry{testEntry(3, 2)})
			s.servers[1].commit(3)
			return 1
		}},
		{"durable before the sync completes", durableIsTrue, func(s *manualCluster) node.ID {
			s.slow = true
			s.servers[1].appendToLog(3, []Entry{testEntry(3, 2)})
			s.servers[1].journal.durable = 3
			return 1
		}},
		{"entry that the leader does not hold", followersFollow, func(s *manualCluster) node.ID {
			s.servers[3].log.append(testEntry(2, 2), testEntry(3, 2))
			return 3
		}},
		{"entry in a term without a leader", followersFollow, func(s *manualCluster) node.ID {
			s.vote(2, 3)
			s.servers[3].log.append(testEntry(2, 2))
			return 3
		}},
		{"leader appends an entry from an earlier term", followersFollow, func(s *manualCluster) node.ID {
			s.set(2, Leader, 3, 1, 2)
			s.servers[2].log.append(testEntry(3, 2))
			return 2
		}},
		{"follower removes an entry that the leader stores", followersFollow, func(s *manualCluster) node.ID {
			s.set(1, Leader, 2, 1, 2, 2)
			s.set(3, Follower, 2, 1, 2, 2)
			s.servers[3].log.truncate(3)
			return 3
		}},
		{"match index beyond the peer's log", matchIsTrue, func(s *manualCluster) node.ID {
			s.servers[1].peers[1].matchIndex = 2
			return 1
		}},
		{"match index beyond the peer's durable entries", matchIsTrue, func(s *manualCluster) node.ID {
			s.slow = true
			s.servers[3].appendToLog(2, []Entry{testEntry(2, 2)})
			require.NoError(s.t, s.check(3))
			s.servers[1].peers[1].matchIndex = 2
			return 1
		}},
		{"match index where the logs differ", matchIsTrue, func(s *manualCluster) node.ID {
			s.set(3, Follower, 2, 1, 1)
			s.servers[1].peers[1].matchIndex = 2
			return 1
		}},
		{"configuration that is not in the log", configurationInLog, func(s *manualCluster) node.ID {
			s.servers[3].configurations = append(s.servers[3].configurations, configured{7, 0, &Configuration{Voters: servers(3)}})
			return 3
		}},
		{"configuration kept after truncation", configurationInLog, func(s *manualCluster) node.ID {
			four := &Configuration{Voters: servers(4)}
			s.reconfigure(four)
			require.NoError(s.t, s.check(1))
			r := s.servers[3]
			r.appendToLog(2, []Entry{testEntry(2, 2), {Term: 2, Configuration: four}})
			require.NoError(s.t, s.check(3))
			s.set(2, Leader, 3, 1, 2, 3)
			r.log.truncate(3)
			r.log.append(testEntry(3, 3))
			return 3
		}},
		{"configuration in the log ignored", configurationInLog, func(s *manualCluster) node.ID {
			four := &Configuration{Voters: servers(4)}
			s.reconfigure(four)
			require.NoError(s.t, s.check(1))
			s.servers[3].log.append(testEntry(2, 2), Entry{Term: 2, Configuration: four})
			return 3
		}},
		{"two servers changed at once", configurationChange, func(s *manualCluster) node.ID {
			s.reconfigure(&Configuration{Voters: servers(3)}, &Configuration{Voters: servers(5)})
			return 1
		}},
		{"joint configuration followed by the wrong configuration", configurationChange, func(s *manualCluster) node.ID {
			s.reconfigure(&Configuration{Voters: servers(5), Old: servers(3)}, &Configuration{Voters: servers(4)})
			return 1
		}},
		{"configuration appended before the previous one is committed", configurationChange, func(s *manualCluster) node.ID {
			s.reconfigure(&Configuration{Voters: servers(4)}, &Configuration{Voters: servers(3)})
			return 1
		}},
		{"configuration appended before an entry from the current term is committed", stateMachineSafety, func(s *manualCluster) node.ID {
			s.set(1, Leader, 3, 1, 2)
			s.reconfigure(&Configuration{Voters: servers(4)})
			return 1
		}},
		{"compacted log has the wrong base term", logMatching, func(s *manualCluster) node.ID {
			s.servers[1].log.compact(2)
			s.servers[1].log.baseTerm = 1
			return 1
		}},
		{"snapshot without the configuration", snapshotSafety, func(s *manualCluster) node.ID {
			s.reconfigure(&Configuration{Voters: servers(2)})
			require.NoError(s.t, s.check(1))
			r := s.servers[2]
			r.log.append(*s.servers[1].log.at(3))
			r.adoptConfigurations(3, r.log.all()[2:])
			r.journal.durable = 3
			require.NoError(s.t, s.check(2))
			s.servers[1].journal.durable = 3
			s.commit(1, 3)
			s.snapshot(1, snapshot{index: 3, term: 2, hash: s.servers[1].appliedHash})
			return 1
		}},
		{"log compacted beyond the commit index", snapshotSafety, func(s *manualCluster) node.ID {
			s.servers[3].log.reset(3, 2)
			return 3
		}},
		{"snapshot of different commands", snapshotSafety, func(s *manualCluster) node.ID {
			s.snapshot(1, snapshot{index: 2, term: 2, hash: 1})
			return 1
		}},
		{"snapshot with the wrong term", logMatching, func(s *manualCluster) node.ID {
			s.snapshot(1, snapshot{index: 2, term: 1, hash: s.servers[1].appliedHash})
			return 1
		}},
		{"snapshots at one index with different states", snapshotSafety, func(s *manualCluster) node.ID {
			s.snapshot(1, snapshot{index: 2, term: 2, hash: s.servers[1].appliedHash, state: blob.Of([]byte("one"))})
			require.NoError(s.t, s.check(1))
			s.commit(2, 2)
			s.snapshot(2, snapshot{index: 2, term: 2, hash: s.servers[1].appliedHash, state: blob.Of([]byte("two"))})
			return 2
		}},
		{"a snapshot that no server had saved", snapshotDurable, func(s *manualCluster) node.ID {
			s.servers[1].snapshot = snapshot{index: 2, term: 2, hash: s.servers[1].appliedHash}
			return 1
		}},
		{"a snapshot is used before it is durable", snapshotDurable, func(s *manualCluster) node.ID {
			s.slow = true
			s.servers[1].journal.saveVote(2, 1) // leaves an unsynced write in the same event as the snapshot
			s.snapshot(1, snapshot{index: 2, term: 2, hash: s.servers[1].appliedHash})
			return 1
		}},
		{"a snapshot is used when only its data files are written", snapshotDurable, func(s *manualCluster) node.ID {
			s.snapshot(1, snapshot{index: 2, term: 2, hash: s.servers[1].appliedHash})
			s.servers[1].saving = &saving{snapshot: s.servers[1].snapshot, parts: true}
			s.servers[1].snapshot = snapshot{}
			require.NoError(s.t, s.check(1))
			s.servers[1].snapshot, s.servers[1].saving = s.servers[1].saving.snapshot, nil
			return 1
		}},
		{"a snapshot is completed before its data files are durable", snapshotDurable, func(s *manualCluster) node.ID {
			s.slow = true
			s.servers[1].journal.saveVote(2, 1)
			s.servers[1].saving = &saving{snapshot: snapshot{index: 2}, parts: true}
			require.NoError(s.t, s.check(1))
			s.servers[1].saving.parts = false
			return 1
		}},
		{"a snapshot is completed as soon as its data files are written", snapshotDurable, func(s *manualCluster) node.ID {
			s.servers[1].saving = &saving{snapshot: snapshot{index: 2, encoded: blob.Of([]byte("a"), []byte("b"))}}
			return 1
		}},
		{"different entry after a snapshot", logMatching, func(s *manualCluster) node.ID {
			s.servers[3].log = logWith(1, 1, Entry{Term: 2})
			return 3
		}},
		{"committed by a minority", committedMajority, func(s *manualCluster) node.ID {
			s.set(1, Leader, 2, 1, 2, 2)
			s.servers[1].commit(3)
			return 1
		}},
		{"a vote despite recent contact with the leader", sticks, func(s *manualCluster) node.ID {
			s.servers[2].currentTerm, s.servers[2].votedFor = 3, 2
			require.NoError(s.t, s.check(2))
			s.servers[3].config.CheckQuorum = true
			s.servers[3].heardAt = s.servers[3].env.Now()
			require.NoError(s.t, s.check(3))
			s.servers[3].currentTerm, s.servers[3].votedFor = 3, 2
			return 3
		}},
		{"a vote for a candidate whose own vote is not durable", electionSafety, func(s *manualCluster) node.ID {
			s.servers[3].currentTerm, s.servers[3].votedFor = 3, 2
			return 3
		}},
		{"a vote by a server under repair", leaderCompleteness, func(s *manualCluster) node.ID {
			s.servers[2].currentTerm, s.servers[2].votedFor = 3, 2
			require.NoError(s.t, s.check(2))
			r := s.reboot(3)
			r.currentTerm, r.loss = 2, loss{index: 1, term: 2}
			require.NoError(s.t, s.check(3))
			r.currentTerm, r.votedFor = 3, 2
			return 3
		}},
		{"repair ends before the lost entries are restored", repairedTruly, func(s *manualCluster) node.ID {
			r := s.reboot(2)
			r.currentTerm, r.log, r.loss = 2, logOf(1), loss{index: 2, term: 2}
			require.NoError(s.t, s.check(2))
			r.loss = loss{}
			return 2
		}},
		{"repair ends while entries that the server is unaware of are missing", repairedTruly, func(s *manualCluster) node.ID {
			r := s.reboot(2)
			r.currentTerm, r.log, r.loss = 2, logOf(1), loss{index: 1, term: 2}
			require.NoError(s.t, s.check(2))
			r.commit(1)
			r.loss = loss{}
			return 2
		}},
		{"a repair whose bound omits an entry from the leader's term", repairedTruly, func(s *manualCluster) node.ID {
			r := s.reboot(2)
			r.currentTerm, r.log, r.loss = 2, logOf(1), loss{index: 1, term: 2}
			require.NoError(s.t, s.check(2))
			r.inquiry = inquiry{answered: true, bound: 1}
			return 2
		}},
		{"elected before its own vote is durable", electionSafety, func(s *manualCluster) node.ID {
			s.servers[3].currentTerm, s.servers[3].votedFor = 3, 3
			require.NoError(s.t, s.check(3))
			s.servers[2].currentTerm, s.servers[2].votedFor = 3, 3
			require.NoError(s.t, s.check(2))
			s.servers[3].currentTerm, s.servers[3].votedFor = 4, 3
			require.NoError(s.t, s.check(3))
			s.slow = true
			r := s.servers[2]
			r.role = Candidate
			r.saveTermAndVote(4, 2)
			require.NoError(s.t, s.check(2))
			r.role = Leader
			return 2
		}},
		{"a reply from a term that the peer never reached", matchIsTrue, func(s *manualCluster) node.ID {
			s.servers[2].currentTerm, s.servers[2].votedFor = 3, 2
			require.NoError(s.t, s.check(2))
			s.servers[1].role, s.servers[1].currentTerm, s.servers[1].votedFor = Follower, 3, 2
			require.NoError(s.t, s.check(1))
			s.servers[2].role = Leader
			require.NoError(s.t, s.check(2))
			s.servers[2].peers[1].matchIndex = 1
			return 2
		}},
		{"a term without a candidate", termsBegin, func(s *manualCluster) node.ID {
			s.servers[3].currentTerm = 3
			return 3
		}},
		{"an election starts without pre-votes", preVotes, func(s *manualCluster) node.ID {
			s.loseLeaderContact(2)
			s.servers[3].config.PreVote = true
			s.makeCandidate(3, 3)
			return 3
		}},
		{"an election starts while all other servers hear from the leader", preVotes, func(s *manualCluster) node.ID {
			s.loseLeaderContact(2) // server 2 would grant a pre-vote now, but none has been requested yet
			s.preVote(3)
			require.NoError(s.t, s.check(1))
			s.servers[2].heardAt = s.servers[2].env.Now()
			require.NoError(s.t, s.check(2))
			s.makeCandidate(3, 3)
			return 3
		}},
		{"an election starts with pre-votes from half of a joint configuration", preVotes, func(s *manualCluster) node.ID {
			s.reconfigure(&Configuration{Voters: servers(5), Old: servers(3)})
			r := s.servers[3]
			r.log = logOf(1, 2)
			r.appendToLog(3, []Entry{*s.servers[1].log.at(3)})
			require.NoError(s.t, s.check(1))
			s.preVote(3)
			s.loseLeaderContact(2)
			s.makeCandidate(3, 3)
			return 3
		}},
		{"a new member that has never responded", newMembersRespond, func(s *manualCluster) node.ID {
			s.servers[1].config.LearningRounds = 1
			s.reconfigure(&Configuration{Voters: servers(4)})
			return 1
		}},
		{"a read served before its round is acknowledged", readsOwnRound, func(s *manualCluster) node.ID {
			r := s.servers[1]
			r.config.Reads = ReadIndex
			r.round, r.reads.waiting = 1, []waitingRead{{round: 1, from: 9}}
			require.NoError(s.t, s.check(1))
			r.reads.waiting = nil
			return 1
		}},
		{"a read joins a round that has already started", readsOwnRound, func(s *manualCluster) node.ID {
			r := s.servers[1]
			r.config.Reads, r.round = ReadIndex, 1
			require.NoError(s.t, s.check(1))
			r.reads.waiting = []waitingRead{{round: 1}}
			return 1
		}},
		{"a round acknowledged by a server that never received it", readsOwnRound, func(s *manualCluster) node.ID {
			r := s.servers[1]
			r.config.Reads, r.round = ReadIndex, 1
			require.NoError(s.t, s.check(1))
			require.NoError(s.t, s.check(2))
			r.reads.acked, r.peers[0].round = 1, 1
			require.NoError(s.t, s.check(1), "the first round must count, because server 2 has since handled an event")
			r.round = 2
			require.NoError(s.t, s.check(1))
			r.reads.acked, r.peers[0].round = 2, 2
			return 1
		}},
		{"a round acknowledged by a minority", readsOwnRound, func(s *manualCluster) node.ID {
			r := s.servers[1]
			r.config.Reads, r.round = ReadIndex, 1
			require.NoError(s.t, s.check(1))
			r.reads.acked = 1
			return 1
		}},
		{"a round acknowledged by half of a joint configuration", readsOwnRound, func(s *manualCluster) node.ID {
			s.reconfigure(&Configuration{Voters: servers(5), Old: servers(3)})
			r := s.servers[1]
			r.config.Reads, r.round = ReadIndex, 1
			require.NoError(s.t, s.check(1))
			require.NoError(s.t, s.check(2))
			r.reads.acked, r.peers[0].round = 1, 1
			return 1
		}},
		{"a leader continues without hearing from a majority", quorumHeard, func(s *manualCluster) node.ID {
			s.reconfigure(&Configuration{Voters: servers(4)})
			r := s.servers[1]
			r.config.CheckQuorum, r.peers[1].active, r.peers[2].active = true, false, false
			require.NoError(s.t, s.check(1))
			r.peers[0].active = false
			return 1
		}},
		{"a pending membership change with no learners or log entry", configurationChange, func(s *manualCluster) node.ID {
			s.servers[1].change = &membership{request: rsm.ChangeMembership{ID: 1}}
			return 1
		}},
		{"a lease that lasts too long", leaseInTime, func(s *manualCluster) node.ID {
			s.lease()
			s.servers[1].env.(*fakeEnv).now = 140 * time.Millisecond
			return 1
		}},
		{"a lease without a round", leaseInTime, func(s *manualCluster) node.ID {
			r := s.servers[1]
			r.config.Reads, r.reads.leaseUntil = ReadLease, time.Second
			return 1
		}},
		{"a leader holds a lease after sending TimeoutNow", leaseInTime, func(s *manualCluster) node.ID {
			s.servers[1].transfer = transfer{to: 2, told: true}
			require.NoError(s.t, s.check(1))
			s.lease()
			return 1
		}},
		{"elected during a lease", leaseAlone, func(s *manualCluster) node.ID {
			s.lease()
			require.NoError(s.t, s.check(1))
			for _, id := range []node.ID{2, 3} {
				s.servers[id].currentTerm, s.servers[id].votedFor = 3, 2
				require.NoError(s.t, s.check(id))
			}
			s.servers[2].role = Leader
			return 2
		}},
		{"committed and then lost in a restart", committedMajority, func(s *manualCluster) node.ID {
			r := s.reboot(2)
			r.currentTerm, r.log = 2, logOf(1)
			return 2
		}},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			s := committed(t)
			err := s.check(test.damage(s))
			var v *node.Violation
			require.ErrorAs(t, err, &v)
			require.Equal(t, test.invariant, v.Invariant, v.Detail)
		})
	}
}

// A vote whose write failed must not be treated as durable. Otherwise, the invariants would
// require a later repair to restore state that was never on disk.
func TestFailedVoteIsNotDurable(t *testing.T) {
	f := bootWith(t, 1, 3, 1)
	checker := NewInvariants()
	require.NoError(t, checker.Check(1, f.Server))
	f.env.disk.Broken = errors.New("the disk is full")
	f.expire(ElectionTimer)
	require.Equal(t, Term(2), f.currentTerm)
	require.NoError(t, checker.Check(1, f.Server))
	require.Equal(t, Term(1), checker.servers[0].voteOnDisk().term)
}

func TestReportDistinguishesKeptVoteFromUnsyncedVote(t *testing.T) {
	for candidateTerm, want := range map[Term]string{2: "has votedFor=3 in term 5", 5: "is not yet durable"} {
		s := newManualCluster(t)
		s.servers[3].currentTerm = candidateTerm
		s.servers[2].currentTerm, s.servers[2].votedFor = 5, 3
		require.ErrorContains(t, s.check(2), want)
	}
}

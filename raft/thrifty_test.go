package raft

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"quorumlab/node"
	"quorumlab/rsm"
)

// thriftyLeader returns a leader that sends new entries immediately to just enough followers for a
// majority, and delays them for the remaining, "spare" follower. Server 3 is the spare follower,
// because server 2 acknowledged entry 2 first. Both followers have all entries.
func thriftyLeader(t *testing.T) *fixture {
	f := leaderWith(t, func(c *Config) { c.ThriftyDelay = time.Millisecond })
	require.Equal(t, map[node.ID]int{2: 1, 3: 1}, f.propose())
	f.sync()
	f.acknowledge(2)
	f.acknowledge(3)
	return f
}

// propose adds an entry, and returns how many entries each follower is sent.
func (f *fixture) propose() map[node.ID]int {
	f.take()
	f.request(rsm.ClientID(f.LastIndex()), 1)
	return f.entriesSent()
}

func (f *fixture) entriesSent() map[node.ID]int {
	sent := make(map[node.ID]int)
	for _, e := range f.take() {
		if m, ok := e.message.(AppendEntries); ok && len(m.Entries) > 0 {
			sent[e.to] += len(m.Entries)
		}
	}
	return sent
}

// acknowledge makes a follower acknowledge all the entries that it was sent.
func (f *fixture) acknowledge(id node.ID) {
	f.receive(id, AppendEntriesReply{Term: f.currentTerm, Success: true, MatchIndex: f.peer(id).nextIndex - 1})
}

func (f *fixture) waitThriftyDelay() {
	require.Contains(f.t, f.env.timers, ThriftyTimer, "without the timer, entries would be held back forever")
	f.expire(ThriftyTimer)
}

func TestSpareFollowerReceivesEntriesInBatches(t *testing.T) {
	f := thriftyLeader(t)
	var spare []int
	for range 3 * maxHeld {
		sent := f.propose()
		require.Equal(t, 1, sent[2])
		if sent[3] > 0 {
			spare = append(spare, sent[3])
		}
		f.sync()
		require.Equal(t, f.LastIndex()-1, f.CommitIndex(), "the leader alone must not commit an entry")
		f.env.timers[ThriftyTimer] = 0 // so that a restart of the timer is detectable
		f.acknowledge(2)
		require.Equal(t, f.LastIndex(), f.CommitIndex())
		require.Equal(t, time.Millisecond, f.env.timers[ThriftyTimer], "a commit must restart the timer")
		f.acknowledge(3)
		require.Empty(t, f.entriesSent(), "a reply from the spare follower must not release entries")
	}
	require.Equal(t, []int{maxHeld - 2, maxHeld, maxHeld}, spare)
	f.waitThriftyDelay()
	require.Equal(t, map[node.ID]int{3: 2}, f.entriesSent(), "an idle leader must send the remaining entries")
	require.NotContains(t, f.env.timers, ThriftyTimer)

	f.propose()
	require.Contains(t, f.env.timers, ThriftyTimer)
	f.env.timers[ThriftyTimer] = 0
	f.propose()
	require.Zero(t, f.env.timers[ThriftyTimer], "a request must not restart the timer")
	f.waitThriftyDelay()
	require.Equal(t, map[node.ID]int{3: 2}, f.entriesSent())
}

func TestInFlightLimitAppliesToSpareFollower(t *testing.T) {
	f := thriftyLeader(t)
	f.Server.config.MaxInFlightEntries = 1
	f.propose()
	f.propose()
	f.waitThriftyDelay()
	require.Equal(t, map[node.ID]int{3: 1}, f.entriesSent())
}

func TestSpareFollowerReplacesUnresponsiveFollower(t *testing.T) {
	f := thriftyLeader(t)
	require.Equal(t, map[node.ID]int{2: 1}, f.propose())
	f.sync()
	f.waitThriftyDelay()
	require.Equal(t, map[node.ID]int{3: 1}, f.entriesSent())
	f.acknowledge(3)
	require.Equal(t, f.LastIndex(), f.CommitIndex())
	require.Equal(t, map[node.ID]int{3: 1}, f.propose(), "the next entry must go to server 3 without delay")
}

func TestSpareFollowerCompensatesForSlowLeaderDisk(t *testing.T) {
	f := thriftyLeader(t)
	f.propose()
	f.acknowledge(2)
	f.waitThriftyDelay()
	f.acknowledge(3)
	require.Equal(t, f.LastIndex(), f.CommitIndex())
	require.Equal(t, map[node.ID]int{2: 1, 3: 1}, f.propose(), "the next entry must go to both followers without delay")
}

func TestThriftyTimerSendsEntriesOnlyWhileLeader(t *testing.T) {
	f := thriftyLeader(t)
	f.propose()
	f.receive(2, AppendEntriesReply{Term: f.currentTerm + 1})
	f.waitThriftyDelay()
	require.Empty(t, f.entriesSent(), "a former leader must not send entries")

	f.elect()
	for _, id := range []node.ID{2, 3} {
		f.receive(id, AppendEntriesReply{Term: f.currentTerm, Success: true, MatchIndex: f.LastIndex()})
	}
	require.Equal(t, map[node.ID]int{2: 1}, f.propose())
	f.waitThriftyDelay()
	require.Equal(t, map[node.ID]int{3: 1}, f.entriesSent())
}

func TestSpareFollowerReceivesEntriesBeforeCompaction(t *testing.T) {
	f := thriftyLeader(t)
	f.Server.config.SnapshotKeep = 0
	f.propose()
	f.sync()
	f.acknowledge(2)
	f.TakeSnapshot()
	f.expire(SnapshotTimer)
	f.sync()
	require.Equal(t, f.LastIndex()+1, f.FirstIndex())
	f.expire(HeartbeatTimer)
	require.Equal(t, map[node.ID]int{3: 1}, f.entriesSent())
	require.Zero(t, f.peer(3).sending.index, "the spare follower must not need a snapshot")
}

// A leadership transfer makes the leader send delayed entries immediately, because the leader
// accepts no requests during the transfer and abandons the transfer after an election timeout.
func TestTransferDoesNotWaitForThriftyTimer(t *testing.T) {
	f := thriftyLeader(t)
	f.propose()
	f.receive(clientAddress, rsm.TransferLeadership{To: 3})
	f.acknowledge(3)
	require.Contains(t, f.take(), envelope{3, TimeoutNow{Term: f.currentTerm}})
}

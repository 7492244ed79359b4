package raft

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"quorumlab/node"
	"quorumlab/rsm"
)

var readModes = map[string]ReadMode{"log": ReadLog, "index": ReadIndex, "lease": ReadLease}

// readingCluster returns n servers whose logs contain one committed entry. The first is the leader.
func readingCluster(t *testing.T, n int, mode ReadMode, buffers bool) (cluster []*fixture) {
	config := paperConfig(n)
	config.Reads = mode
	config.CheckQuorum = true
	config.NoReorderBuffer = !buffers
	for _, id := range config.Servers {
		cluster = append(cluster, bootConfig(t, id, config))
	}
	leader := cluster[0]
	leader.elect()
	for _, follower := range cluster[1:] {
		leader.expire(HeartbeatTimer)
		exchange(leader, follower)
	}
	require.Equal(t, Index(1), leader.CommitIndex())
	return cluster
}

// forReadModesAndBuffers runs test in each read mode, with and without the reorder buffer.
func forReadModesAndBuffers(t *testing.T, test func(t *testing.T, leader, follower *fixture)) {
	for name, mode := range readModes {
		for _, buffers := range []bool{true, false} {
			t.Run(fmt.Sprintf("reads=%s/buffers=%t", name, buffers), func(t *testing.T) {
				cluster := readingCluster(t, 3, mode, buffers)
				test(t, cluster[0], cluster[1])
			})
		}
	}
}

// roundTrip delivers the leader's pending messages to the follower, and then the replies to the
// leader. It discards the messages that the leader sends in response, and counts their entries.
func roundTrip(leader, follower *fixture) (resent int) {
	for _, e := range leader.take() {
		if e.to == follower.env.id {
			follower.receive(leader.env.id, e.message)
		}
	}
	for _, reply := range follower.replies() {
		leader.receive(follower.env.id, reply)
	}
	for _, e := range leader.take() {
		if m, ok := e.message.(AppendEntries); ok {
			resent += len(m.Entries)
		}
	}
	return resent
}

// ReadIndex can trigger many heartbeats between two writes. They all reveal the same gap, but the
// leader must retransmit the missing entries only once per round trip.
func TestBacklogIsResentOncePerRoundTrip(t *testing.T) {
	forReadModesAndBuffers(t, func(t *testing.T, leader, follower *fixture) {
		const backlog = 5
		for i := range uint64(backlog) {
			leader.request(1, i+1)
		}
		leader.take()
		for attempt := range 3 {
			for range 10 {
				leader.expire(HeartbeatTimer)
			}
			require.Equal(t, backlog, roundTrip(leader, follower), "attempt %d", attempt)
		}
	})
}

// A busy leader's heartbeat timer never fires, so the leader must be able to restore a wiped
// follower's log without sending heartbeats.
func TestBusyLeaderRepairsWipedFollower(t *testing.T) {
	forReadModesAndBuffers(t, func(t *testing.T, leader, follower *fixture) {
		leader.request(1, 1)
		exchange(leader, follower)
		leader.request(1, 2)
		leader.take()

		follower = bootConfig(t, follower.env.id, follower.config)
		for sequence := uint64(3); sequence <= 4; sequence++ {
			leader.request(1, sequence)
			exchange(leader, follower)
		}
		require.Contains(t, follower.env.notes, any(MarkLossReported))
		require.Equal(t, leader.log.all(), follower.log.all())
		require.Equal(t, leader.LastIndex(), leader.CommitIndex())
		require.False(t, follower.Repairing())
	})
}

// rejectionOf returns the reply of a follower that is missing the entries from index first onwards.
func rejectionOf(m AppendEntries, first Index) AppendEntriesReply {
	return AppendEntriesReply{Term: m.Term, Round: m.Round, PrevLogIndex: m.PrevLogIndex, ConflictIndex: first}
}

// A read needs responses from a majority to messages that were sent after it arrived (dissertation
// §6.4), and a lease starts when such messages were sent (§6.4.1). The test interleaves reads with
// retransmissions at random, and checks both rules against send times instead of round numbers.
func TestRetransmissionsDoNotAffectReadTiming(t *testing.T) {
	for _, name := range []string{"index", "lease"} {
		for _, n := range []int{3, 5} {
			for seed := range uint64(10) {
				t.Run(fmt.Sprintf("reads=%s/servers=%d/seed=%d", name, n, seed), func(t *testing.T) {
					model := newReadModel(readingCluster(t, n, readModes[name], true)[0])
					random := rand.New(rand.NewPCG(seed, 0))
					for range 300 {
						model.step(random)
						model.check(t)
					}
					require.Positive(t, model.served)
					require.Positive(t, model.retransmissions)
				})
			}
		}
	}
}

// readModel drives a leader whose followers never receive entry 2, and times its reads and
// messages.
type readModel struct {
	leader    *fixture
	sequence  uint64
	sent      []timedMessage
	arrivals  map[uint64]time.Duration // arrival times of the pending reads, by sequence number
	flushes   map[uint64]time.Duration // time of the first flush after each read arrived
	responded []time.Duration          // for each follower, the latest send time that it has responded to

	served, retransmissions int
}

type timedMessage struct {
	AppendEntries
	to node.ID
	at time.Duration
}

func newReadModel(leader *fixture) *readModel {
	leader.request(1, 1)
	leader.take()
	leader.env.now += time.Second // the initial lease expires
	return &readModel{
		leader:    leader,
		sequence:  1,
		arrivals:  make(map[uint64]time.Duration),
		flushes:   make(map[uint64]time.Duration),
		responded: make([]time.Duration, len(leader.peers)),
	}
}

// step advances the clock, and delivers one random event to the leader.
func (r *readModel) step(random *rand.Rand) {
	leader := r.leader
	leader.env.now += time.Duration(1+random.IntN(20)) * time.Millisecond
	r.sequence++
	switch choice := random.IntN(10); {
	case choice == 0 || len(r.sent) == 0:
		leader.expire(HeartbeatTimer)
	case choice == 1:
		leader.receive(clientAddress, rsm.Request{Client: 1, Sequence: r.sequence, Command: []byte("write")})
	case choice <= 3:
		r.arrivals[r.sequence] = leader.env.now
		leader.read(r.sequence)
	case choice <= 5 && leader.flushing:
		for sequence := range r.arrivals {
			if r.flushes[sequence] == 0 {
				r.flushes[sequence] = leader.env.now
			}
		}
		leader.expire(FlushTimer)
	default:
		r.rejectRecentMessage(random)
	}
}

// rejectRecentMessage delivers a rejection of one of the last ten messages. The message is chosen
// at random, which simulates lost, reordered and duplicated replies.
func (r *readModel) rejectRecentMessage(random *rand.Rand) {
	recent := r.sent[max(0, len(r.sent)-10):]
	m := recent[random.IntN(len(recent))]
	reply := rejectionOf(m.AppendEntries, 2)
	if random.IntN(2) == 0 {
		reply.LastMissing = m.PrevLogIndex
	}
	r.responded[m.to-2] = max(r.responded[m.to-2], m.at)
	r.leader.receive(m.to, reply)
}

// check consumes the leader's messages, and verifies that no read is served too early or too late.
func (r *readModel) check(t *testing.T) {
	now, config := r.leader.env.now, r.leader.config
	// The leader and half of the followers form a majority.
	confirmed := slices.Sorted(slices.Values(r.responded))[len(r.responded)/2]
	lease := time.Duration(float64(config.ElectionTimeoutMin) / config.ClockDriftBound)
	isLeased := config.Reads == ReadLease && now < confirmed+lease
	for _, e := range r.leader.take() {
		switch m := e.message.(type) {
		case AppendEntries:
			if m.PrevLogIndex == 1 { // the message contains entry 2, and is lost again
				r.retransmissions++
				continue
			}
			r.sent = append(r.sent, timedMessage{m, e.to, now})
		case rsm.Reply:
			require.Equal(t, rsm.OK, m.Status)
			require.True(t, isLeased || confirmed > r.arrivals[m.Sequence], "read %d was served too early", m.Sequence)
			delete(r.arrivals, m.Sequence)
			delete(r.flushes, m.Sequence)
			r.served++
		}
	}
	for sequence, flushed := range r.flushes {
		require.Less(t, confirmed, flushed, "read %d is confirmed, but is still waiting", sequence)
	}
}

// A restarted server numbers its heartbeat rounds from zero again, so a round number is meaningful
// only within its term.
func TestLeaderIgnoresHeartbeatRoundsFromOldTerm(t *testing.T) {
	endings := map[string]func(*fixture){
		"restart":   (*fixture).crash,
		"step down": func(f *fixture) { f.receive(3, AppendEntriesReply{Term: 2}) },
	}
	for ending, endTerm := range endings {
		for _, name := range []string{"index", "lease"} {
			t.Run(ending+"/reads="+name, func(t *testing.T) {
				cluster := readingCluster(t, 3, readModes[name], true)
				leader, follower := cluster[0], cluster[1]
				leader.request(1, 1)
				leader.sync()
				leader.take()
				for range 10 {
					leader.expire(HeartbeatTimer)
					require.Equal(t, 1, roundTrip(leader, follower))
				}
				leader.request(1, 2)
				delayed := leader.take()[0].message.(AppendEntries)

				endTerm(leader)
				leader.sync()
				leader.elect()
				leader.expire(HeartbeatTimer)
				exchange(leader, follower)
				leader.request(1, 3)
				leader.take()
				leader.env.now += time.Second // the lease expires
				leader.read(1)
				leader.expire(FlushTimer)
				leader.take()

				leader.receive(2, rejectionOf(delayed, 2))
				leader.receive(2, follower.ask(1, delayed))
				require.Empty(t, leader.take(), "an old round must cause neither a response nor a retransmission")
				require.False(t, leader.holdsLease())

				leader.expire(HeartbeatTimer)
				require.Equal(t, 1, roundTrip(leader, follower), "a retransmission from the old term must not suppress a new retransmission")
				require.Empty(t, leader.reads.waiting)
			})
		}
	}
}

package experiment

import (
	randv2 "math/rand/v2"
	"time"

	"quorumlab/node"
	"quorumlab/raft"
	"quorumlab/rsm"
)

// emptyMachine is a state machine without a state. Elections need none.
type emptyMachine struct{}

func (emptyMachine) Apply([]byte) []byte  { return nil }
func (emptyMachine) Read([]byte) []byte   { return nil }
func (emptyMachine) Snapshot() []byte     { return nil }
func (emptyMachine) Restore([]byte) error { return nil }

// firstServers returns the servers of a cluster of n.
func firstServers(n int) []node.ID {
	servers := make([]node.ID, n)
	for i := range servers {
		servers[i] = node.ID(i + 1)
	}
	return servers
}

// plainRaft is Raft as in Figure 2 of the paper. Its heartbeat interval is half the shortest
// election timeout.
func plainRaft(servers []node.ID, minTimeout, maxTimeout time.Duration) raft.Config {
	c := raft.DefaultConfig(servers)
	c.ElectionTimeoutMin, c.ElectionTimeoutMax = minTimeout, maxTimeout
	c.HeartbeatInterval = minTimeout / 2
	c.PreVote, c.CheckQuorum = false, false
	return c
}

// someEntries returns a log of n entries of term 1. The entries must not change.
func someEntries(n int) []raft.Entry {
	entries := make([]raft.Entry, n)
	for i := range entries {
		entries[i] = raft.Entry{Term: 1, Request: rsm.Request{Client: 1, Sequence: uint64(i + 1)}}
	}
	return entries
}

// rand returns the random numbers that a trial uses outside of its world.
func rand(seed uint64) *randv2.Rand { return randv2.New(randv2.NewPCG(seed, 0)) }

func milliseconds(d time.Duration) float64 { return float64(d) / float64(time.Millisecond) }

// silentMachine is a machine that never sends anything.
type silentMachine struct{}

func (silentMachine) Start()                        {}
func (silentMachine) Receive(node.ID, node.Message) {}
func (silentMachine) Timeout(node.Timer)            {}
func (silentMachine) Synced(node.Sync, error)       {}

// leadership is the current leader, and the start of its term in office.
type leadership struct {
	leader node.ID
	term   uint64
	since  time.Duration
}

// observe notices that a server became leader in a later term, or that the leader stepped down.
func (ls *leadership) observe(now time.Duration, id node.ID, h node.Handler) {
	l, ok := h.(node.Leader)
	if !ok {
		return
	}
	switch term, leads := l.Leads(); {
	case leads && (term > ls.term || ls.leader == 0):
		*ls = leadership{id, term, now}
	case !leads && id == ls.leader:
		ls.leader = 0
	}
}

// held reports whether the leader has led for at least the given time.
func (ls *leadership) held(now, long time.Duration) bool {
	return ls.leader != 0 && now-ls.since >= long
}

package schedulesearch

import (
	"math/rand/v2"
	"reflect"

	"quorumlab/node"
	"quorumlab/paxos"
	"quorumlab/raft"
	"quorumlab/rsm"
)

// cluster is the part of a schedule that specifies the servers. Exactly one protocol is set.
type cluster struct {
	Machines int           // number of initial members and spare machines
	Raft     *raft.Config  `json:",omitempty"`
	Paxos    *paxos.Config `json:",omitempty"`
}

func pick[T any](r *rand.Rand, among ...T) T { return among[r.IntN(len(among))] }

func coin(r *rand.Rand) bool { return r.IntN(2) == 0 }

// randomSize returns the initial members and the number of machines. Only clusters with spare
// machines change their membership.
func randomSize(r *rand.Rand) (members []node.ID, machines int) {
	size := pick(r, 3, 5)
	machines = size
	if r.IntN(3) > 0 {
		size, machines = pick(r, 1, 2, 3, 3, 4), pick(r, 4, 5, 6)
	}
	for id := range node.ID(size) {
		members = append(members, id+1)
	}
	return members, machines
}

// flipOptions inverts some of a configuration's Boolean fields, so that new options are searched too.
func flipOptions(r *rand.Rand, config any) {
	fraction := pick(r, 0.1, 0.5)
	for _, field := range reflect.ValueOf(config).Elem().Fields() {
		if field.Kind() == reflect.Bool && r.Float64() < fraction {
			field.SetBool(!field.Bool())
		}
	}
}

func randomRaft(r *rand.Rand) cluster {
	members, machines := randomSize(r)
	reads := pick(r, raft.ReadLog, raft.ReadIndex, raft.ReadLease)
	for {
		c := raft.DefaultConfig(members)
		flipOptions(r, &c)
		c.Reads = reads
		c.LearningRounds = r.IntN(2)
		c.MaxInFlightEntries = pick(r, 2, c.MaxInFlightEntries)
		c.ThriftyDelay = pick(r, 0, 0, c.HeartbeatInterval/5)
		if coin(r) {
			c.SnapshotEntries, c.SnapshotKeep, c.SnapshotChunkBytes = 2+r.IntN(4), r.IntN(2), pick(r, 60, 1000)
			c.SnapshotFileBytes = pick(r, 0, 0, 32)
		}
		if c.Validate() == nil {
			return cluster{Machines: machines, Raft: &c}
		}
	}
}

func randomPaxos(r *rand.Rand) cluster {
	members, machines := randomSize(r)
	reads := pick(r, paxos.ReadLog, paxos.ReadQuorum, paxos.ReadLease)
	for {
		c := paxos.DefaultConfig(members)
		flipOptions(r, &c)
		c.Reads = reads
		c.MaxPatience = 1
		c.Reconfiguration = pick(r, paxos.ByWindow, paxos.ByStop)
		c.Window = pick(r, 1, 2, 4, 16)
		c.MaxInFlightSlots = pick(r, c.Window, c.MaxInFlightSlots)
		c.LearningRounds = r.IntN(2)
		if coin(r) {
			c.SnapshotSlots, c.SnapshotKeep, c.SnapshotChunkBytes = 2+r.IntN(4), r.IntN(2), pick(r, 60, 1000)
			c.SnapshotFileBytes = pick(r, 0, 0, 32)
		}
		if machines == len(members) && coin(r) {
			c.Phase1Quorum = 1 + r.IntN(machines)
			c.Phase2Quorum = machines + 1 - c.Phase1Quorum
		}
		if c.Validate() == nil {
			return cluster{Machines: machines, Paxos: &c}
		}
	}
}

// deposesIsolatedLeader reports whether a leader without a quorum steps down. If not, it may block elections.
func (c cluster) deposesIsolatedLeader() bool { return c.Raft != nil || c.Paxos.CheckQuorum }

// skipsNoOp reports whether a new leader needs a write to commit the entries of earlier leaders.
func (c cluster) skipsNoOp() bool { return c.Raft != nil && c.Raft.SkipNoOp }

// logsReads reports whether a read is replicated like a write.
func (c cluster) logsReads() bool {
	if c.Raft != nil {
		return c.Raft.Reads == raft.ReadLog
	}
	return c.Paxos.Reads == paxos.ReadLog
}

// quorum returns how many of the given number of members must be intact for the cluster to recover.
func (c cluster) quorum(members int) int {
	if c.Paxos != nil && c.Paxos.Phase1Quorum > 0 {
		return max(c.Paxos.Phase1Quorum, c.Paxos.Phase2Quorum)
	}
	return members/2 + 1
}

func (c cluster) members() []node.ID {
	if c.Raft != nil {
		return c.Raft.Servers
	}
	return c.Paxos.Servers
}

func (c cluster) newServer(env node.Env) server {
	if c.Raft != nil {
		return raft.New(env, *c.Raft, rsm.NewCounter())
	}
	return paxos.New(env, *c.Paxos, rsm.NewCounter())
}

// newInvariants returns a function that checks the protocol's invariants after a handler call.
func (c cluster) newInvariants() func(node.ID, server) error {
	if c.Raft != nil {
		invariants := raft.NewInvariants()
		return func(id node.ID, s server) error { return invariants.Check(id, s.(*raft.Server)) }
	}
	invariants := paxos.NewInvariants()
	return func(id node.ID, s server) error { return invariants.Check(id, s.(*paxos.Server)) }
}

// lastProposed returns the index of a leader's last entry. A Paxos leader's log may end with empty
// slots, whose values a stop command has voided.
func lastProposed(leader server) uint64 {
	if s, ok := leader.(*paxos.Server); ok {
		state := s.State()
		return uint64(state.Chosen) + uint64(state.Open+state.Inherited+state.Waiting)
	}
	return leader.Status().Last
}

// server is the part of a protocol's server that the search uses.
type server interface {
	node.Handler
	node.Leader
	node.StatusReporter
	node.DamageReporter
}

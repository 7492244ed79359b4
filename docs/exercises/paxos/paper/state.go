// Package paper defines the messages and server state for the Paxos exercise, following Lamport's
// "Paxos Made Simple". You do not need to change this package.
//
// There are no blocking RPCs. Each reply arrives as a separate message, possibly late or
// duplicated, so it must identify the request to which it responds. Do not modify a message, or any
// slice that it contains, after sending it.
package paper

import (
	"encoding/binary"
	"time"

	"quorumlab/docs/exercises/disk"
	"quorumlab/node"
	"quorumlab/rsm"
)

// These constants identify the server's timers.
const (
	AttemptTimer   node.Timer = iota // fires when the server should start or retry phase 1
	HeartbeatTimer                   // fires when the leader should send heartbeats (stage 3)
)

// These constants are the timer durations. Choose the pause before each attempt at random between
// MinPause and MaxPause, so that two proposers do not preempt each other forever.
const (
	MinPause          = 150 * time.Millisecond
	MaxPause          = 300 * time.Millisecond
	HeartbeatInterval = 50 * time.Millisecond
)

// Entry is a server's state for one Paxos instance.
type Entry struct {
	Proposal      // highest-ballot accepted proposal; Ballot is zero if there is none
	Chosen   bool // whether the server knows that this value is chosen
}

// State is the state of a server, which acts as proposer, acceptor and learner.
type State struct {
	Env           *disk.Env     // sends messages, sets timers and generates random numbers
	Servers       []node.ID     // all servers, including this one
	Machine       *rsm.Executor // applies commands and responds to clients
	SnapshotEvery uint64        // instances between snapshots; zero disables snapshots

	// Persistent state of the acceptor and learner.
	Promised uint64 // highest ballot that the server has promised
	// Log contains one entry per instance. Log[0] is a sentinel that represents all compacted
	// instances: Log[0].Instance is the last instance included in the snapshot, or zero.
	Log      []Entry
	Snapshot []byte // state machine snapshot as of Log[0], or nil

	Applied uint64 // highest instance applied to the state machine

	// Volatile state of the proposer.
	Ballot   uint64              // ballot of the latest attempt
	Promises map[node.ID]Promise // promises received in phase 1

	// Leadership state, used from stage 3 onwards.
	Role   node.Role // node.FollowerRole, node.CandidateRole (phase 1) or node.LeaderRole
	Leader node.ID   // current leader, or zero if unknown
}

// New returns the initial state of a server. Call Load to restore any state that was persisted
// before a crash.
func New(env node.Env, servers []node.ID, machine rsm.StateMachine, snapshotEvery int) State {
	disk := &disk.Env{Env: env}
	return State{
		Env: disk, Servers: servers, Machine: rsm.NewExecutor(disk, machine), SnapshotEvery: uint64(snapshotEvery),
		Log: make([]Entry, 1), Role: node.FollowerRole,
	}
}

// Persist saves the persistent state to disk. Messages sent afterwards are held until the write is
// durable.
func (s *State) Persist() {
	b := make([]byte, 0, len(s.Snapshot)+16*len(s.Log))
	b = binary.AppendUvarint(b, s.Promised)
	b = binary.AppendUvarint(b, uint64(len(s.Snapshot)))
	b = append(b, s.Snapshot...)
	for _, e := range s.Log {
		b = binary.AppendUvarint(b, e.Instance)
		b = binary.AppendUvarint(b, e.Ballot)
		b = e.Value.AppendTo(b)
		chosen := uint64(0)
		if e.Chosen {
			chosen = 1
		}
		b = binary.AppendUvarint(b, chosen)
	}
	s.Env.Save(b)
}

// Load restores the persistent state from disk. It does nothing if no state has been saved.
func (s *State) Load() {
	saved := s.Env.Load()
	if saved == nil {
		return
	}
	d := rsm.NewDecoder(saved)
	s.Promised, s.Snapshot = d.Number(), d.Bytes()
	for s.Log = nil; d.More(); {
		s.Log = append(s.Log, Entry{Proposal{Instance: d.Number(), Ballot: d.Number(), Value: d.Request()}, d.Number() == 1})
	}
}

// Synced implements node.Handler. It sends the messages that were waiting for a disk sync.
func (s *State) Synced(sync node.Sync, err error) { s.Env.Synced(sync, err) }

// Last returns the last instance in the log.
func (s *State) Last() uint64 { return s.Log[len(s.Log)-1].Instance }

// Entry returns a pointer to the log entry for an instance, which the caller may modify. The
// instance must be greater than Log[0].Instance. If it is beyond the end of the log, Entry extends
// the log with empty entries.
func (s *State) Entry(instance uint64) *Entry {
	for s.Last() < instance {
		s.Log = append(s.Log, Entry{Proposal: Proposal{Instance: s.Last() + 1}})
	}
	return &s.Log[instance-s.Log[0].Instance]
}

// Broadcast sends a message to all servers, including this one.
func (s *State) Broadcast(m node.Message) {
	for _, id := range s.Servers {
		s.Env.Send(id, m)
	}
}

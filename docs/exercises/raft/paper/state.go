// Package paper defines the messages and server state for the Raft exercise, using the names from
// Figure 2 of the Raft paper. You do not need to change this package.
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
	ElectionTimer node.Timer = iota
	HeartbeatTimer
)

// These constants are the timer durations. Choose each election timeout at random between the
// minimum and the maximum.
const (
	MinElectionTimeout = 150 * time.Millisecond
	MaxElectionTimeout = 300 * time.Millisecond
	HeartbeatInterval  = 50 * time.Millisecond
)

// State is the state of a Raft server, as listed in Figure 2.
type State struct {
	Env           *disk.Env     // sends messages, sets timers and generates random numbers
	Servers       []node.ID     // all servers, including this one
	Machine       *rsm.Executor // applies commands and responds to clients
	SnapshotEvery uint64        // log entries between snapshots; zero disables snapshots

	// Persistent state on all servers.
	CurrentTerm uint64
	VotedFor    node.ID // candidate voted for in CurrentTerm, or zero
	// Log contains the log entries. Log[0] is a sentinel that holds the last index and term
	// included in the snapshot, or zeros if there is no snapshot.
	Log      []Entry
	Snapshot []byte // state machine snapshot as of Log[0], or nil

	// Volatile state on all servers.
	Role                     node.Role // node.FollowerRole, node.CandidateRole or node.LeaderRole
	Leader                   node.ID   // leader of CurrentTerm, or zero if unknown
	CommitIndex, LastApplied uint64

	// Volatile state on candidates.
	Votes map[node.ID]bool // servers that have voted for this candidate

	// Volatile state on leaders.
	NextIndex, MatchIndex map[node.ID]uint64
}

// New returns the initial state of a server. Call Load to restore any state that was persisted
// before a crash.
func New(env node.Env, servers []node.ID, machine rsm.StateMachine, snapshotEvery int) State {
	disk := &disk.Env{Env: env}
	return State{
		Env: disk, Servers: servers, Machine: rsm.NewExecutor(disk, machine), SnapshotEvery: uint64(snapshotEvery),
		Log: []Entry{{}}, Role: node.FollowerRole,
	}
}

// Persist saves the persistent state to disk. Messages sent afterwards are held until the write is
// durable.
func (s *State) Persist() {
	b := make([]byte, 0, len(s.Snapshot)+16*len(s.Log))
	b = binary.AppendUvarint(b, s.CurrentTerm)
	b = binary.AppendUvarint(b, uint64(s.VotedFor))
	b = binary.AppendUvarint(b, uint64(len(s.Snapshot)))
	b = append(b, s.Snapshot...)
	for _, e := range s.Log {
		b = binary.AppendUvarint(b, e.Index)
		b = binary.AppendUvarint(b, e.Term)
		b = e.Request.AppendTo(b)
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
	s.CurrentTerm = d.Number()
	s.VotedFor = d.ID()
	s.Snapshot = d.Bytes()
	for s.Log = nil; d.More(); {
		s.Log = append(s.Log, Entry{Index: d.Number(), Term: d.Number(), Request: d.Request()})
	}
}

// Synced implements node.Handler. It sends the messages that were waiting for a disk sync.
func (s *State) Synced(sync node.Sync, err error) { s.Env.Synced(sync, err) }

// LastEntry returns the last log entry, or the sentinel Log[0] if the log is empty.
func (s *State) LastEntry() Entry { return s.Log[len(s.Log)-1] }

// Entry returns the log entry at index, which must be between Log[0].Index and the index of the
// last entry, inclusive.
func (s *State) Entry(index uint64) Entry { return s.Log[index-s.Log[0].Index] }

// Broadcast sends a message to all other servers.
func (s *State) Broadcast(m node.Message) {
	for _, id := range s.Servers {
		if id != s.Env.ID() {
			s.Env.Send(id, m)
		}
	}
}

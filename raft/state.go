package raft

import (
	"fmt"
	"slices"
	"strings"

	"quorumlab/node"
)

// State is a point-in-time copy of a server's state, suitable for printing as text or JSON. It
// shares no memory with the server.
type State struct {
	Server   node.ID `json:"server"`
	Role     string  `json:"role"` // result of Role.String
	Term     Term    `json:"term"`
	VotedFor node.ID `json:"votedFor"` // candidate voted for in Term, or zero
	Leader   node.ID `json:"leader"`   // leader of Term, or zero if unknown

	FirstIndex    Index `json:"firstIndex"` // first index in the log; earlier entries are in the snapshot
	LastIndex     Index `json:"lastIndex"`
	LastTerm      Term  `json:"lastTerm"`
	DurableIndex  Index `json:"durableIndex"` // highest index that the server knows to be durable
	CommitIndex   Index `json:"commitIndex"`
	LastApplied   Index `json:"lastApplied"`
	SnapshotIndex Index `json:"snapshotIndex"` // zero if there is no snapshot
	Repairing     bool  `json:"repairing"`     // see Server.Repairing

	Voters []node.ID `json:"voters"`
	Old    []node.ID `json:"old,omitempty"` // previous voters; set only during joint consensus

	Peers      []PeerState `json:"peers,omitempty"`      // the other servers; empty on a follower
	Waiting    int         `json:"waiting,omitempty"`    // leader only: number of reads awaiting confirmation
	TransferTo node.ID     `json:"transferTo,omitempty"` // leader only: target of a leadership transfer
}

// PeerState is a candidate's or leader's view of another server.
type PeerState struct {
	Server  node.ID `json:"server"`
	Voter   bool    `json:"voter"` // false for a learner
	Granted bool    `json:"granted"`
	Match   Index   `json:"match"`
	Next    Index   `json:"next"`
	Doing   string  `json:"doing"` // replication state: "probe" (Next is a guess), "replicate" or "snapshot"
}

// State returns a copy of the server's current state.
func (s *Server) State() State {
	c := s.configuration()
	state := State{
		Server: s.env.ID(), Role: s.role.String(), Term: s.currentTerm, VotedFor: s.votedFor, Leader: s.leader,
		FirstIndex: s.FirstIndex(), LastIndex: s.LastIndex(), LastTerm: s.log.lastTerm(), DurableIndex: s.journal.durable,
		CommitIndex: s.commitIndex, LastApplied: s.lastApplied, SnapshotIndex: s.snapshot.index, Repairing: s.Repairing(),
		Voters: slices.Clone(c.Voters), Old: slices.Clone(c.Old),
		Waiting: len(s.reads.waiting), TransferTo: s.transfer.to,
	}
	if s.role == Follower {
		return state
	}
	for i := range s.peers {
		p := &s.peers[i]
		doing := "replicate"
		switch {
		case p.getsSnapshot():
			doing = "snapshot"
		case p.probing:
			doing = "probe"
		}
		state.Peers = append(state.Peers, PeerState{p.id, p.votes.any(), p.granted, p.matchIndex, p.nextIndex, doing})
	}
	return state
}

// String returns one line for the server and one for each peer.
func (s State) String() string {
	var b strings.Builder
	fmt.Fprintf(&b, "S%d %s of term %d, vote for %d, leader %d; log %d to %d of term %d, durable to %d, committed to %d, applied to %d, snapshot to %d; members %v",
		s.Server, s.Role, s.Term, s.VotedFor, s.Leader, s.FirstIndex, s.LastIndex, s.LastTerm, s.DurableIndex,
		s.CommitIndex, s.LastApplied, s.SnapshotIndex, &Configuration{Voters: s.Voters, Old: s.Old})
	if s.Repairing {
		b.WriteString("; repairing")
	}
	if s.Waiting > 0 {
		fmt.Fprintf(&b, "; %d waiting reads", s.Waiting)
	}
	if s.TransferTo != 0 {
		fmt.Fprintf(&b, "; transferring leadership to %d", s.TransferTo)
	}
	for _, p := range s.Peers {
		kind := "voter"
		if !p.Voter {
			kind = "learner"
		}
		fmt.Fprintf(&b, "\n  S%d %s, granted %t, match %d, next %d, %s", p.Server, kind, p.Granted, p.Match, p.Next, p.Doing)
	}
	return b.String()
}

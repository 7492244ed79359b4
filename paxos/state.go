package paxos

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"quorumlab/node"
)

// State is a copy of a server's state at one moment, to print as text or JSON. It
// shares no memory with the server.
type State struct {
	Server   node.ID `json:"server"`
	Role     string  `json:"role"`     // "follower", "preparing" or "leader"
	Ballot   Ballot  `json:"ballot"`   // the server's own ballot, which it is preparing or leading, or the last one
	Promised Ballot  `json:"promised"` // it accepts nothing in lower ballots
	Expected node.ID `json:"expected"` // the server that it considers the leader, or soon to be; zero for itself or none

	First    Slot `json:"first"` // the first slot that can have a proposal; earlier ones are in the snapshot
	Last     Slot `json:"last"`  // the last slot with a proposal
	Chosen   Slot `json:"chosen"`
	Applied  Slot `json:"applied"`
	Snapshot Slot `json:"snapshot"` // the last slot in the snapshot; zero if there is none
	// Damaged means that the server may have lost accepted values. It makes no promises
	// until it has learned the chosen values up to RepairThrough.
	Damaged       bool `json:"damaged"`
	RepairThrough Slot `json:"repairThrough,omitempty"`

	Memberships []Membership `json:"memberships"` // the current one, and later ones

	PreparedTo Slot        `json:"preparedTo,omitempty"` // leader: phase 1 is complete only up to here; zero: for all slots
	Open       int         `json:"open,omitempty"`       // leader: the number of slots that are proposed but not chosen
	Inherited  int         `json:"inherited,omitempty"`  // leader: the number of values to propose because they may have been chosen
	Waiting    int         `json:"waiting,omitempty"`    // the number of requests that are not proposed yet
	Reads      int         `json:"reads,omitempty"`      // leader: the number of waiting reads
	TransferTo node.ID     `json:"transferTo,omitempty"` // leader: the server to which it transfers leadership
	Peers      []PeerState `json:"peers,omitempty"`      // only while preparing or leading

	// Unconfirmed is how long ago a leader sent the newest heartbeat that a quorum has answered.
	Unconfirmed time.Duration `json:"-"`
}

// PeerState is what a server that is preparing or leading knows of another one.
type PeerState struct {
	Server   node.ID `json:"server"`
	Member   bool    `json:"member"`   // whether it is an acceptor of the next slot
	Promised bool    `json:"promised"` // whether its promise counts
	Reached  Slot    `json:"reached"`  // leader: the highest slot for which it has answered
}

// State returns a copy of the server's current state.
func (s *Server) State() State {
	state := State{
		Server: s.env.ID(), Role: s.role.String(), Ballot: s.ballot, Promised: s.promised, Expected: s.expected,
		First: s.First(), Last: s.Last(), Chosen: s.chosen, Applied: s.applied, Snapshot: s.snapshotAt,
		Damaged: s.damaged, RepairThrough: s.through,
		Open: len(s.open), Inherited: len(s.inherited), Waiting: len(s.waiting),
		Reads: len(s.reads), TransferTo: s.transfer.to,
	}
	for _, m := range s.Memberships() {
		m.Servers = slices.Clone(m.Servers)
		state.Memberships = append(state.Memberships, m)
	}
	if s.role == follower {
		return state
	}
	if s.role == leading {
		state.Unconfirmed = s.env.Now() - s.heartbeats.at
	}
	if s.role == leading && s.preparedTo != allSlots {
		state.PreparedTo = s.preparedTo
	}
	for i, id := range s.roster[1:] {
		p := PeerState{Server: id, Member: s.memberships[0].members.has(i + 1), Promised: s.counts(s.promises[i+1])}
		if s.role == leading {
			p.Reached = s.reached[i+1]
		}
		state.Peers = append(state.Peers, p)
	}
	return state
}

// String returns one line for the server and one for each peer.
func (s State) String() string {
	var b strings.Builder
	fmt.Fprintf(&b, "S%d %s", s.Server, s.Role)
	if s.Role == follower.String() {
		fmt.Fprintf(&b, " of %d", s.Expected)
	} else {
		fmt.Fprintf(&b, " %v", s.Ballot)
	}
	fmt.Fprintf(&b, ", promised %v; slots %d to %d, chosen to %d, applied to %d, snapshot to %d",
		s.Promised, s.First, s.Last, s.Chosen, s.Applied, s.Snapshot)
	for i, m := range s.Memberships {
		if i == 0 {
			fmt.Fprintf(&b, "; members %v", m.Servers)
		} else {
			fmt.Fprintf(&b, ", from %d on %v", m.From, m.Servers)
		}
	}
	if s.Damaged {
		fmt.Fprintf(&b, "; damaged, to be repaired through %d", s.RepairThrough)
	}
	if s.PreparedTo != 0 {
		fmt.Fprintf(&b, "; prepared to %d only", s.PreparedTo)
	}
	for _, count := range []struct {
		n    int
		what string
	}{{s.Open, "slots open"}, {s.Inherited, "values inherited"}, {s.Waiting, "requests wait"}, {s.Reads, "reads wait"}} {
		if count.n > 0 {
			fmt.Fprintf(&b, "; %d %s", count.n, count.what)
		}
	}
	if s.TransferTo != 0 {
		fmt.Fprintf(&b, "; hands over to %d", s.TransferTo)
	}
	for _, p := range s.Peers {
		fmt.Fprintf(&b, "\n  S%d member %t, promised %t, reached %d", p.Server, p.Member, p.Promised, p.Reached)
	}
	return b.String()
}

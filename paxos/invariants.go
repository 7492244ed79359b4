package paxos

import (
	"fmt"

	"quorumlab/node"
)

// The invariants. Paxos Made Simple §2.2 has P1a (an acceptor keeps its promise) and
// P2b (a chosen value stays chosen). The others follow from the rules that ensure these
// two, and reveal a bug earlier.
const (
	// An acceptor's promise never goes down, and a durable one survives a restart.
	promiseNeverDown = "Promise Never Goes Down"
	// An acceptor accepts nothing in a ballot below its promise (P1a), nor above it,
	// because accepting a value raises the promise.
	acceptedBelow = "Accepted Below Promise"
	// An acceptor accepts nothing in slots that it would consider empty after damage.
	acceptedAbove = "Accepted Above Ceiling"
	// An acceptor keeps each durably accepted value until it knows which value was
	// chosen. It may only lose one to damage that it notices, and is then repaired only
	// when the loss can't matter any more.
	acceptanceStands = "Acceptance Stands"
	// Each ballot has at most one leader, the server to which it belongs, and that
	// server leads it only once.
	oneLeader = "One Leader per Ballot"
	// A server becomes leader of a ballot only with the durable promises of a quorum.
	preparedByQuorum = "Prepared by a Quorum"
	// The acceptors that have promised a ballot, and those that have chosen an earlier
	// value, share at least one server (Flexible Paxos).
	quorumsMeet = "Quorums Meet"
	// A leader proposes the value with the highest lower ballot that the promises of a
	// quorum report (P2c).
	adoptsHighest = "Adopts the Highest"
	// No server proposes in a slot before it knows its acceptors.
	beyondWindow = "Proposed Beyond the Window"
	// Nothing is proposed after a stop until the stop is chosen, or while it may still
	// be chosen. No stop is proposed before a value that may still be chosen. Nothing
	// after a stop is chosen by the members of the stopped configuration (Stoppable
	// Paxos).
	beyondStop = "Nothing After a Stop"
	// In slots whose chosen value it doesn't know, an acceptor holds only values that
	// it has accepted in the current configuration (stop.go).
	heldInForce = "Acceptances Are of the Configuration in Force"
	// In one slot and ballot, all servers accept the same value.
	oneValue = "One Value per Ballot"
	// Once a quorum has durably accepted a value in one ballot, it is chosen, even if
	// no server knows it. No higher ballot has another value (P2b).
	chosenStands = "Chosen Value Stands"
	// No server considers a value chosen that is not.
	chosenByQuorum = "Chosen by a Quorum"
	// No server considers another value chosen than the chosen one, or applies it.
	agreement = "Agreement"
	// Commands are applied in the order of the slots.
	noHole = "No Hole Applied Over"
	// Snapshots of the same slot are equal on all servers.
	snapshotsAgree = "Snapshots Agree"
	// Between crashes, a server's chosen and applied slots never go down.
	chosenNeverDown  = "Chosen Never Goes Down"
	appliedNeverDown = "Applied Never Goes Down"
	// Leases and reads without the log rely on these (Config.KeepLeader, reads.go).
	keeps         = "Acceptors Stand by Their Leader"
	readsOwnRound = "Reads Wait for a Round That Began After Them"
	readsFresh    = "Reads See What Was Carried Out Before Them"
	leaseInTime   = "Leases End in Time"
	leaseAlone    = "Nobody Comes to Lead During a Lease"
)

// Invariants checks a cluster from the inside. After every event, it looks at the
// server that ran. It keeps its own records of what was promised, accepted and chosen,
// by the paper's definitions, and doesn't rely on the servers' opinion. The cost of a
// check depends on what has changed.
//
// A promise or an accepted value counts once it is durable, because the protocol must
// not tell any server before, and a crash may remove it. If a disk loses data that a
// sync covered, this breaks the invariants, because Paxos can't survive that.
type Invariants struct {
	machines []*machine // in the order in which they were first seen
	history  []slotHistory
	leaders  map[Ballot]node.ID

	electorates []electorate // up to the last one, which is the current one
	stops       []Proposal   // proposed stops in slots that are not known to be chosen
	prefix      Slot         // all slots up to here are chosen
	total       uint64       // digest of these values
	totals      []uint64     // digests of all values up to each slot, by slot - 1
	snapshots   map[Slot]uint64
	offered     Ballot // the highest ballot whose leader has asked another server to take over
}

// machine is what Invariants has recorded of a machine.
type machine struct {
	id       node.ID
	position int
	server   *Server // a new one after each restart
	boots    bool    // the server has just started, and has accepted its values earlier
	damaged  bool    // it may have lost accepted values
	since    Slot    // the first slot of the configuration that it considered current

	promised Ballot   // after its last event
	before   Ballot   // before its last event
	held     []Ballot // by slot - 1: the ballot in which it accepted a value last
	leads    Ballot
	chosen   Slot
	applied  Slot
	snapshot Slot

	durablePromise Ballot   // also from before a restart
	pending        []change // changes that are not durable yet, oldest first

	authority authority
}

// change is a promise, which has no slot, or an accepted value.
type change struct {
	written uint64 // it is durable once this much is
	ballot  Ballot
	slot    Slot
}

// NewInvariants returns invariants for one run of one cluster.
func NewInvariants() *Invariants {
	return &Invariants{leaders: make(map[Ballot]node.ID), snapshots: make(map[Slot]uint64)}
}

// Check must be called after each call of a handler method of server id, which is s,
// unless the server has stopped in that call. It returns a *node.Violation if an
// invariant is broken. Don't use the Invariants any more after that.
func (inv *Invariants) Check(id node.ID, s *Server) error {
	m := inv.machine(id)
	if m == nil {
		m = &machine{id: id, position: len(inv.machines)}
		inv.meet(m)
	}
	if m.server != s {
		if err := inv.checkRestart(m, s); err != nil {
			return err
		}
	}
	for _, check := range checks {
		if err := check(inv, m); err != nil {
			return err
		}
	}
	return nil
}

// checks run in this order after every event. Later ones use the records that earlier
// ones have updated.
var checks = [...]func(v *Invariants, m *machine) error{
	(*Invariants).checkPromise,
	(*Invariants).checkDurable, // from earlier events
	(*Invariants).checkTouched,
	(*Invariants).checkDurable,
	(*Invariants).checkRepaired,
	(*Invariants).checkLeader,
	(*Invariants).checkChosen,
	(*Invariants).checkVoided,
	(*Invariants).checkApplied,
	(*Invariants).checkSnapshot,
	(*Invariants).checkKeeps,
	(*Invariants).checkReads,
}

// CheckAll compares everything that the servers hold with the records. Check looks only
// at what an event has changed. Call CheckAll at the end of a run to find other
// changes.
func (inv *Invariants) CheckAll() error {
	for _, m := range inv.machines {
		again := &machine{id: m.id, server: m.server}
		for slot := m.server.First(); slot <= m.server.Last(); slot++ {
			if err := inv.compare(again, m.server.At(slot)); err != nil {
				return err
			}
		}
		if err := inv.checkChosen(again); err != nil {
			return err
		}
		if err := inv.checkApplied(again); err != nil {
			return err
		}
	}
	return nil
}

// machine returns the record of a machine, or nil if it is new.
func (inv *Invariants) machine(id node.ID) *machine {
	for _, m := range inv.machines {
		if m.id == id {
			return m
		}
	}
	return nil
}

// checkRestart updates the record of a machine that has restarted.
func (inv *Invariants) checkRestart(m *machine, s *Server) error {
	heardAt := m.authority.heardAt
	*m = machine{id: m.id, position: m.position, server: s, durablePromise: m.durablePromise}
	m.authority.boots, m.authority.heardAt = true, heardAt
	if s.Promised() < m.durablePromise {
		return violation(promiseNeverDown, m, "%v was promised and durable, after a restart it is %v",
			m.durablePromise, s.Promised())
	}
	m.damaged = s.Damaged()
	if err := inv.lost(m); err != nil {
		return err
	}
	if !m.damaged {
		if err := inv.checkForgotten(m); err != nil {
			return err
		}
	}
	m.boots = true
	for slot := s.First(); slot <= s.Last(); slot++ {
		if err := inv.checkHeld(m, slot); err != nil {
			return err
		}
	}
	m.boots = false
	return nil
}

// checkLeader checks a new leader.
func (inv *Invariants) checkLeader(m *machine) error {
	term, leads := m.server.Leads()
	ballot := Ballot(term)
	if !leads || ballot == m.leads {
		return nil
	}
	m.leads = ballot
	if ballot.Server() != m.id {
		return violation(oneLeader, m, "it leads %v, which is not its own", ballot)
	}
	if other, ok := inv.leaders[ballot]; ok {
		return violation(oneLeader, m, "%v was led by server %d before", ballot, other)
	}
	inv.leaders[ballot] = m.id
	if err := inv.checkUnleased(m, ballot); err != nil {
		return err
	}
	if err := inv.checkPrepared(m, inv.governing(m, m.server.Chosen()+1), ballot, m.server.Chosen()+1); err != nil {
		return err
	}
	return inv.checkMeeting(m, ballot)
}

// quorum returns the size of a quorum of n servers, given its setting.
func quorum(setting, n int) int {
	if setting == 0 {
		return n/2 + 1
	}
	return setting
}

func violation(invariant string, m *machine, format string, arguments ...any) error {
	return &node.Violation{
		Invariant: invariant,
		Detail:    fmt.Sprintf("server %d: ", m.id) + fmt.Sprintf(format, arguments...),
	}
}

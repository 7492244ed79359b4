package paxos

import (
	"math"
	"time"
)

// authority records when a machine heard from a leader, also before a restart, and
// which rounds of heartbeats it began as a leader.
type authority struct {
	boots   bool          // it has just started
	heard   bool          // whether it has heard from the leader of the promised ballot
	heardAt time.Duration // when, on its own clock
	says    heard         // the same, according to the server itself
	led     bool

	ballot Ballot // of the rounds
	round  uint64 // the newest round after its last event
	begun  []begunRound
	since  Slot   // the first slot of the membership at that time
	floors []Slot // for each waiting read: the highest slot applied by any server when it arrived
}

type heard struct {
	leader bool
	at     time.Duration
}

type begunRound struct {
	number uint64
	at     time.Duration
}

// checkKeeps: an acceptor that is a leader, or has heard from one recently, refuses
// promises to other servers for the time on which leases rely. Only that leader or a
// later one can allow it, by asking another server to take over. A restart doesn't
// shorten the time.
func (inv *Invariants) checkKeeps(m *machine) error {
	s, own := m.server, &m.authority
	if s.role == leading && s.heartbeats.offered {
		inv.offered = max(inv.offered, s.ballot)
	}
	before, says := *own, heard{s.heardLeader, s.heardAt}
	own.boots = false
	own.says = says
	own.led = s.role == leading
	if before.boots {
		owner := s.promised.Server()
		own.heard = owner != 0 && owner != m.id
		own.heardAt = min(max(before.heardAt, s.heardAt), s.env.Now())
		return nil
	}
	if says != before.says {
		own.heard, own.heardAt = says.leader, says.at
	}
	// An acceptor that has not heard from the ballot's leader has answered a Prepare.
	owner := m.promised.Server()
	answered := m.promised > m.before && owner != m.id && owner != m.before.Server() && !s.heardLeader
	if !answered || !s.config.KeepLeader || inv.offered >= m.before && inv.offered != 0 {
		return nil
	}
	since := max(0, s.env.Now()-before.heardAt) // if the clock was set back, the time is unknown
	if before.led || before.heard && since < s.config.LeaderTimeoutMin {
		return violation(keeps, m, "it promises %v, though it heard the leader of %v %v before", m.promised, m.before, since)
	}
	return nil
}

// checkReads: a read waits for a round that begins after the read arrived, and after
// the current membership took effect. The answer must contain everything that any
// server had applied when the read arrived. A lease begins with a round that a quorum
// has answered, and lasts at most for the shortest leader timeout on the slowest clock.
func (inv *Invariants) checkReads(m *machine) error {
	s, own := m.server, &m.authority
	if s.role != leading || s.config.Reads == ReadLog {
		return nil
	}
	if own.ballot != s.ballot {
		own.ballot = s.ballot
		own.round = 0
		own.begun = nil
		own.floors = nil
		own.since = s.memberships[0].From
	}
	if err := inv.checkAnswered(m); err != nil {
		return err
	}
	old := len(own.floors) // the number of reads that were already waiting before this event
	if since := s.memberships[0].From; since != own.since {
		own.since, old = since, 0
	}
	for i := range s.reads {
		if i >= old && s.reads[i].round <= own.round {
			return violation(readsOwnRound, m, "a read that has just come, or the members with it, waits for round %d of %v, which had begun before", own.round, s.ballot)
		}
	}
	for len(own.floors) < len(s.reads) {
		own.floors = append(own.floors, inv.carriedOut())
	}
	if s.config.Reads == ReadLease {
		if err := inv.checkLease(m); err != nil {
			return err
		}
	}
	own.round = s.heartbeats.round
	return nil
}

// checkAnswered checks the reads that no longer wait. They were answered, because an
// event either adds reads or ends some.
func (inv *Invariants) checkAnswered(m *machine) error {
	s, own := m.server, &m.authority
	for len(own.floors) > len(s.reads) {
		if floor := own.floors[0]; s.applied < floor {
			return violation(readsFresh, m, "it leads %v and has answered a read in the state after slot %d; when that came, slot %d was applied elsewhere",
				s.ballot, s.applied, floor)
		}
		own.floors = own.floors[1:]
	}
	return nil
}

// carriedOut returns the highest slot that any server has applied.
func (inv *Invariants) carriedOut() (slot Slot) {
	for _, m := range inv.machines {
		slot = max(slot, m.applied)
	}
	return slot
}

func (inv *Invariants) checkLease(m *machine) error {
	s, own, now := m.server, &m.authority, m.server.env.Now()
	for round := own.round + 1; round <= s.heartbeats.round; round++ {
		own.begun = append(own.begun, begunRound{round, now})
	}
	for len(own.begun) > 1 && own.begun[1].number <= s.heartbeats.confirmed {
		own.begun = own.begun[1:]
	}
	if !s.holdsLease() {
		return nil
	}
	if len(own.begun) == 0 || own.begun[0].number > s.heartbeats.confirmed {
		return violation(leaseInTime, m, "it leads %v and holds a lease, and no round that it began was answered", s.ballot)
	}
	lasts := time.Duration(math.Floor(float64(s.config.LeaderTimeoutMin) / s.config.ClockDriftBound))
	if held := now - own.begun[0].at; held > lasts {
		return violation(leaseInTime, m, "it leads %v and holds a lease %v after it began the round that was answered, and leases last for %v", s.ballot, held, lasts)
	}
	if s.heartbeats.offered {
		return violation(leaseInTime, m, "it leads %v and holds a lease, though it has asked another server to take over", s.ballot)
	}
	if slot := inv.carriedOut(); s.applied < slot && s.applied >= max(s.chosen, s.inheritedTo) {
		return violation(readsFresh, m, "it leads %v, holds a lease, and would answer reads in the state after slot %d; slot %d was applied elsewhere",
			s.ballot, s.applied, slot)
	}
	return nil
}

// checkUnleased: no server becomes leader while another one holds a lease. There is one
// exception: a server that doesn't know that its configuration has ended may become its
// leader, because it can't get any value chosen.
func (inv *Invariants) checkUnleased(m *machine, ballot Ballot) error {
	for _, other := range inv.machines {
		o := other.server
		if other == m || o == nil || o.role != leading || o.config.Reads != ReadLease || o.memberships[0].From != m.server.memberships[0].From {
			continue
		}
		if o.ballot < ballot && o.holdsLease() {
			return violation(leaseAlone, m, "it leads %v, while server %d, which leads %v, holds a lease", ballot, other.id, o.ballot)
		}
	}
	return nil
}

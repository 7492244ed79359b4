package broker

import (
	"log/slog"
	"maps"
	"slices"
	"time"

	"quorumlab/mq"
	"quorumlab/node"
)

// The queue counts only the time between two commands of one leader. To let time pass without a leader
// too, each server estimates the queue's time with its own clock. While it runs, it uses the monotonic
// clock. The wall clock only measures how long it was down (clock_file.go).
//
// Time makes data expire, so no single clock may advance it. Servers tell each other their readings. A new
// leader sets the queue to the latest time that a majority has reached (mq.KnownTime). Without such a
// majority, the time since the last leader isn't counted. During its term, the leader lets no more time
// pass than a majority has seen pass. It holds back the rest until the others have reported again, because
// they may all have been paused, and a command may come before their reports.

const (
	// maxLead is how far a leader's clock may run ahead of the reports of a majority.
	maxLead = 5 * time.Second
	// largeJump is the difference of times from which it is logged.
	largeJump = time.Minute
)

// reading is what a server's clocks show.
type reading struct {
	Uptime   time.Duration // Env.Now
	Estimate time.Duration // of the queue's time; zero if the server has none
}

// peerClock is what a server knows about the clock of another one.
type peerClock struct {
	reading
	lastSeen time.Duration // by Env.Now
	// confirmed is the timestamp up to which this clock agrees, if the server leads. It is valid in term.
	confirmed time.Duration
	term      uint64
}

// timedMachine is the state machine, with a server's estimate of its time.
type timedMachine struct {
	*mq.Machine
	env     node.Env
	log     *slog.Logger
	members func() []node.ID
	peers   map[node.ID]*peerClock
	// reported means that all members report their readings.
	reported bool
	// responseBytes is the length of the newest answer; see wantsSnapshot.
	responseBytes int
	// unsavedBytes is the length of the commands since the last snapshot; see pace.go.
	unsavedBytes int

	known  bool          // there is an estimate, and all members understand it
	offset time.Duration // the estimate minus Env.Now
	// current is set by the first answer to this server. Before it, the state machine only replays
	// the past.
	current bool
	seen    time.Duration // the state machine's time at the last estimate
	// By Env.Now: the last call of follow, and until when it keeps the estimate after a pause.
	followedAt, keptUntil time.Duration
	clockFileState

	// The last term in which this server has led:
	term     uint64
	shift    time.Duration // of its timestamps
	limit    time.Duration // for timestamps, according to the majority
	agreed   time.Duration // the queue's time at the beginning; zero once the state machine has it
	ignored  time.Duration // the time that only this server's clock has seen pass
	heldBack time.Duration // the time that the others may still confirm
	heldAt   time.Duration // when that began, by Env.Now
}

// read returns the reading to tell the others.
func (m *timedMachine) read() *reading {
	r := &reading{Uptime: m.env.Now()}
	if m.known {
		r.Estimate = r.Uptime + m.offset
	}
	return r
}

// receive notes the reading of another server. Older releases send none.
func (m *timedMachine) receive(from node.ID, r *reading) {
	if r == nil {
		return
	}
	now := m.env.Now()
	p := m.peers[from]
	if p == nil {
		p = new(peerClock)
		m.peers[from] = p
		m.logDisagreement(from, r.Estimate)
	}
	m.raiseLimit(now)
	if p.term == m.term && r.Uptime >= p.Uptime && p.lastSeen > 0 {
		// A clock that has stood still continues from where the majority is.
		p.confirmed = max(p.confirmed+r.Uptime-p.Uptime, m.limit-maxLead)
	} else { // this is the first report in the term, or the peer has started again
		p.term, p.confirmed = m.term, min(now+m.shift, m.limit)
	}
	p.reading, p.lastSeen = *r, now
	if m.heldBack > 0 {
		m.settleHeldBack(now)
	}
}

func (m *timedMachine) logDisagreement(peer node.ID, estimate time.Duration) {
	own := m.read().Estimate
	if ahead := own - estimate; own > 0 && estimate > 0 && ahead.Abs() > largeJump {
		m.log.Warn("two servers disagree about the time, so the majority decides; check the clocks", "server", peer, "ahead", ahead.Round(time.Second))
	}
}

// Stamp implements rsm.Stamper.
func (m *timedMachine) Stamp(command []byte, term uint64, now time.Duration) []byte {
	if term > m.term {
		m.beginTerm(term, now)
	}
	if m.reported && now+m.shift > m.limit {
		m.enforceLimit(now)
	}
	return m.Machine.Stamp(command, term, now+m.shift)
}

func (m *timedMachine) beginTerm(term uint64, now time.Duration) {
	m.term = term
	m.shift, m.ignored = 0, 0
	m.heldBack = 0
	m.agreed = m.reachedByMajority(m.read().Estimate, func(p *peerClock) time.Duration {
		age := now - p.lastSeen
		if p.Estimate == 0 || age > maxLead { // this server's clock would count that age alone
			return 0
		}
		return p.Estimate + age
	})
	m.agreed = min(m.agreed, mq.KnownTime/2)
	if m.agreed > 0 {
		m.shift = mq.KnownTime + m.agreed - now
	}
	m.limit = now + m.shift + maxLead
	for _, p := range m.peers {
		if now-p.lastSeen <= maxLead { // so a pause before its next report counts too
			p.term, p.confirmed = term, p.lastSeen+m.shift
		}
	}
}

// raiseLimit raises the limit as far as the reports allow.
func (m *timedMachine) raiseLimit(now time.Duration) {
	m.limit = max(m.limit, m.confirmedByMajority(now)+maxLead)
}

// confirmedByMajority returns the timestamp up to which the clocks of a majority agree.
func (m *timedMachine) confirmedByMajority(now time.Duration) time.Duration {
	return m.reachedByMajority(now+m.shift+m.heldBack, func(p *peerClock) time.Duration {
		if p.term != m.term {
			return 0
		}
		return p.confirmed
	})
}

// enforceLimit holds back the time beyond the limit.
func (m *timedMachine) enforceLimit(now time.Duration) {
	m.raiseLimit(now)
	if m.heldBack == 0 {
		m.heldAt = now
	}
	excess := max(0, now+m.shift-m.limit)
	m.shift -= excess
	m.heldBack += excess
}

// settleHeldBack counts the time that a majority has confirmed by now. It drops the rest once they have
// had enough time to report it.
func (m *timedMachine) settleHeldBack(now time.Duration) {
	if reached := m.confirmedByMajority(now); reached > now+m.shift {
		confirmed := min(reached-now-m.shift, m.heldBack)
		m.shift += confirmed
		m.heldBack -= confirmed
	}
	if now-m.heldAt < maxLead {
		return
	}
	if m.ignored <= largeJump && m.ignored+m.heldBack > largeJump {
		m.log.Warn("the clock of this server runs ahead of the others, so the queue doesn't follow it", "ahead", (m.ignored + m.heldBack).Round(time.Second))
	}
	m.ignored += m.heldBack
	m.heldBack = 0
}

// reachedByMajority returns the latest time that a majority of the members has reached.
func (m *timedMachine) reachedByMajority(own time.Duration, timeOf func(*peerClock) time.Duration) time.Duration {
	byMember := map[node.ID]time.Duration{m.env.ID(): own}
	for _, id := range m.members() {
		if p := m.peers[id]; p != nil {
			byMember[id] = timeOf(p)
		} else if id != m.env.ID() {
			byMember[id] = 0
		}
	}
	times := slices.Sorted(maps.Values(byMember))
	return times[(len(times)-1)/2]
}

// Apply implements rsm.StateMachine. It logs if the first command of this leader makes the time jump.
func (m *timedMachine) Apply(command []byte) []byte {
	before := m.Now()
	response := m.Machine.Apply(command)
	m.responseBytes = len(response)
	m.unsavedBytes += len(command)
	if m.agreed > 0 && m.Now() >= m.agreed {
		m.agreed = 0
		if jump := m.Now() - before; jump > largeJump {
			m.log.Warn("the queue was down, and this time counts for the expiry of messages and sessions", "downtime", jump.Round(time.Second))
		}
	}
	return response
}

// follow corrects the estimate when the state machine's time has advanced. Just after a pause, that time
// may still lack the pause, and a new leader would need the estimate.
func (m *timedMachine) follow(upgraded bool) {
	now := m.env.Now()
	if m.current && now-m.followedAt > maxLead {
		m.keptUntil = now + maxLead
	}
	m.followedAt = now
	if now < m.keptUntil {
		m.seen = m.Now()
	}
	if m.Now() == m.seen || !m.current || !upgraded {
		return
	}
	m.known = true
	m.seen = m.Now()
	m.offset = m.seen - now
	m.save()
}

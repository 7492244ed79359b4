package mq

import (
	"encoding/binary"
	"time"
)

// stamp is the timestamp that a leader adds to a command.
type stamp struct {
	term uint64 // the leader's term; zero if the command has no timestamp
	now  time.Duration
}

// stampBytes is the length of the timestamp at the beginning of every command. Clients
// leave it empty.
const stampBytes = 8 + 8

func (s stamp) put(b []byte) {
	binary.LittleEndian.PutUint64(b, s.term)
	binary.LittleEndian.PutUint64(b[8:], uint64(s.now))
}

// cutStamp decodes the timestamp of a command and returns the rest of the command.
func cutStamp(b []byte) (s stamp, rest []byte, ok bool) {
	if len(b) < stampBytes {
		return stamp{}, nil, false
	}
	s.term = binary.LittleEndian.Uint64(b)
	s.now = time.Duration(binary.LittleEndian.Uint64(b[8:]))
	return s, b[stampBytes:], true
}

// clock is the time of the state machine. It starts at zero and never goes back. It
// advances by the time between two commands with timestamps of the same leader.
//
// Timestamps of different leaders are never compared, so differences between their
// clocks don't matter. A change of leader costs only the time between the old leader's
// last command and the new leader's first: leases last longer by that time. A command
// may come after commands of a later term. Its timestamp is ignored, because that time
// has already been counted. This happens in Paxos if a server becomes leader again and
// finds an old command that only it had; a Raft log would no longer contain the
// command.
//
// If a leader's clock jumps forwards, leases end early by the length of the jump, once.
// Apart from a clock that runs too fast, nothing else ends leases early. If the clock
// jumps backwards, time stands still until the clock has caught up or another server
// leads. If every forward jump counted, a clock that jumps back and forth would advance
// the time without limit.
//
// Only a leader that uses KnownTime adds the time since the last one.
type clock struct {
	now     time.Duration
	term    uint64        // the highest in a timestamp
	reading time.Duration // the highest timestamp of that term's leader
}

// endOfTime is the last moment of the clock. Deadlines are at most maxAge later, so
// they don't overflow.
const endOfTime = time.Duration(1 << 62)

// maxAge is the longest duration that an option may have.
const maxAge = 10 * 365 * 24 * time.Hour

// KnownTime is for a leader that knows what the time of the state machine should be. It passes that
// time plus KnownTime to [Machine.Stamp], during its whole term. Its first command then advances
// the state machine to that time, so that the time without a leader is counted too.
const KnownTime = endOfTime

// advance updates the time from a command's timestamp. It returns how much of the new time has
// passed without a leader.
func (c *clock) advance(s stamp) (outage time.Duration) {
	switch {
	case s.term < c.term: // or zero
	case s.term > c.term:
		c.term, c.reading = s.term, s.now
		if s.now > KnownTime+c.now {
			outage = s.now - KnownTime - c.now
			c.now += outage
		}
	case s.term > 0 && s.now > c.reading:
		if passed := s.now - c.reading; passed > 0 && passed < endOfTime-c.now { // avoids overflows
			c.now += passed
		}
		c.reading = s.now
	}
	return outage
}

// discountOutage keeps unused queues and silent producers longer by a time in which clients could not reach
// the service. RabbitMQ doesn't count such time for x-expires either.
func (m *Machine) discountOutage(outage time.Duration) {
	for _, q := range m.queues.sorted {
		if q.options.Expires > 0 {
			q.used += outage
		}
	}
	for p := m.producers.oldest; p != nil; p = p.newer {
		p.lastSeen += outage
	}
	m.topics.Excuse(outage)
}

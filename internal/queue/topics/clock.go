package topics

import (
	"math"
	"slices"
	"time"
)

// A replicated state machine cannot use timers, because they would fire between different commands
// on different servers. Instead, everything that can expire stores a deadline in replicated time.
// The leader calls Due to find the next deadline and advances the clock through the log, and each
// server then calls Expire.

// never is later than any deadline.
const never = time.Duration(math.MaxInt64)

// Due returns the time by which Expire must next be called. The result may be earlier than
// necessary.
func (m *Machine) Due() time.Duration {
	if m.Unused() {
		return never
	}
	return m.due
}

// Expire processes all deadlines that have passed: first transactions, then group members and
// groups, and finally records and producers.
func (m *Machine) Expire() {
	if !m.passed(m.Due()) {
		return
	}
	m.due = never // each step below reschedules its remaining deadlines
	m.expireTransactions()
	m.expireGroups()
	for _, t := range m.Topics {
		for _, p := range t.Partitions {
			m.applyRetention(t, p)
			m.expireProducers(p)
			m.scheduleCleaning(t, p)
		}
	}
}

// Excuse extends all group and member deadlines by the length of an outage during which clients
// could not reach the service. Otherwise, a long leader election would evict every member. Kafka
// similarly restarts the sessions when the group coordinator changes.
func (m *Machine) Excuse(outage time.Duration) {
	for _, g := range m.Groups {
		g.Deadline += outage
		for _, member := range slices.Concat(g.Members, g.Invited) {
			member.Deadline += outage
		}
	}
}

// passed reports whether the replicated clock has reached deadline.
func (m *Machine) passed(deadline time.Duration) bool { return deadline <= m.Env.Now() }

// schedule ensures that Expire runs no later than deadline.
func (m *Machine) schedule(deadline time.Duration) { m.due = min(m.due, deadline) }

// newDeadline returns the deadline for a timeout that starts now, and schedules it.
func (m *Machine) newDeadline(timeout time.Duration) time.Duration {
	deadline := m.Env.Now() + timeout
	m.schedule(deadline)
	return deadline
}

// setWallClock records the wall-clock time that a server included in a command, in Unix
// milliseconds. Zero means unknown and is ignored. Records need real timestamps, but the state
// machine must not read a clock itself.
func (m *Machine) setWallClock(unixMilli int64) {
	if unixMilli > 0 {
		m.Origin = unixMilli - m.Env.Now().Milliseconds()
	}
}

// timestamp returns the estimated wall-clock time in Unix milliseconds, for use in records.
func (m *Machine) timestamp() int64 { return m.Origin + m.Env.Now().Milliseconds() }

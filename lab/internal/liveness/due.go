package liveness

import (
	"slices"
	"time"

	"quorumlab/lab/internal/schedules"
	"quorumlab/node"
	"quorumlab/sim"
)

// AfterFaults returns when all faults have ended or a quorum was healed, and the service has had time to
// recover. It returns false if a fault never ends and no quorum is healed. Then an outage may last forever.
func (l Limits) AfterFaults(faults sim.Schedule) (from time.Duration, ends bool) {
	var last time.Duration
	for _, f := range faults {
		start, end := f.Window()
		if schedules.IsHeal(f) {
			return start + l.Settle, schedules.HealsNewMembers(faults)
		}
		last = max(last, end)
	}
	return last + l.Settle, !slices.ContainsFunc(faults, schedules.IsEndless)
}

// DueBy returns the time from which a schedule requires an answer to every operation, or false if there is none.
func (l Limits) DueBy(faults sim.Schedule) (from time.Duration, due bool) {
	if l.Due > 0 {
		return l.Due, true
	}
	return l.AfterFaults(faults)
}

// DueFrom is DueBy, except if the run shows that the faults were not over: a heal has left
// too much broken, or a clock is still far behind.
func (r *Run) DueFrom() (from time.Duration, due bool) {
	from, due = r.DueBy(r.Faults)
	if !due || r.TrustsSchedule || r.Due > 0 || len(r.Periods) == 0 {
		return from, due
	}
	last := r.lastPeriod()
	if last.ClocksCaughtUp > from-r.Settle/2 && !r.IsPrograms {
		return from, false
	}
	healed, heals := schedules.HealedTarget(r.Faults)
	if !heals || healed.Includes(sim.Clients) && schedules.ServersIn(healed, r.Servers).Count() >= r.Needed {
		return from, true
	}
	return from, !last.ClientDown && len(last.Healthy) >= r.Needed && last.From+r.Settle <= from
}

// deadlineIn returns when service is due in a period. A server whose clock was set back may wait for a
// deadline that it has computed before.
func (l Limits) deadlineIn(p sim.Period) time.Duration {
	return max(p.From, p.ClocksCaughtUp) + l.Settle
}

// Core returns the servers that can work together in a period, if only slowly.
func Core(p sim.Period) []node.ID {
	if p.Disturbed {
		return p.Slowed
	}
	return p.Healthy
}

// HasQuorum reports whether enough members are in the core of a period.
func (s Service) HasQuorum(p sim.Period) bool { return s.membersInCore(p) >= s.Needed }

// membersInCore leaves out the spare servers.
func (s Service) membersInCore(p sim.Period) (count int) {
	for _, id := range Core(p) {
		if int(id) <= s.Servers {
			count++
		}
	}
	return count
}

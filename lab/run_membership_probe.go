package lab

import (
	"fmt"
	"slices"
	"time"

	"quorumlab/lab/internal/schedules"
	"quorumlab/node"
	"quorumlab/rsm"
	"quorumlab/sim"
)

// A cluster can serve its clients forever and still be unable to change its members: an
// abandoned change stays under way, or the cluster never leaves a joint configuration, and it
// refuses all later changes. So when the faults are over, the reconfigurer probes: it asks for
// one server more or less until a change succeeds.
//
// A change may also take long for good reasons. A new server first catches up (Ongaro's
// dissertation, §4.2.1). That takes a while if the log is long, the leader sends two entries per
// round trip, and the members keep adding more. So the probe waits while a new server makes
// progress.

// membershipProbe is the state of the probe. The zero value doesn't probe.
type membershipProbe struct {
	from       time.Duration    // when it begins
	members    func() []node.ID // as the leader reports them; none if there is no leader, or they are changing
	candidates []node.ID        // healthy machines, which may become members
	applied    func() []uint64  // the last log entry that each machine has applied
	before     []uint64         // the same, at the last look
	learnt     time.Duration    // when a new server was last seen to make progress
	begun      bool
	last       string // the last answer, in words
	done       bool   // a change succeeded
}

// probing reports whether the probe has begun and no change has succeeded since.
func (r *reconfigurer) probing() bool {
	return r.probe.from > 0 && !r.probe.done && r.now() >= r.probe.from
}

// sendProbe repeats the request, or makes a new one if the last was answered. A new request
// starts from the current members. Older requests may include a machine that has been lost
// since, and could then never succeed.
func (r *reconfigurer) sendProbe() {
	if !r.probe.begun {
		r.probe.begun = true
		r.requests = 0
		r.recipients = r.machines
	}
	r.probe.watch(r.now())
	if r.requests == 0 {
		r.members = r.probe.members() // answers may have been lost
		if len(r.members) == 0 {
			r.env.SetTimer(0, requestInterval/4)
			return
		}
		r.request = r.log.newChange(r.step())
	}
	r.send()
}

// watch notices when a server that is no member yet makes progress. It must still be behind
// the point that the first server had reached at the last look.
func (p *membershipProbe) watch(now time.Duration) {
	members, before := p.members(), p.before
	p.before = p.applied()
	if len(members) == 0 || before == nil {
		return
	}
	first := slices.Max(before)
	for i, to := range p.before {
		if !slices.Contains(members, node.ID(i+1)) && before[i] < to && to < first {
			p.learnt = now
		}
	}
}

// step returns the members with one healthy machine more, or one machine less. Lost machines
// leave first. If neither is possible, it returns the current members.
func (r *reconfigurer) step() []node.ID {
	var steps [][]node.ID
	for i, id := range r.members {
		less := slices.Delete(slices.Clone(r.members), i, i+1)
		switch {
		case !r.allowed(less):
		case r.isLost(id):
			return less
		default:
			steps = append(steps, less)
		}
	}
	for _, id := range r.probe.candidates {
		if !slices.Contains(r.members, id) {
			steps = append(steps, append(slices.Clone(r.members), id))
		}
	}
	if len(steps) == 0 {
		return r.members
	}
	return steps[r.env.Rand().IntN(len(steps))]
}

// probeCompleted takes the answer to a probe.
func (r *reconfigurer) probeCompleted(reply rsm.AdminReply) {
	switch reply.Status {
	case rsm.OK:
		r.probe.done = true
		r.changed()
		r.wait()
	case rsm.Refused:
		r.probe.last, r.requests = "refused: "+reply.Reason, 0
		r.env.SetTimer(0, requestInterval/4)
	}
}

// recoveryWindow returns when the faults are over, and by when a membership change must have
// succeeded: when service is due, plus the time for two clients that wait one after the other.
func (p *plan) recoveryWindow(faults sim.Schedule) (from, until time.Duration, judged bool) {
	due, judged := p.limits().AfterFaults(faults)
	from = max(due, p.Due) - p.Settle
	return from, from + p.Settle + 2*p.timeout(), judged && !p.SafetyOnly && p.checksServers
}

// membershipStuck describes why a membership change is overdue, or is empty.
func (s *simulation) membershipStuck() string {
	p := &s.probe
	_, until, judged := s.plan.recoveryWindow(s.faults)
	if !judged || p.from == 0 || p.done || s.world.Now() < until {
		return ""
	}
	if now := s.world.Now(); now >= until+catchUpLimit && now < p.learnt+time.Second {
		return "" // a new server is still catching up, long after the clients have stopped
	}
	for _, id := range schedules.Servers(s.plan.Servers + s.plan.Spares) {
		if _, lost := schedules.LostMachines(s.faults)[id]; !lost && !s.world.Healed(id) {
			return "" // a broken machine may be a member
		}
	}
	return fmt.Sprintf("Administrator: membership changes were requested from %v on, and none had succeeded by %v; the last answer was %q",
		p.from, s.world.Now(), p.last)
}

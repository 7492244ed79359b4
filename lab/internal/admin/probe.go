package admin

import (
	"slices"
	"time"

	"quorumlab/node"
	"quorumlab/rsm"
)

// A cluster can serve clients indefinitely and yet be unable to change its membership. For example,
// an abandoned change may remain pending, or the cluster may never leave a joint configuration, so
// that it rejects all later changes. Once the faults have ended, the reconfigurer therefore probes
// the cluster by asking it to add or remove one server until a change succeeds.
//
// A change can also be legitimately slow, because a new server must first catch up (Ongaro's
// dissertation, §4.2.1). This takes a while if the log is long, the leader sends only two entries
// per round trip, and the log keeps growing, or if a snapshot has many chunks. The probe therefore
// keeps waiting as long as a new server is making progress.

// Probe tracks the check that the membership can still change after the faults. The zero
// value disables the probe.
type Probe struct {
	From       time.Duration     // time at which probing starts
	Members    func() []node.ID  // members according to the leader; empty without a leader or during a change
	Candidates []node.ID         // healthy machines that may be added as members
	Applied    func() []uint64   // returns each machine's last applied index
	before     []uint64          // result of Applied at the previous poll
	Copied     func(node.ID) int // returns how many bytes of an incoming snapshot a machine has received
	maxCopied  map[node.ID]int   // maximum result of Copied since each machine's applied index last rose
	Learnt     time.Duration     // when a new server was last seen making progress
	begun      bool
	Last       string // description of the last rejection
	Done       bool   // whether a change has succeeded
}

// probing reports whether the probe has started and is still waiting for a change to succeed.
func (r *reconfigurer) probing() bool {
	return r.probe.From > 0 && !r.probe.Done && r.now() >= r.probe.From
}

// sendProbe retries the pending request, or creates a new request if the previous one received a
// response. A new request is based on the current membership, because an older request may include
// a machine that has since been lost, and could then never succeed.
func (r *reconfigurer) sendProbe() {
	if !r.probe.begun {
		r.probe.begun = true
		r.requests = 0
		r.recipients = r.machines
	}
	r.probe.watch(r.now())
	if r.requests == 0 {
		r.members = r.probe.Members() // refresh the membership, since responses may have been lost
		if len(r.members) == 0 {
			r.env.SetTimer(0, RequestInterval/4)
			return
		}
		r.request = r.log.NewChange(r.step())
	}
	r.send()
}

// watch notes the time if a joining server has applied more entries or copied more of a snapshot
// since the previous poll, so that a slow membership change is not reported as stuck. Progress counts
// only while that server is still behind the highest index seen at the previous poll.
func (p *Probe) watch(now time.Duration) {
	members, before := p.Members(), p.before
	p.before = p.Applied()
	if len(members) == 0 || before == nil {
		return
	}
	first := slices.Max(before)
	for i, to := range p.before {
		id := node.ID(i + 1)
		if before[i] < to {
			delete(p.maxCopied, id)
		}
		hasAdvanced := p.noteCopied(id) || before[i] < to
		if !slices.Contains(members, id) && hasAdvanced && to < first {
			p.Learnt = now
		}
	}
}

// noteCopied reports whether a machine has received more of a snapshot than before. A copy that keeps
// restarting is not progress.
func (p *Probe) noteCopied(id node.ID) bool {
	copied := p.Copied(id)
	if copied <= p.maxCopied[id] {
		return false
	}
	if p.maxCopied == nil {
		p.maxCopied = make(map[node.ID]int)
	}
	p.maxCopied[id] = copied
	return true
}

// step returns the current membership with one healthy machine added or one machine removed,
// removing lost machines first. If neither is possible, it returns the membership unchanged.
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
	for _, id := range r.probe.Candidates {
		if !slices.Contains(r.members, id) {
			steps = append(steps, append(slices.Clone(r.members), id))
		}
	}
	if len(steps) == 0 {
		return r.members
	}
	return steps[r.env.Rand().IntN(len(steps))]
}

// probeCompleted handles the response to a probe request.
func (r *reconfigurer) probeCompleted(reply rsm.AdminReply) {
	switch reply.Status {
	case rsm.OK:
		r.probe.Done = true
		r.changed()
		r.wait()
	case rsm.Refused:
		r.probe.Last, r.requests = "rejected: "+reply.Reason, 0
		r.env.SetTimer(0, RequestInterval/4)
	}
}

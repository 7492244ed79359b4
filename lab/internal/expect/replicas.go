package expect

import (
	"cmp"
	"slices"
	"time"

	"quorumlab/linearizability"
	"quorumlab/node"
	"quorumlab/sim"
)

// replica is a server at a moment.
type replica struct {
	id      node.ID
	up      bool
	applied uint64
	members []node.ID
}

// sampleBefore takes the samples that were due before a time. No server has changed since then.
func (r *Recorder) sampleBefore(now time.Duration) {
	for len(r.due) > 0 && r.due[0] < now {
		r.samples[r.due[0]] = r.sample()
		r.due = r.due[1:]
	}
}

func (r *Recorder) sample() (all []replica) {
	for _, id := range r.servers {
		var status node.Status
		h := r.world.Handler(id)
		if server, ok := h.(node.StatusReporter); ok {
			status = server.Status()
		}
		all = append(all, replica{id, h != nil, status.Applied, slices.Clone(status.Members)})
	}
	return all
}

func furthest(all []replica) replica {
	return slices.MaxFunc(all, func(a, b replica) int { return cmp.Compare(a.applied, b.applied) })
}

// CaughtUp checks that by a moment, some servers have applied what any server had applied at an earlier one. The
// recorder must have sampled both.
func (r *Run) CaughtUp(earlier, by time.Duration, target sim.Target) Outcome {
	if by > r.Length {
		return endsTooEarly
	}
	r.sampleBefore(r.Length + 1)
	goal := furthest(r.samples[earlier])
	servers, whyNone := r.resolve(target, by, by)
	if members := furthest(r.samples[by]).members; target == sim.All && len(members) > 0 {
		servers = members // spares apply nothing
	}
	isAnswered := func(q Request) bool { return q.Outcome == linearizability.OutcomeOK && q.Ended <= earlier }
	switch {
	case servers == nil:
		return untested("%s", whyNone)
	case !slices.ContainsFunc(r.Requests, isAnswered):
		return untested("No request was answered by %s, so there was nothing to catch up with. Choose a later time.", rounded(earlier))
	case goal.applied == 0:
		return untested("No running server reported an applied entry at %s. Report Applied in the method Status of node.StatusReporter, or choose a later time.", rounded(earlier))
	}
	for _, server := range r.samples[by] {
		switch {
		case !slices.Contains(servers, server.id):
		case !server.up:
			return broken(by, "%s was down", sim.Name(server.id))
		case server.applied < goal.applied:
			const behind = "%s had applied the log only up to entry %d, and %s had reached entry %d at %s"
			return broken(by, behind, sim.Name(server.id), server.applied, sim.Name(goal.id), goal.applied, rounded(earlier))
		}
	}
	return Outcome{}
}

package expect

import (
	"cmp"
	"slices"
	"time"

	"quorumlab/internal/text/blame"
	"quorumlab/node"
	"quorumlab/sim"
)

// replica is the state of a server at one point in time.
type replica struct {
	id      node.ID
	up      bool
	applied uint64
	members []node.ID
}

// sample is the state of all servers at one point in time.
type sample struct {
	servers  []replica
	furthest replica // most advanced replica so far, which may have crashed since
}

// sampleBefore takes all samples that were scheduled before now. Taking them late is safe, because
// no server has changed state in the meantime.
func (r *Recorder) sampleBefore(now time.Duration) {
	for len(r.due) > 0 && r.due[0] < now {
		all := r.sample()
		r.samples[r.due[0]] = sample{all, r.furthest}
		r.due = r.due[1:]
	}
}

// sample returns the current state of each server, and updates the most advanced replica.
func (r *Recorder) sample() (all []replica) {
	for _, id := range r.servers {
		var status node.Status
		h := r.world.Handler(id)
		if server, ok := h.(node.StatusReporter); ok {
			status = server.Status()
		}
		all = append(all, replica{id, h != nil, status.Applied, slices.Clone(status.Members)})
	}
	r.furthest = furthest(append(all, r.furthest))
	return all
}

func furthest(all []replica) replica {
	return slices.MaxFunc(all, func(a, b replica) int { return cmp.Compare(a.applied, b.applied) })
}

// CaughtUp checks that, at time by, the target servers have applied every entry that any server had
// applied at time earlier. Both times must have been passed to [NewRecorder].
func (r *Run) CaughtUp(earlier, by time.Duration, target sim.Target) Outcome {
	if by > r.Length {
		return endsTooEarly
	}
	r.sampleBefore(r.Length + 1)
	return r.withAnyFollowers(target, by, by, func(target sim.Target) Outcome { return r.caughtUp(earlier, by, target) })
}

func (r *Run) caughtUp(earlier, by time.Duration, target sim.Target) Outcome {
	goal := r.samples[earlier].furthest
	servers, whyNone := r.resolve(target, by, by)
	// Spare and removed servers apply no entries, so they are checked only if the target names them.
	members := r.samples[by].furthest.members
	if _, named := target.Machines(); !named && servers != nil && len(members) > 0 {
		servers = slices.DeleteFunc(slices.Clone(servers), func(id node.ID) bool { return !slices.Contains(members, id) })
		if len(servers) == 0 {
			return untested("None of the selected servers is a member at %s. Select a current member.", rounded(by))
		}
	}
	for _, server := range r.samples[by].servers {
		switch {
		case !slices.Contains(servers, server.id):
		case !server.up:
			return broken(by, "%s was down", blame.Server(server.id))
		case server.applied < goal.applied:
			const behind = "%s had applied entries only up to index %d, whereas %s had reached index %d by %s"
			return broken(by, behind, blame.Server(server.id), blame.Index(server.applied),
				blame.Server(goal.id), blame.Index(goal.applied), rounded(earlier))
		}
	}
	switch {
	case servers == nil:
		return untested("%s", whyNone)
	case !r.anyResponseBy(earlier):
		return untested("No request had completed by %s, so there was nothing to catch up on. Use a later time.", rounded(earlier))
	case goal.applied == 0 && !r.anyWriteBy(earlier):
		return untested("No write had been acknowledged by %s, so there was nothing to catch up on. Use a workload that includes writes.", rounded(earlier))
	case goal.applied == 0:
		return untested("The servers do not report their applied index. Implement node.StatusReporter and set Status.Applied.")
	}
	return Outcome{}
}

package lab

import (
	"cmp"
	"slices"

	"quorumlab/lab/internal/schedules"
	"quorumlab/linearizability"
	"quorumlab/node"
	"quorumlab/sim"
)

// simulateRequestsAlone finds the listed requests that other faults have prevented. They succeed in a run without those.
func (r *Result) simulateRequestsAlone() {
	if r.Verdict != linearizability.VerdictOK || len(r.plan.dueFaults) == 0 && !r.plan.fixedAreDue {
		return
	}
	r = cmp.Or(r.recovery, r) // the evidence comes from that run
	for _, h := range r.hits {
		if !isRequest(h.Fault) || len(h.Machines) == 0 {
			continue
		}
		if why := r.whyNotGranted(h); (why == noTransfer || why == noChange) && r.simulateAlone(h) {
			r.requests.prevented = append(r.requests.prevented, h.Fault)
		}
	}
}

// simulateAlone reports whether a request takes place without the other faults.
func (r *Result) simulateAlone(h sim.Hit) (succeeds bool) {
	start, _ := h.Fault.Window()
	earlier := r.changesBefore(start)
	inTime := slices.DeleteFunc(slices.Clone(r.Faults), schedules.BeginsAfter(start+requestTime))
	if len(inTime) <= len(earlier)+1 {
		return false // there are none
	}
	try := func(successor node.ID) (whyNot string) {
		request := schedules.WithField(h.Fault, "Target", sim.Machine(successor))
		alone := r.plan.variant(append(slices.Clip(earlier), request), r.plan.Duration).withoutChecks()
		alone.giveUpAt = start + requestTime + alone.electionTime()
		s := alone.setUp()
		_ = s.run() // only the answer to the request matters
		control := s.result()
		if len(control.hits) <= len(earlier) {
			return noChange
		}
		return control.whyNotGranted(control.hits[len(earlier)])
	}
	whyNot := try(h.Machines[0])
	others := slices.DeleteFunc(r.membersBefore(start), func(id node.ID) bool { return id == h.Machines[0] })
	if whyNot == alreadyLeader && len(others) > 0 { // only in that run
		whyNot = try(others[0])
	}
	return whyNot == ""
}

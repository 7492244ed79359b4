package lab

import (
	"cmp"
	"math"
	"slices"
	"time"

	"quorumlab/lab/internal/admin"
	"quorumlab/lab/internal/schedules"
	"quorumlab/linearizability"
	"quorumlab/node"
	"quorumlab/sim"
)

// Runs are deterministic and each fault has its own random stream, so we can find out whether a
// fault took effect by repeating the run without it. The repeated run uses the same plan and only
// suppresses the fault, which leaves the duration, the timeouts and the other faults unchanged.

const (
	// comparisonInterval is the virtual time between comparisons of the two runs.
	comparisonInterval = 10 * time.Millisecond
	// maxMasking is the maximum number of individually ineffective faults among which we look for
	// faults that mask each other, because the search takes a quadratic number of runs.
	maxMasking = 12
)

// simulateWithoutFaults determines which of the listed faults changed the behaviour of the machines
// in a passing run, and stores the outcomes for the run's evidence.
func simulateWithoutFaults(r *Result) {
	if r.Verdict != linearizability.VerdictOK || !r.plan.experiments {
		return
	}
	log := r.plan.effects
	r = cmp.Or(r.recovery, r) // the evidence comes from the recovery run, if there is one
	faults := faultsToSuppress(r)
	r.injected.effective = make(map[sim.Fault]bool)
	var ineffective sim.Schedule
	for _, f := range faults {
		r.injected.effective[f] = log.contains(r.Protocol, f) || differsWithout(r, f)
		if !r.injected.effective[f] {
			ineffective = append(ineffective, f)
		}
	}
	// A fault that took effect in another seed may still be masked in this one. Include it in the
	// search, so that the outcome for the other faults does not depend on the order of the seeds.
	for _, f := range faults {
		if len(ineffective) > 0 && r.injected.effective[f] && log.contains(r.Protocol, f) && !differsWithout(r, f) {
			ineffective = append(ineffective, f)
		}
	}
	resolveMasking(r, slices.DeleteFunc(faults, func(f sim.Fault) bool { return !slices.Contains(ineffective, f) }))
	for f, effective := range r.injected.effective {
		if effective {
			log.add(r.Protocol, f)
		}
	}
}

// faultsToSuppress returns the listed faults that need an experiment. It omits administrative
// requests, which must complete, and faults that have already failed a requirement, such as finding
// a leader.
func faultsToSuppress(r *Result) (faults sim.Schedule) {
	p := &r.plan
	listed := setOf(p.dueFaults)
	if p.fixedAreDue {
		for f := range p.fixedFaults(p.faultsOf(r.Seed)) {
			listed[f] = true
		}
	}
	if len(listed) == 0 || len(listed) > maxNamedFaults { // beyond the limit, evidence is grouped by kind
		return nil
	}
	written := r.writtenFaults()
	for _, h := range r.injected.hits {
		f := h.Fault
		switch {
		case !listed[cmp.Or(written[f], f)], slices.Contains(faults, f):
		case sim.TraitsOf(f).MayBeIgnored, isRequest(f), isRepair(f) && !restartsMachines(f):
		case r.missedLeader(h), r.recordOfHit(h).Obstacle != "":
		// With shuffled ties, even dropping a message to a crashed server reorders later events, so
		// a difference cannot overrule the direct check.
		case p.World.ShuffleTies && !r.hadIntendedEffect(h):
		default:
			faults = append(faults, f)
		}
	}
	return faults
}

// resolveMasking takes faults that make no difference individually, and marks as effective those
// that only mask each other, such as a partition and total loss on the same links. A fault
// qualifies if it makes a difference after as many of the others as possible have been removed
// without changing the run. A fault that never matters therefore gains nothing from the group.
func resolveMasking(r *Result, faults sim.Schedule) {
	if len(faults) < 2 || !differsWithout(r, faults...) {
		return
	}
	for _, f := range faults {
		if r.injected.effective[f] {
			continue
		}
		if len(faults) > maxMasking {
			delete(r.injected.effective, f) // fall back on the direct check
			continue
		}
		var removed sim.Schedule
		for _, other := range faults {
			if more := append(slices.Clip(removed), other); other != f && !differsWithout(r, more...) {
				removed = more
			}
		}
		r.injected.effective[f] = differsWithout(r, append(removed, f)...)
	}
}

// differsWithout reports whether the machines behave differently if the given faults are
// suppressed. It advances both runs side by side, and stops at the first difference.
func differsWithout(r *Result, faults ...sim.Fault) bool {
	p := r.plan.withoutChecks()
	p.choices = r.injected.choices
	from := time.Duration(math.MaxInt64)
	for _, f := range faults {
		start, _ := f.Window()
		from = min(from, start)
	}
	leave := p.guard.Enter()
	defer leave()
	with, without := p.setUp(), p.setUp()
	defer with.close()
	defer without.close()
	without.world.Suppress(faults)
	want, got := with.world.HashBehaviour(from), without.world.HashBehaviour(from)
	for until := from; ; until += comparisonInterval {
		running, failure := with.advanceTo(until)
		if failure != nil {
			return false
		}
		now := with.world.Now()
		if _, failure = without.advanceTo(now); failure == nil {
			failure = without.pass(now) // the run may have ended sooner, because it had fewer faults to wait for
		}
		if failure != nil || got() != want() {
			return true
		}
		if !running {
			return false
		}
	}
}

// simulateRequestsAlone identifies the scheduled leadership transfers and membership changes that
// failed only because of other faults, by retrying each failed request in a run without those
// faults.
func simulateRequestsAlone(r *Result) {
	needsNoEvidence := len(r.plan.dueFaults) == 0 && !r.plan.fixedAreDue
	mayPass := r.Verdict == linearizability.VerdictOK || r.Violation != "" && r.plan.wanted != ""
	if !mayPass || needsNoEvidence {
		return
	}
	r = cmp.Or(r.recovery, r) // the evidence comes from the recovery run, if there is one
	for _, h := range r.injected.hits {
		if !isRequest(h.Fault) || len(h.Machines) == 0 {
			continue
		}
		if why := r.whyNotGranted(h); (why == noTransfer || why == noChange) && simulateAlone(r, h) {
			r.requests.Prevented = append(r.requests.Prevented, h.Fault)
		}
	}
}

// simulateAlone reports whether the request h succeeds in a run whose only other faults are the
// earlier membership changes.
func simulateAlone(r *Result, h sim.Hit) (succeeds bool) {
	start, _ := h.Fault.Window()
	earlier := r.changesBefore(start)
	inTime := slices.DeleteFunc(slices.Clone(r.Faults), schedules.BeginsAfter(start+admin.RequestTime))
	if len(inTime) <= len(earlier)+1 {
		return false // no other fault could have interfered
	}
	try := func(successor node.ID) (whyNot string) {
		request := sim.WithTarget(h.Fault, sim.Machine(successor))
		alone := r.plan.variant(append(slices.Clip(earlier), request), r.plan.Duration).withoutChecks()
		alone.giveUpAt = start + admin.RequestTime + alone.electionTime()
		s := alone.setUp()
		_ = s.run() // only the response to the request matters
		control := s.result()
		if len(control.injected.hits) <= len(earlier) {
			return noChange
		}
		return control.whyNotGranted(control.injected.hits[len(earlier)])
	}
	whyNot := try(h.Machines[0])
	others := slices.DeleteFunc(r.membersBefore(start), func(id node.ID) bool { return id == h.Machines[0] })
	if whyNot == alreadyLeader && len(others) > 0 { // without the other faults, a different server became the leader
		whyNot = try(others[0])
	}
	return whyNot == ""
}

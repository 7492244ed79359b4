package lab

import (
	"fmt"
	"slices"
	"strings"

	"quorumlab/lab/internal/options"
	"quorumlab/node"
	"quorumlab/sim"
)

// explainAssumptions appends an explanation to the violation if the listed faults went beyond what
// disk repair or lease reads assume. Random faults always respect these assumptions.
func (r *Result) explainAssumptions() {
	if r.Violation == "" || r.Protocol.Programs != nil {
		return
	}
	headline, _, _ := strings.Cut(r.Violation, "\n")
	r.Violation = headline + r.whyBeyondRepair() + r.whyLeasesUnsafe() + r.Violation[len(headline):]
}

// whyBeyondRepair returns a sentence to append to the violation if a majority of the members had
// corrupt disks when the run failed. Otherwise, it returns "".
func (r *Result) whyBeyondRepair() string {
	damages := func(f sim.Fault) bool { return sim.TraitsOf(f).Damages }
	if !r.Protocol.Promises().RepairsDisks || !slices.ContainsFunc(r.plan.listedFaults, damages) {
		return ""
	}
	members := r.membersBefore(r.FailedAt())
	corrupt := slices.DeleteFunc(slices.Clone(members), func(id node.ID) bool {
		return !slices.ContainsFunc(r.hits, func(h sim.Hit) bool {
			return damages(h.Fault) && 0 < h.DataLostAt && h.DataLostAt <= r.FailedAt() && slices.Contains(h.Machines, id)
		})
	})
	if len(corrupt) <= len(members)/2 {
		return ""
	}
	return fmt.Sprintf(". The corruption of %s is outside the protocol's fault model, because a server repairs its data "+
		"from a majority of intact disks. Corrupt only a minority of the servers", sim.Machines(corrupt...))
}

// whyLeasesUnsafe returns a sentence to append to the violation if the servers use lease reads, and
// a clock fault began before the run failed. Otherwise, it returns "".
func (r *Result) whyLeasesUnsafe() string {
	changesClock := func(f sim.Fault) bool { return sim.TraitsOf(f).Affects == sim.PartClock }
	if r.plan.Settings.Reads != options.ReadLease || !slices.ContainsFunc(r.plan.listedFaults, changesClock) {
		return ""
	}
	for _, f := range r.Faults {
		if start, _ := f.Window(); changesClock(f) && start <= r.FailedAt() {
			return fmt.Sprintf(". The fault %q may be outside the protocol's fault model, because lease reads assume that clocks "+
				"never jump and that their drift is bounded. Remove the fault, or turn off lease reads", f)
		}
	}
	return ""
}

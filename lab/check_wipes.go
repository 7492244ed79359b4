package lab

import (
	"fmt"
	"slices"
	"strings"

	"quorumlab/lab/internal/schedules"
	"quorumlab/sim"
)

// explainAmnesia appends an explanation to the violation if an earlier fault destroyed synced data
// on which the protocol relies. Such a violation is real, but does not indicate a bug in the
// protocol.
func (r *Result) explainAmnesia() {
	g := r.Protocol.Promises()
	if r.Violation == "" || g.NoDisk || g.MayForget || r.Protocol.Programs != nil {
		return
	}
	i := slices.IndexFunc(r.hits, func(h sim.Hit) bool {
		isPromised := sim.TraitsOf(h.Fault).Damages && g.RepairsDisks
		return !isPromised && 0 < h.DataLostAt && h.DataLostAt <= r.FailedAt()
	})
	if i < 0 {
		return
	}
	f := r.hits[i].Fault
	name := f.String()
	if r.repeat != nil { // faults in a script have no scheduled times
		name = schedules.WithoutTimes(f)
	}
	headline, _, _ := strings.Cut(r.Violation, "\n")
	why := fmt.Sprintf(". The fault %q is outside the protocol's fault model, because %s", name, whyAmnesia(f))
	r.Violation = headline + why + r.Violation[len(headline):]
}

// whyAmnesia explains how the fault f destroys synced data, and suggests an alternative.
func whyAmnesia(f sim.Fault) string {
	switch t := sim.TraitsOf(f); {
	case t.Wipes:
		return "the server restarts without its votes and its log. Crash the server without wiping its disk, or keep it down after the wipe"
	case t.Lies:
		return "the server restarts without data that it had synced. Remove the fault, or keep the server down after its crash"
	}
	return "it corrupts data that the server had synced. Remove the fault, or set Guarantees.RepairsDisks"
}

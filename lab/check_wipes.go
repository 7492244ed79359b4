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
	why := fmt.Sprintf(". The fault %q goes beyond the protocol's promises, because %s", name, whyAmnesia(f))
	r.Violation = headline + why + r.Violation[len(headline):]
}

// whyAmnesia explains how the fault f destroys synced data, and suggests an alternative.
func whyAmnesia(f sim.Fault) string {
	switch t := sim.TraitsOf(f); {
	case t.Wipes:
		return "a server returns without its votes and its log. Use a crash, or a wipe without an end"
	case t.Lies:
		return "a server returns without data that it had synced. Leave it out, or let the server stay down after its crash"
	}
	return "it damages data that a server had synced. Leave it out, or set RepairsDisks in the Guarantees"
}

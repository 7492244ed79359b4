package lab

import (
	"fmt"
	"slices"
	"strings"

	"quorumlab/sim"
)

// explainAmnesia adds to a violation that a server has returned with an empty disk, if the protocol needs its disk.
// The violation is real, but it is no bug.
func (r *Result) explainAmnesia() {
	if g := r.Protocol.Promises(); r.Violation == "" || g.NoDisk || g.MayForget || r.Protocol.Programs != nil {
		return
	}
	i := slices.IndexFunc(r.hits, func(h sim.Hit) bool {
		_, end := h.Fault.Window()
		return sim.TraitsOf(h.Fault).Wipes && len(h.Machines) > 0 && 0 < end && end <= r.FailedAt()
	})
	if i < 0 {
		return
	}
	const why = ". The fault %q goes beyond the protocol's promises, because a server returns without its votes and its log. " +
		"Use a crash, or a wipe without an end"
	headline, _, _ := strings.Cut(r.Violation, "\n")
	r.Violation = headline + fmt.Sprintf(why, r.hits[i].Fault) + r.Violation[len(headline):]
}

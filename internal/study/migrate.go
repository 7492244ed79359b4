package study

import (
	"slices"

	"quorumlab/internal/text/links"
)

// savedStudy is like Study, but for the request in a results file, which may use settings that no
// longer exist. Such a setting is ignored if it was fixed. If it was varied, its values still label
// the saved runs, but do not apply to the scenario.
func (r Request) savedStudy() (Study, error) {
	r.Set = slices.DeleteFunc(slices.Clone(r.Set), links.IsRetired)
	return r.study(links.Retired)
}

// translate updates an outcome that was loaded from a results file. The outcome may be nil.
func (o *outcome) translate() {
	if o == nil {
		return
	}
	if o.Timeline != nil {
		o.Timeline.translate()
	}
	for _, group := range o.groups {
		group.translate()
	}
}

// translate updates a timeline from release 0.16 or earlier, whose Stalls list every unusually long
// wait. Only the first wait is an outage, and only if it starts soon after the fault.
func (tl *timeline) translate() {
	if tl.NormalWait == 0 {
		return
	}
	waits := tl.Stalls
	tl.NormalWait, tl.Stalls = 0, spans{}
	if len(waits.Starts) > 0 && waits.Starts[0] < waits.Ends[0]/2 {
		tl.Stalls = spans{Starts: waits.Starts[:1], Ends: waits.Ends[:1]}
	}
}

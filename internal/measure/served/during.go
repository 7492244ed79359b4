package served

import (
	"fmt"
	"strings"
	"time"

	"quorumlab/sim"
)

// ScaleSetting is the name of the setting that fixes the factor by which a built-in scenario's
// duration and fault times are scaled.
const ScaleSetting = "time-scale"

// DuringSetting is the name of the setting that restricts a study's metrics to a span of time.
const DuringSetting = "measure-during"

// During is a value of [DuringSetting].
type During struct {
	Span
	// Faults selects the time from the start of the first fault to the end of the last fault,
	// instead of Span.
	Faults bool
}

// WholeRun is the value of [DuringSetting] that restricts nothing.
var WholeRun = During{Span: Span{End: Forever}}

// ParseDuring parses "all", "faults", a span such as "1s..3s", or an open span such as "1s..".
func ParseDuring(text string) (During, error) {
	switch text {
	case "all":
		return WholeRun, nil
	case "faults":
		return During{Faults: true}, nil
	}
	invalid := fmt.Errorf("invalid value %.40q; want a span such as 1s..3s or 1s.., faults, or all", text)
	from, until, isSpan := strings.Cut(text, "..")
	start, err := time.ParseDuration(from)
	if !isSpan || err != nil || start < 0 {
		return During{}, invalid
	}
	if until == "" {
		return During{Span: Span{start, Forever}}, nil
	}
	end, err := time.ParseDuration(until)
	switch {
	case err != nil:
		return During{}, invalid
	case end <= start:
		return During{}, fmt.Errorf("invalid value %.40q; want an end after the start", text)
	}
	return During{Span: Span{start, end}}, nil
}

// String returns the canonical spelling of d, which ParseDuring accepts.
func (d During) String() string {
	ascii := func(at time.Duration) string { return strings.ReplaceAll(at.String(), "µ", "u") }
	switch {
	case d.Faults:
		return "faults"
	case d == WholeRun:
		return "all"
	case d.End == Forever:
		return ascii(d.Start) + ".."
	}
	return ascii(d.Start) + ".." + ascii(d.End)
}

// In returns the span that d selects in a run with the given faults. If d selects the faults and
// there are none, it returns the whole run, which serves as a baseline. A fault without a duration,
// such as a clock jump, extends the span only to the time at which it occurs.
func (d During) In(faults sim.Schedule) Span {
	if !d.Faults {
		return d.Span
	}
	span := Span{Start: Forever}
	for _, f := range faults {
		if sim.TraitsOf(f).Marker {
			continue
		}
		start, end := f.Window()
		if end == 0 {
			end = Forever
		}
		span = Span{min(span.Start, start), max(span.End, end)}
	}
	if span.Start == Forever {
		return WholeRun.Span
	}
	return span
}

// Intersect returns the part of s that lies within other. If there is no such part, the result has
// a length of zero.
func (s Span) Intersect(other Span) Span {
	start := max(s.Start, other.Start)
	return Span{start, max(start, min(s.End, other.End))}
}

// restriction records the span to which a Run has been restricted.
type restriction struct {
	span  Span
	whole *Run
}

// Restrict returns a copy of r whose measurement window lies within the span. Gaps and outages are
// still identified in the whole run, and then clipped, so that the outages of adjacent spans add
// up.
func (r *Run) Restrict(span Span) *Run {
	if span == WholeRun.Span {
		return r
	}
	whole := *r
	whole.Window.Start = min(r.Window.Start, r.latestWarmUpFor(span))
	restricted := whole
	restricted.restriction = &restriction{span, &whole}
	restricted.Window = whole.Window.Intersect(span)
	return &restricted
}

// latestWarmUpFor returns the time by which the warm-up must end if only the span is measured. The
// warm-up of a busy cluster is only an estimate, so it must not swallow a span that the user chose.
func (r *Run) latestWarmUpFor(span Span) time.Duration {
	active := max(r.FirstLeader, r.firstStart())
	if span.Start >= active {
		return span.Start
	}
	return active + max(0, min(span.End, r.Window.End)-active)/4
}

// Limits returns the span to which r has been restricted, which by default is all time.
func (r *Run) Limits() Span {
	if r.restriction == nil {
		return WholeRun.Span
	}
	return r.restriction.span
}

// Whole returns r without its restriction.
func (r *Run) Whole() *Run {
	if r.restriction == nil {
		return r
	}
	return r.restriction.whole
}

// gaps returns the whole run's gaps, clipped to the span.
func (x *restriction) gaps() (clipped []Gap) {
	for _, g := range x.whole.Gaps() {
		if within := g.Intersect(x.span); within.Length() > 0 {
			clipped = append(clipped, Gap{within, g.Unfinished && g.End < x.span.End})
		}
	}
	return clipped
}

// outages returns the whole run's outages that overlap the span. They are not clipped.
func (x *restriction) outages(threshold time.Duration) (overlapping []Span) {
	for _, outage := range x.whole.Outages(threshold) {
		if outage.Within(x.span) > 0 {
			overlapping = append(overlapping, outage)
		}
	}
	return overlapping
}

// flow returns the portion of the window over which rates are computed. Only the start of the whole
// run is skipped, because a lull at the start of the span is part of the result.
func (x *restriction) flow(window Span) Span {
	if flow := x.whole.Flow().Intersect(window); flow.Length() > 0 {
		return flow
	}
	return window
}

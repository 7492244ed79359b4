package study

import (
	"cmp"
	"math"
	"slices"
	"time"

	"quorumlab/internal/study/served"
	"quorumlab/internal/text/names"
	"quorumlab/lab"
	"quorumlab/plots/data"
	"quorumlab/sim"
)

// timeline is what a run keeps for a timeline. All times are in milliseconds since the start of the fault.
// The bins are chosen later, because their width depends on all runs.
type timeline struct {
	// From and Until are the ends of the time that is measured.
	From   float64      `json:"from"`
	Until  float64      `json:"until"`
	Faults []timedFault `json:"faults"`
	// Completed has the ends of the jobs that were done, in ascending order.
	Completed packed `json:"completed"`

	// The others are empty unless a measure needs them.
	Done       spans `json:"done,omitzero"`
	Unfinished spans `json:"unfinished,omitzero"`
	GivenUp    spans `json:"givenUp,omitzero"`
	Leaderless spans `json:"leaderless,omitzero"`
	CanLead    bool  `json:"canLead,omitempty"`
}

// timedFault is a fault of a timeline. One that never ends lasts until the clients stop.
type timedFault struct {
	Start float64 `json:"start"`
	End   float64 `json:"end"`
	Kind  string  `json:"kind"`
	Label string  `json:"label"`
}

// spans are periods in the order of their ends.
type spans struct {
	Starts packed `json:"starts"`
	Ends   packed `json:"ends"`
}

func (s *spans) add(span served.Span, zero time.Duration) {
	s.Starts = append(s.Starts, milliseconds(span.Start-zero))
	s.Ends = append(s.Ends, milliseconds(span.End-zero))
}

// isValid reports whether a timeline from a file can be divided into bins.
func (tl *timeline) isValid() bool {
	isPaired := func(s spans) bool { return len(s.Starts) == len(s.Ends) }
	const maxTime = 1e12
	hasZero := -maxTime < tl.From && tl.From <= 0 && 0 < tl.Until && tl.Until < maxTime
	return hasZero && slices.IsSorted(tl.Completed) && isPaired(tl.Done) && isPaired(tl.Unfinished) && isPaired(tl.GivenUp) && isPaired(tl.Leaderless)
}

// faultStarts returns the different moments at which faults begin while clients work, in ascending order. A fault
// that begins with the run is a condition of the whole run, so no moment is before it.
func faultStarts(faults sim.Schedule, duration time.Duration) (starts []time.Duration) {
	for _, f := range faults {
		if start, _ := f.Window(); start > 0 && start < duration {
			starts = append(starts, start)
		}
	}
	slices.Sort(starts)
	return slices.Compact(starts)
}

// burstOf returns the whole seconds in which a publisher of a drawn scenario sends messages at listed times.
func burstOf(s lab.Scenario) (burst served.Span, ok bool) {
	i := slices.IndexFunc(s.Clients, func(l lab.Load) bool { return len(l.Calls) > 0 })
	if i < 0 || !IsQueue(s) {
		return burst, false
	}
	calls := s.Clients[i].Calls
	burst.Start = calls[0].At
	burst.End = burst.Start + (calls[len(calls)-1].At - burst.Start).Truncate(time.Second) + time.Second
	return burst, burst.Start > 0 && burst.Start < s.Duration
}

// alignedEvent names what the timeline is aligned at.
func (s Study) alignedEvent() string {
	if s.alignsAtBurst {
		return "burst"
	}
	return "fault"
}

// alignedFault returns the number of the fault at which the timeline is aligned, from 1.
func (s Study) alignedFault() int { return cmp.Or(s.AlignAt, 1) }

// timeline returns the timeline of a run, or nil if the study has none, or the run lacks its fault.
func (r *run) timeline(s Study) *timeline {
	window := r.served.Window
	starts := faultStarts(r.Faults, window.End)
	burst, hasBurst := burstOf(r.Scenario)
	if s.alignsAtBurst && hasBurst {
		starts = []time.Duration{burst.Start}
	}
	if !s.Timeline || len(starts) < s.alignedFault() {
		return nil
	}
	zero := starts[s.alignedFault()-1]
	l := &timeline{From: milliseconds(r.timelineStart(zero) - zero), Until: milliseconds(window.End - zero)}
	for _, f := range r.Faults {
		start, end := f.Window()
		if end == 0 {
			end = window.End
		}
		if start < window.End {
			l.Faults = append(l.Faults, timedFault{milliseconds(start - zero), milliseconds(end - zero), f.Kind(), f.Label()})
		}
	}
	if hasBurst {
		l.Faults = append(l.Faults, timedFault{milliseconds(burst.Start - zero), milliseconds(burst.End - zero), "burst", "burst"})
	}
	slices.SortStableFunc(l.Faults, func(a, b timedFault) int { return cmp.Compare(a.Start, b.Start) })

	needsSpans := slices.ContainsFunc(s.Measure, Measure.growsWithBacklog)
	byEnd := func(a, b served.Job) int { return cmp.Compare(a.End, b.End) }
	for _, j := range slices.SortedStableFunc(slices.Values(r.served.Waiting()), byEnd) {
		if j.Outcome == data.OK {
			l.Completed = append(l.Completed, milliseconds(j.End-zero))
		}
		switch {
		case !needsSpans:
		case j.Outcome == data.OK:
			l.Done.add(j.Span, zero)
		case j.Outcome == data.Failed:
			l.GivenUp.add(j.Span, zero)
		default:
			l.Unfinished.add(j.Span, zero)
		}
	}

	l.CanLead = indexOf(s.Measure, Leaderless) >= 0 && r.needsLeader()
	if l.CanLead {
		for _, without := range r.leadership.Leaderless {
			l.Leaderless.add(served.Span{Start: without.Start, End: min(without.End, r.Length)}, zero)
		}
	}
	return l
}

// timelineStart returns when the timeline of a run begins. The warm-up of a busy cluster lasts until its first
// fault, but a timeline needs some time before that. So it has at least the second half of the first leader's time.
func (r *run) timelineStart(fault time.Duration) time.Duration {
	elected := min(r.served.FirstLeader, fault)
	return min(r.served.Flow().Start, elected+(fault-elected)/2)
}

// validateTimeline checks that some point has the fault at which the timeline is aligned. Without
// faults, it aligns the timeline at a burst.
func (p *Plan) validateTimeline() error {
	s := p.study
	switch {
	case s.AlignAt < 0:
		return names.Errorf("align-at", "%d is not the number of a fault; want 1 or more", s.AlignAt)
	case s.AlignAt > 0 && !s.Timeline:
		return names.Errorf("align-at", "is only for a timeline; add %s", s.option("--timeline", "Timeline: true"))
	case !s.Timeline:
		return nil
	}
	maxStarts := 0
	for _, at := range p.positions {
		maxStarts = max(maxStarts, maxFaultStarts(at.scenario, s.FirstSeed))
	}
	p.study.alignsAtBurst = maxStarts == 0 && slices.ContainsFunc(p.positions, func(at position) bool {
		_, hasBurst := burstOf(scenarioForSeed(at.scenario, s.FirstSeed))
		return hasBurst
	})
	switch {
	case p.study.alignsAtBurst && s.alignedFault() == 1:
	case maxStarts == 0:
		advice := s.option("choose a scenario such as leader-crash", "give the scenario Faults with a later start")
		return names.Errorf("timeline", "needs a fault that begins after the start and before the clients stop; %s", advice)
	case maxStarts < s.alignedFault():
		return names.Errorf("align-at", "faults begin at only %s; want at most %d", names.Count(maxStarts, "moment"), maxStarts)
	}
	return nil
}

// maxFaultStarts draws faults without running them, so that a study without any is refused at once.
func maxFaultStarts(s lab.Scenario, firstSeed uint64) (maxStarts int) {
	const draws = 100
	for i := range uint64(draws) {
		one := scenarioForSeed(s, firstSeed+i)
		maxStarts = max(maxStarts, len(faultStarts(faultsOf(one, firstSeed+i), one.Duration)))
	}
	return maxStarts
}

// option returns the advice for the command, or that for Go.
func (s Study) option(inCommand, inGo string) string {
	if s.isCommand {
		return inCommand
	}
	return inGo
}

// aligned has the timelines of the runs at one point.
type aligned struct {
	runs []*timeline
	// until has the end of each run's part in the timeline.
	until []float64
	// shades are the faults that have the same distance from the aligned one in all runs.
	shades []Shade
	// isCut means that some runs end before another fault, and endsVary that the shades end at a median.
	isCut, endsVary bool
}

// minTimelineLength is the time after the fault for which a run counts even if other faults begin, in milliseconds.
const minTimelineLength = 1000

// align puts the timelines of some runs together. A later fault that has another distance in each run would be
// smeared into a shallow dip, which no run has. So each run counts only until that fault.
func align(runs []*timeline) (a aligned) {
	a.runs = slices.DeleteFunc(slices.Clone(runs), func(l *timeline) bool { return l == nil })
	if len(a.runs) < FewestSeeds {
		return aligned{}
	}
	for _, f := range a.runs[0].Faults {
		a.addShade(f)
	}
	for _, l := range a.runs {
		until := l.Until
		for _, f := range l.Faults {
			isShaded := slices.ContainsFunc(a.shades, func(s Shade) bool { return s.Start == f.Start/1000 })
			if end := max(f.Start, minTimelineLength); f.Start > 0 && !isShaded && end < until {
				until = end
				a.isCut = true
			}
		}
		a.until = append(a.until, until)
	}
	return a
}

// addShade shades a fault of the first run, if all runs have a fault that begins then.
func (a *aligned) addShade(first timedFault) {
	var ends []float64
	label := first.Label
	for _, l := range a.runs {
		other, ok := l.faultLike(first)
		switch {
		case !ok:
			return
		case other.Kind != first.Kind:
			label = "fault"
		case other.Label != first.Label && label == first.Label:
			label = first.Kind
		}
		if other.End >= l.Until {
			other.End = math.MaxFloat64 // the same in all runs, although they stop at different distances
		}
		ends = append(ends, other.End)
	}
	slices.Sort(ends)
	a.endsVary = a.endsVary || ends[0] != ends[len(ends)-1]
	if shade := (Shade{Start: first.Start / 1000, End: ends[len(ends)/2] / 1000, Label: label}); !slices.Contains(a.shades, shade) {
		a.shades = append(a.shades, shade)
	}
}

// faultLike returns the most similar fault among those that begin together with one of another run.
func (tl *timeline) faultLike(other timedFault) (like timedFault, ok bool) {
	best := 0
	for _, f := range tl.Faults {
		similarity := 0
		for _, same := range []bool{true, f.Kind == other.Kind, f.Label == other.Label, f.End == other.End} {
			if same && f.Start == other.Start {
				similarity++
			}
		}
		if similarity > best {
			like, best = f, similarity
		}
	}
	return like, best > 0
}

// extent returns the time that at least half of the runs cover.
func (a aligned) extent() (from, until float64) {
	if len(a.runs) == 0 {
		return 0, 0
	}
	var starts []float64
	for _, l := range a.runs {
		starts = append(starts, l.From)
	}
	slices.Sort(starts)
	ends := slices.Sorted(slices.Values(a.until))
	enough := a.enoughRuns()
	return starts[enough-1], ends[len(ends)-enough]
}

func (a aligned) enoughRuns() int { return max((len(a.runs)+1)/2, FewestSeeds) }

// covering returns the runs that are measured during a whole bin, or none if these are too few.
func (a aligned) covering(from, until float64) (runs []*timeline) {
	for i, l := range a.runs {
		if l.From <= from && until <= a.until[i] {
			runs = append(runs, l)
		}
	}
	if len(runs) < a.enoughRuns() {
		return nil
	}
	return runs
}

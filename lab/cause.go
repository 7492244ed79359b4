package lab

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"
)

// Cause says when a failing run went wrong.
//
// From any moment of the run, there are many ways to go on. The failure rate of a moment is the share of
// them that fail in the same way. It is low at first, and 100 % once the failure has happened. Where
// it jumps, something went wrong, often long before an invariant or a client noticed.
type Cause struct {
	Finding CauseFinding `json:"finding"`
	CauseJump
	// Also is another jump, if one is about as large. Then both moments were needed.
	Also *CauseJump `json:"also,omitempty"`
	// Curve has the failure rates of all moments that were tried, in their order.
	Curve []CausePoint `json:"curve"`
	// Runs is the number of runs that this took.
	Runs int `json:"runs"`
}

// CauseJump is a moment at which the failure rate jumps.
type CauseJump struct {
	// At is the moment of the jump. If Until is later, the jump is somewhere between them.
	At    time.Duration `json:"at"`
	Until time.Duration `json:"until"`
	// What happened at that moment, most important first, such as a fault.
	What []string `json:"what"`
	// Before and After are the failure rates just before and after it.
	Before Rate `json:"before"`
	After  Rate `json:"after"`
}

// CauseFinding is the result of a search for a cause.
type CauseFinding string

const (
	// CauseFound means that the failure rate jumps at a moment.
	CauseFound CauseFinding = "found"
	// FailsAnyway means that most runs fail, whatever happens from the beginning on.
	FailsAnyway CauseFinding = "anyway"
	// HardlyAgain means that the failure rate is low until the failure itself.
	HardlyAgain CauseFinding = "hardly again"
	// NoJump means that the failure rate rises without a clear jump.
	NoJump CauseFinding = "no jump"
)

// CausePoint is the failure rate of a moment.
type CausePoint struct {
	At time.Duration `json:"at"`
	Rate
}

// maxRunsPerPoint and minRunsPerPoint limit the runs for each moment. They depend on the runs for the whole search.
const (
	maxRunsPerPoint = 24
	minRunsPerPoint = 10
)

// LeastCauseRuns is the fewest runs with which [FindCause] can find anything.
const LeastCauseRuns = 3*minRunsPerPoint + 2*(2*minRunsPerPoint)

// From the failure rate anyway on, no moment is to blame. Up to the rate unlikely, a failure needs a cause.
const (
	inevitableRate = 0.75
	unlikelyRate   = 0.25
)

// FindCause finds out when a failing run went wrong. It repeats the run up to a moment, and draws everything
// random after it again. Only some of the later faults happen. By bisection, it finds the largest jump of
// the failure rate. It makes at most the given number of runs, but at least
// LeastCauseRuns. When the context is done, it returns what it has.
//
// The alternatives stay within what the protocol promises to survive, as in [Shrink]. Only failures of
// the same [Class] count.
func FindCause(ctx context.Context, f Replay, base Scenario, p Protocol, runs int) (*Cause, error) {
	r := f.Run(base, p)
	switch {
	case r.Failure == (Class{}):
		return nil, errors.New("the run does not fail")
	case f.Failure != (Class{}) && r.Failure != f.Failure:
		return nil, fmt.Errorf("the run fails as %v, not as %v", r.Failure, f.Failure)
	}
	s := &causeSearch{alternatives: alternativesOf(r, base), ctx: ctx, timeline: timelineOf(r), left: runs, riseThreshold: minRise, known: -1}
	s.each = min(max(runs/25, minRunsPerPoint), maxRunsPerPoint)
	s.begin()
	if s.points[0].rate() > inevitableRate {
		jump := CauseJump{Before: s.rateOf(s.points[0]), After: s.rateOf(s.points[1])}
		return &Cause{Finding: FailsAnyway, CauseJump: jump, Curve: s.curve(), Runs: s.tried}, nil
	}
	for {
		for s.narrow() {
		}
		i := s.steepest()
		if c := s.cause(r, i); c.Finding != NoJump || !s.narrow() {
			if c.Finding == CauseFound {
				c.Also = s.secondJump(r, i)
			}
			c.Curve, c.Runs = s.curve(), s.tried
			return c, nil
		}
	}
}

// causeSearch is a search for the largest jump.
type causeSearch struct {
	alternatives
	timeline
	ctx           context.Context
	each          int // runs for each moment
	left          int // runs
	points        []causePoint
	tried         int
	riseThreshold float64 // the least rise that is worth a closer look
	known         int     // where the jump begins that is already proved, or -1
}

// causePoint is a moment with its failure rate. The moment is a number of instants: the run stays the same
// up to the last of them.
type causePoint struct {
	kept        int
	times, runs int
}

func (p causePoint) rate() float64 { return float64(p.times) / float64(max(p.runs, 1)) }

// measure runs alternatives. Those with the same number have the same later faults at all moments, which
// makes the rates easier to compare.
func (s *causeSearch) measure(kept, first, count int) causePoint {
	times, runs := s.run(s.ctx, s.after(kept), first, count)
	s.left -= count
	s.tried += count
	return causePoint{kept, times, runs}
}

// begin measures the beginning of the run. If many alternatives fail, it leaves out more of the later
// faults. Then the failure is less likely before its cause.
func (s *causeSearch) begin() {
	var first causePoint
	for _, s.fraction = range []float64{0.5, 0.1, 0} {
		if first = s.measure(0, 0, s.each); first.rate() <= unlikelyRate {
			break
		}
	}
	s.points = []causePoint{first, {len(s.instants), 1, 1}}
}

// minRise is the least rise of the failure rate that may be a jump. A second jump has at least the share
// similar of the largest one.
const (
	minRise = 0.2
	similar = 0.5
)

// narrow measures a moment in the middle of the largest rise. It returns false when nothing is left between
// the ends of that rise, or the runs are used up.
func (s *causeSearch) narrow() bool {
	i := s.steepest()
	middle, ok := s.between(s.points[i].kept, s.points[i+1].kept)
	if !ok || s.rise(i) < s.riseThreshold || s.left < s.each+2*s.proofRuns() || s.ctx.Err() != nil {
		return false
	}
	s.points = slices.Insert(s.points, i+1, s.measure(middle, 0, s.each))
	return true
}

func (s *causeSearch) rise(i int) float64 { return s.points[i+1].rate() - s.points[i].rate() }

// steepest returns the point before the largest rise that isn't known. The last instant, in which the failure
// itself happens, only counts if there is no other rise.
func (s *causeSearch) steepest() int {
	best := len(s.points) - 2
	for i := range s.points[:best] {
		if s.points[i].kept == s.known {
			continue
		}
		if s.rise(i) > s.rise(best) || s.isFailure(best) && s.rise(i) >= minRise || s.points[best].kept == s.known {
			best = i
		}
	}
	return best
}

// isFailure reports whether the failure itself is all that happens after a point.
func (s *causeSearch) isFailure(i int) bool { return s.points[i].kept == len(s.instants)-1 }

// proofRuns is the number of runs for each side of the jump. They are new ones, because the jump was chosen for the
// results of the others.
func (s *causeSearch) proofRuns() int { return 2 * s.each }

// prove measures both sides of a jump with new runs, and describes it.
func (s *causeSearch) prove(r *Result, i int) CauseJump {
	for _, p := range []*causePoint{&s.points[i], &s.points[i+1]} {
		if p.kept < len(s.instants) && s.ctx.Err() == nil {
			*p = s.measure(p.kept, s.each, s.proofRuns())
		}
	}
	j := CauseJump{Before: s.rateOf(s.points[i]), After: s.rateOf(s.points[i+1])}
	j.At, j.Until, j.What = s.describe(r, s.points[i].kept, s.points[i+1].kept)
	return j
}

// mayBeChance reports whether the rates before and after the jump could be the same.
func (j CauseJump) mayBeChance() bool { return j.Before.High >= j.After.Low }

// cause proves the largest jump.
func (s *causeSearch) cause(r *Result, i int) *Cause {
	c := &Cause{Finding: NoJump, CauseJump: s.prove(r, i)}
	switch {
	case c.mayBeChance():
	case !s.isFailure(i):
		c.Finding = CauseFound
	case s.points[i].rate() <= unlikelyRate:
		c.Finding = HardlyAgain
	}
	return c
}

// secondJump looks for a jump that is about as large as the largest one, with the runs that are left.
func (s *causeSearch) secondJump(r *Result, largest int) *CauseJump {
	s.known, s.riseThreshold = s.points[largest].kept, max(similar*s.rise(largest), minRise)
	for s.narrow() {
	}
	i := s.steepest()
	if s.points[i].kept == s.known || s.isFailure(i) || s.rise(i) < s.riseThreshold || s.left < 2*s.proofRuns() {
		return nil
	}
	if j := s.prove(r, i); !j.mayBeChance() && s.rise(i) >= s.riseThreshold {
		return &j
	}
	return nil
}

func (s *causeSearch) curve() (all []CausePoint) {
	for _, p := range s.points {
		all = append(all, CausePoint{s.after(p.kept), s.rateOf(p)})
	}
	return all
}

// rateOf is the failure rate of a point. Once the failure has happened, no run is needed.
func (s *causeSearch) rateOf(p causePoint) Rate {
	if p.kept == len(s.instants) {
		return Rate{Low: 1, High: 1}
	}
	return RateOf(p.times, p.runs)
}

// reportMessages limits what a report spends on the search for a cause: about five seconds of one core. It doesn't
// depend on the speed of the machine, so that equal runs have equal reports.
const (
	reportMessages  = 2_500_000
	programMessages = 250_000 // existing programs take longer for each
	reportRuns      = 250
)

// ShortCause is [FindCause] for reports. It returns nil if the run is too long, or if nothing was found.
func (r *Result) ShortCause() *Cause {
	if r.followsMessages() { // the story of the messages names the cause
		return nil
	}
	if r.premise(false).scope != anyRun { // its faults are given
		return nil
	}
	messages := reportMessages
	if r.Protocol.Programs != nil {
		messages = programMessages
	}
	runs := min(messages/max(r.Stats.MessagesSent, 1), reportRuns)
	if runs < LeastCauseRuns || r.Failure == (Class{}) || !r.Seeded() {
		return nil
	}
	c, err := FindCause(context.Background(), r.Freeze(), r.Scenario, r.Protocol, runs)
	if err != nil {
		return nil
	}
	return c
}

package lab

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"
)

// Cause identifies the point at which a failing run went wrong.
//
// A run can continue in many ways from any point in time. The failure rate at that point is the
// fraction of those continuations that end in the same failure. The rate typically starts low, and
// reaches 100% when the failure occurs. A jump in the rate marks the event that caused the failure,
// often long before an invariant check or a client detected it.
type Cause struct {
	Finding CauseFinding `json:"finding"`
	CauseJump
	// Also is a second jump of comparable size, or nil. If it is set, both events contributed to
	// the failure.
	Also *CauseJump `json:"also,omitempty"`
	// Curve contains the failure rate at every point that was measured, in chronological order.
	Curve []CausePoint `json:"curve"`
	// Runs is the number of runs that the search performed.
	Runs int `json:"runs"`
}

// CauseJump is a point in a run at which the failure rate rises sharply.
type CauseJump struct {
	// At is the time of the jump. If Until is later than At, the jump lies somewhere between the
	// two.
	At    time.Duration `json:"at"`
	Until time.Duration `json:"until"`
	// What describes the events at that time, such as the start of a fault, most important first.
	What []string `json:"what"`
	// Before and After are the failure rates immediately before and after the jump.
	Before Rate `json:"before"`
	After  Rate `json:"after"`
}

// CauseFinding classifies the result of [FindCause].
type CauseFinding string

const (
	// CauseFound means that the failure rate jumps at a specific time.
	CauseFound CauseFinding = "found"
	// FailsAnyway means that most runs fail, even if they diverge from the original at the very
	// start.
	FailsAnyway CauseFinding = "anyway"
	// HardlyAgain means that the failure rate stays low until the failure itself occurs.
	HardlyAgain CauseFinding = "hardly again"
	// NoJump means that the failure rate rises gradually, without a clear jump.
	NoJump CauseFinding = "no jump"
)

// CausePoint is the failure rate at a point in time.
type CausePoint struct {
	At time.Duration `json:"at"`
	Rate
}

// maxRunsPerPoint and minRunsPerPoint bound the number of runs used to measure each point. Within
// these bounds, the number is proportional to the search's total budget.
const (
	maxRunsPerPoint = 24
	minRunsPerPoint = 10
)

// LeastCauseRuns is the minimum number of runs that [FindCause] needs to produce a result.
const LeastCauseRuns = 3*minRunsPerPoint + 2*(2*minRunsPerPoint)

// If the initial failure rate is above inevitableRate, no particular event is responsible. If it is
// at most unlikelyRate, the failure is rare enough to need a specific cause.
const (
	inevitableRate = 0.75
	unlikelyRate   = 0.25
)

// FindCause locates the point at which a failing run went wrong. It replays the run up to a chosen
// time, and then continues with new random numbers and a random subset of the remaining faults. It
// uses binary search to find the largest jump in the rate at which these continuations fail. The
// runs argument is the budget for the search, which should be at least [LeastCauseRuns]. If ctx is
// cancelled, FindCause returns its results so far.
//
// As in [Shrink], the continuations stay within the faults that the protocol guarantees to
// tolerate. Only failures with the same [Class] as the original are counted.
func FindCause(ctx context.Context, f Replay, base Scenario, p Protocol, runs int) (*Cause, error) {
	r := f.Run(base, p)
	switch {
	case r.Failure == (Class{}):
		return nil, errors.New("the run does not fail")
	case f.Failure != (Class{}) && r.Failure != f.Failure:
		return nil, fmt.Errorf("the run fails with %v, but the replay expects %v", r.Failure, f.Failure)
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

// causeSearch holds the state of a search for the largest jump in the failure rate.
type causeSearch struct {
	alternatives
	timeline
	ctx           context.Context
	each          int // number of runs per point
	left          int // number of runs left in the budget
	points        []causePoint
	tried         int
	riseThreshold float64 // minimum rise that is worth narrowing down
	known         int     // kept value at the start of the confirmed jump, or -1
}

// causePoint is a measured failure rate. The point is identified by kept, the number of instants
// that the continuations share with the original run.
type causePoint struct {
	kept        int
	times, runs int
}

func (p causePoint) rate() float64 { return float64(p.times) / float64(max(p.runs, 1)) }

// measure estimates the failure rate after kept instants, using count continuations numbered from
// first. Continuations with the same number keep the same later faults at every point, which makes
// the rates easier to compare.
func (s *causeSearch) measure(kept, first, count int) causePoint {
	times, runs := s.run(s.ctx, s.after(kept), first, count)
	s.left -= count
	s.tried += count
	return causePoint{kept, times, runs}
}

// begin measures the failure rate at the start of the run. If the rate is high, begin reduces the
// fraction of later faults that are kept, so that the failure is unlikely before its cause occurs.
func (s *causeSearch) begin() {
	var first causePoint
	for _, s.fraction = range []float64{0.5, 0.1, 0} {
		if first = s.measure(0, 0, s.each); first.rate() <= unlikelyRate {
			break
		}
	}
	s.points = []causePoint{first, {len(s.instants), 1, 1}}
}

// minRise is the minimum rise in the failure rate that qualifies as a jump. similar is the minimum
// size of a second jump, as a fraction of the largest jump.
const (
	minRise = 0.2
	similar = 0.5
)

// narrow measures a point in the middle of the steepest rise. It returns false if the rise is too
// small or cannot be subdivided, or if the budget is exhausted.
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

// steepest returns the index of the point before the largest rise, ignoring a jump that is already
// confirmed. The final rise, which contains the failure itself, is chosen only if there is no other
// significant rise.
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

// isFailure reports whether the only instant after point i is that of the failure itself.
func (s *causeSearch) isFailure(i int) bool { return s.points[i].kept == len(s.instants)-1 }

// proofRuns returns the number of runs used to confirm each side of a jump. These must be new runs,
// because the earlier runs were used to select the jump and would bias the estimate.
func (s *causeSearch) proofRuns() int { return 2 * s.each }

// prove measures both sides of a jump again with new runs, and describes the events at the jump.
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

// mayBeChance reports whether the confidence intervals before and after the jump overlap.
func (j CauseJump) mayBeChance() bool { return j.Before.High >= j.After.Low }

// cause confirms and classifies the jump that follows point i.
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

// secondJump uses the remaining budget to look for another jump of comparable size. It returns nil
// if there is none.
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

// rateOf returns the failure rate at a point. After the failure has occurred, the rate is 100% by
// definition.
func (s *causeSearch) rateOf(p causePoint) Rate {
	if p.kept == len(s.instants) {
		return Rate{Low: 1, High: 1}
	}
	return RateOf(p.times, p.runs)
}

// reportMessages limits the number of messages that a report may simulate to find a cause, which
// takes about five seconds on one core. Unlike a time limit, it makes the report the same on every
// machine.
const (
	reportMessages  = 2_500_000
	programMessages = 250_000 // real programs take longer per message
	reportRuns      = 250
)

// ShortCause is like [FindCause], but uses a small, fixed budget that is suitable for reports. It
// returns nil if the run is too long for that budget, or if the search does not apply to the run.
func (r *Result) ShortCause() *Cause {
	if r.followsMessages() { // the message timeline already identifies the cause
		return nil
	}
	if r.premise(false).scope != anyRun { // the expectation assumes these exact faults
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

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
	// Also is a second point at which the failure rate rises by a comparable amount, or nil. If it
	// is set, both events contributed to the failure.
	Also *CauseJump `json:"also,omitempty"`
	// Curve contains the failure rate at every point that was measured, in chronological order.
	Curve []CausePoint `json:"curve"`
	// Runs is the number of runs that the search performed.
	Runs int `json:"runs"`
}

// CauseJump is a point in a run at which the failure rate rises sharply.
type CauseJump struct {
	// At is the time at which the failure rate rises. If Until is later than At, the rise lies
	// somewhere between the two.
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
	// NoJump means that the search found no single event at which the failure rate clearly jumps,
	// for example because the rate rises gradually.
	NoJump CauseFinding = "no jump"
)

// CausePoint is the failure rate at a point in time.
type CausePoint struct {
	At time.Duration `json:"at"`
	Rate
}

// maxRunsPerPoint and minRunsPerPoint bound the number of reruns that measure the failure rate in
// each bisection step. Within these bounds, the number is proportional to the search's total
// budget.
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

// causeSearch finds the event that made a run fail. It reruns the simulation with new randomness
// from different points in time, and looks for the point at which the fraction of failing reruns
// rises most sharply.
type causeSearch struct {
	alternatives
	timeline
	ctx           context.Context
	each          int // number of runs per point
	left          int // number of runs left in the budget
	points        []causePoint
	tried         int
	riseThreshold float64 // minimum rise that is worth narrowing down
	known         int     // position (causePoint.kept) of the rise in failure rate that is already confirmed, or -1
}

// causePoint counts how many reruns fail if they match the original run up to a given point. That
// point is kept, the number of distinct event times that they share with the original.
type causePoint struct {
	kept        int
	times, runs int
}

func (p causePoint) rate() float64 { return float64(p.times) / float64(max(p.runs, 1)) }

// measure estimates the failure rate of reruns that match the original run for its first kept event
// times and then diverge. It performs count reruns, numbered from first. Reruns with the same
// number retain the same later faults, which makes the rates at different points easier to compare.
func (s *causeSearch) measure(kept, first, count int) causePoint {
	times, runs := s.run(s.ctx, s.after(kept), first, count)
	s.left -= count
	s.tried += count
	return causePoint{kept, times, runs}
}

// begin measures the baseline failure rate, using reruns that diverge from the original at the very
// start. If many of them fail, it makes the reruns omit more of the faults, so that a later rise in
// the rate stands out.
func (s *causeSearch) begin() {
	var first causePoint
	for _, s.fraction = range []float64{0.5, 0.1, 0} {
		if first = s.measure(0, 0, s.each); first.rate() <= unlikelyRate {
			break
		}
	}
	s.points = []causePoint{first, {len(s.instants), 1, 1}}
}

// The search for a failure's cause narrows down only intervals in which the failure rate rises by
// at least minRise. A second cause must produce a rise of at least minRise, and at least the
// fraction similar of the largest rise.
const (
	minRise = 0.2
	similar = 0.5
)

// narrow performs one bisection step, by measuring the failure rate midway through the interval in
// which it rises most. It returns false if the rise is too small, the interval cannot be split, or
// the budget of runs is exhausted.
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

// steepest returns the index of the measurement after which the failure rate rises most, ignoring a
// rise that is already confirmed. The final rise to 100%, caused by the failure itself, is chosen
// only if there is no other significant rise.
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

// isFailure reports whether measurement i was taken immediately before the failure itself, with no
// other events in between.
func (s *causeSearch) isFailure(i int) bool { return s.points[i].kept == len(s.instants)-1 }

// proofRuns returns the number of runs used to confirm the failure rate before and after a
// suspected cause. These must be new runs, because the earlier runs were used to select the suspect
// and would bias the estimate.
func (s *causeSearch) proofRuns() int { return 2 * s.each }

// prove confirms the rise in failure rate between measurements i and i+1 by repeating both with new
// runs, and describes the events that occur between them.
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

// mayBeChance reports whether the rise in failure rate could be noise, because the confidence
// intervals of the rates before and after it overlap.
func (j CauseJump) mayBeChance() bool { return j.Before.High >= j.After.Low }

// cause confirms the rise in failure rate that follows measurement i, and decides whether it
// identifies the cause of the failure.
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

// secondJump uses the remaining runs to look for a second cause of the failure: another point at
// which the failure rate rises by a comparable amount. It returns nil if there is none.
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
	if r.premise(false).scope != anyRun { // the search omits faults, but the violated expectation assumes all of them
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

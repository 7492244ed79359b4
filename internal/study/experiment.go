package study

import (
	"errors"
	"fmt"
	"math"
	"slices"

	"quorumlab/internal/study/control"
	"quorumlab/internal/study/stats"
	"quorumlab/lab"
	"quorumlab/linearizability"
	"quorumlab/sim"
)

// experiment repeats the seeds of a point with one thing changed.
type experiment struct {
	cause   string // what it removes: "split votes"
	control string // how: "with one candidate at a time"

	rules control.Rules
	// removes selects the faults to leave out, each with its place in the schedule. It may be nil.
	removes    func(index int, f sim.Fault) bool
	noLoss     bool // of the network itself
	isOneFault bool
}

func (e experiment) changes(p lab.Protocol) bool {
	return e.rules.Change(p) || e.removes != nil || e.noLoss
}

func (e experiment) apply(world *sim.Config, faults *sim.Schedule) {
	if e.noLoss {
		world.Network.Loss = 0
		world.Network.Corruption = 0
	}
	var kept sim.Schedule
	for index, f := range *faults {
		if e.removes == nil || !isHarmful(f) || !e.removes(index, f) {
			kept = append(kept, f)
		}
	}
	*faults = kept
}

// controlled is what an experiment has made of one point.
type controlled struct {
	experiment
	original  side
	estimate  Estimate
	breakdown breakdown
}

// shift returns how far the experiment has moved the number.
func (c controlled) shift() float64 { return c.estimate.Value - c.original.estimate().Value }

// maxRepeats limits how often a study repeats the seeds of one protocol at one point.
const maxRepeats = 24

// Runner calls run with 0 to n-1, and returns the first error.
type Runner func(n int, run func(i int) error) error

// investigation makes the experiments of a table. Their runs never enter its plan.
type investigation struct {
	*Table
	runner   Runner
	measures []Measure
	repeats  map[repeatKey][]*outcome // nil if a run has failed
	err      error                    // of the runner
}

type repeatKey struct {
	control            string
	position, protocol int
}

// Investigate makes the control experiments of a complete study with Why. Without them, the table names no cause.
func (t *Table) Investigate(runner Runner) error {
	if !t.plan.study.Why {
		return nil
	}
	in := t.newInvestigation(runner)
	// Differences come first, because the number of experiments is limited.
	for _, search := range []func(*finding){in.findKnownCause, in.findFaults} {
		for _, f := range t.findings() {
			if !f.subject.row.Measure.isCustom {
				search(f)
			}
		}
	}
	t.investigated = in.err == nil
	return in.err
}

func (t *Table) newInvestigation(runner Runner) *investigation {
	in := &investigation{Table: t, runner: runner, repeats: make(map[repeatKey][]*outcome)}
	for _, m := range t.plan.study.Measure {
		if m.isCustom { // a user's function may count its calls, or rely on the faults
			m.of = nil
		}
		in.measures = append(in.measures, m)
	}
	return in
}

// try makes an experiment for a finding. If that is impossible, the result has no number, and so shows nothing.
func (in *investigation) try(f *finding, e experiment, s side) controlled {
	c := controlled{e, s, s.estimate(), s.breakdown()}
	if !e.changes(in.plan.study.Protocols[s.protocol]) {
		return c
	}
	bySeed := in.repeat(e, in.positionOf(s.row), s.protocol)
	if bySeed == nil {
		f.isIncomplete = true
		return controlled{experiment: e, original: s, estimate: noEstimate()}
	}
	m := s.row.Measure
	index := indexOf(in.measures, m)
	c.estimate = estimate(bySeed, m, index)
	c.breakdown = in.breakdownOf(withLeader(bySeed), c.estimate, m, index)
	f.tried = append(f.tried, c)
	return c
}

var errControlFailed = errors.New("a run of a control has failed")

// repeat returns the outcomes of a point in an experiment, or nil. They serve all measures.
func (in *investigation) repeat(e experiment, position, protocol int) []*outcome {
	key := repeatKey{e.control, position, protocol}
	if known, ok := in.repeats[key]; ok || in.err != nil {
		return known
	}
	if len(in.repeats) == maxRepeats {
		in.noteObstacle("The study has reached its limit of experiments. Ask for fewer measures at once.")
		return nil
	}
	in.repeats[key] = nil
	bySeed := in.outcomesAt(position, protocol)
	err := in.runner(in.Seeds, func(i int) (err error) {
		bySeed[i], err = in.runControl(e, in.plan.positions[position], protocol, in.plan.seedOf(i, protocol), bySeed[i])
		return err
	})
	switch {
	case err == nil:
		in.repeats[key] = bySeed
	case errors.Is(err, errControlFailed):
		in.noteObstacle(capitalised(err.Error()) + ".")
	default:
		in.err = err
	}
	return in.repeats[key]
}

func (t *Table) noteObstacle(sentence string) {
	if !slices.Contains(t.obstacles, sentence) {
		t.obstacles = append(t.obstacles, sentence)
	}
}

// runControl makes one run of an experiment. It is only measured: Bites and Expect describe the original.
func (in *investigation) runControl(e experiment, at position, protocol int, seed uint64, original *outcome) (*outcome, error) {
	s, p := at.scenario, in.plan.study.Protocols[protocol]
	if takesChecker(scenarioForSeed(s, seed)) {
		s = s.WithChecker(linearizability.CheckerFast)
	}
	var seen events
	result, err := lab.MeasureChanged(s, e.rules.Apply(p), seed, e.apply, func(w *sim.World) {
		seen = in.plan.observe(w, at, p, seed)
	})
	defer seen.causes.Release()
	if err != nil {
		return nil, fmt.Errorf("%w: %s %s, seed %d: %v", errControlFailed, in.Protocols[protocol], e.control, seed, err)
	}
	result.Faults = original.Causes.faults // they decide where the measurement begins
	return newRun(result, seen).inGroup(in.plan.study.GroupBy, at).outcome(in.measures), nil
}

// pair is what an experiment has made of both sides of a difference.
type pair struct{ subject, other controlled }

func (in *investigation) tryBoth(f *finding, e experiment) pair {
	return pair{in.try(f, e, f.subject), in.try(f, e, f.other)}
}

// halfOfOriginal returns half of the difference without the experiment.
func (p pair) halfOfOriginal() float64 {
	return math.Abs(p.subject.original.estimate().Value-p.other.original.estimate().Value) / 2
}

// remainder returns the difference in the experiment.
func (t *Table) remainder(p pair) Difference {
	return t.plan.compare(p.subject.original.row.Measure, p.other.estimate, p.subject.estimate, 1)
}

// support says how far an experiment explains a difference.
type support int

const (
	unsupported support = iota
	suggested           // the values nearly fit, but their intervals are too wide
	shown
)

// supportOf judges an experiment. It has to remove most of the difference, and to leave one protocol about where
// it was. Otherwise it may just have made both useless, or both trivial.
func (t *Table) supportOf(p pair) support {
	half := p.halfOfOriginal()
	return min(supportWithin(t.remainder(p), half), max(t.supportOfStaying(p.subject, half), t.supportOfStaying(p.other, half)))
}

// supportWithin judges the claim that a difference is no larger than a limit, in either direction.
func supportWithin(d Difference, limit float64) support {
	switch {
	case d.Low >= -limit && d.High <= limit:
		return shown
	case math.Abs(d.Value) <= 1.5*limit && d.Low < limit && d.High > -limit && stats.IsFinite(d.High-d.Low):
		return suggested
	}
	return unsupported
}

func (t *Table) supportOfStaying(c controlled, halfOfDifference float64) support {
	m, before := c.original.row.Measure, c.original.estimate()
	if c.shift() == 0 && slices.Equal(before.bySeed, c.estimate.bySeed) {
		return shown
	}
	margin := t.plan.marginOf(m, before, c.estimate)
	moved := Compare(before, c.estimate, margin, 1)
	limit := min(margin, halfOfDifference)
	// A count near zero moves by a large share of itself, and the margin of a percentage is narrow.
	if !moved.isCertain() || m.margin > 0 {
		limit = max(limit, halfOfDifference/5)
	}
	switch {
	case math.Abs(moved.Value) <= limit:
	case moved.Low < limit && moved.High > -limit:
		return suggested
	default:
		return unsupported
	}
	return supportWithin(moved, max(margin, halfOfDifference))
}

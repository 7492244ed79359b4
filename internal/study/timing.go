package study

import (
	"fmt"
	"slices"
	"time"

	"quorumlab/internal/measure/served"
	"quorumlab/lab"
)

// sharedTiming contains the times that a study imposes on all of its points. Package lab would adapt
// them to each point's settings, so that metrics such as availability would not be comparable. A
// field is zero if the points already agree, or if the study varies it.
type sharedTiming struct {
	scale    int // factor for a built-in scenario's duration and fault times
	duration time.Duration
}

func (t sharedTiming) settings() (all []string) {
	if t.scale > 0 {
		all = append(all, fmt.Sprint(served.ScaleSetting, "=", t.scale))
	}
	if t.duration > 0 {
		all = append(all, fmt.Sprint("duration=", t.duration))
	}
	return all
}

// timed applies the shared timing to the scenario of one point.
func (s Study) timed(scenario lab.Scenario) (lab.Scenario, error) {
	timing := s.timing
	usesFunction := s.Vary.isFunction() || s.By.isFunction()
	if usesFunction && timing.duration > 0 { // a setting would impose the command line's size limits
		scenario.Duration, timing.duration = timing.duration, 0
	}
	return scenario.With(timing.settings()...)
}

// shareTiming gives all positions the fault schedule and the run length of the slowest position.
func (p *Plan) shareTiming() error {
	s := &p.study
	isRandom := func(at position) bool { return at.scenario.Vary != nil }
	hasSeparateDurations := s.hasOldTiming && !s.variesFaults()
	if slices.ContainsFunc(p.positions, isRandom) || hasSeparateDurations {
		return nil
	}
	variesScale := s.Vary.name == served.ScaleSetting || s.By.name == served.ScaleSetting
	if scales := p.scales(); len(scales) > 1 && !s.hasOldTiming && !variesScale {
		s.timing.scale = slices.Max(scales)
		if err := p.createPositions(); err != nil {
			return err
		}
		if scales = p.scales(); len(scales) > 1 { // the duration varies, and the faults must fit into the shortest run
			s.timing.scale = slices.Min(scales)
			return p.createPositions()
		}
	}
	s.timing.duration = p.commonDuration()
	if s.timing.duration > 0 {
		return p.createPositions()
	}
	return nil
}

// scales returns the distinct factors by which the positions' times are scaled.
func (p *Plan) scales() (all []int) {
	for _, at := range p.positions {
		if _, scale := at.scenario.Changed(); !slices.Contains(all, scale) {
			all = append(all, scale)
		}
	}
	return all
}

// commonDuration returns the longest duration in a sample of the runs. It returns zero if all
// positions agree, or if the user specified a duration.
func (p *Plan) commonDuration() (longest time.Duration) {
	differs := false
	for i := range min(p.study.Seeds, DefaultSeeds) {
		var durations []time.Duration
		for _, at := range p.positions {
			duration, isDurationFixed := at.scenario.PlannedDuration(p.seedOf(i, 0))
			if isDurationFixed {
				return 0
			}
			durations = append(durations, duration)
		}
		longest = max(longest, slices.Max(durations))
		differs = differs || slices.Min(durations) < slices.Max(durations)
	}
	if !differs {
		return 0
	}
	return longest
}

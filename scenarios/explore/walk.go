package explore

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"slices"
)

// Walk runs one random schedule of at most the given number of steps. It assigns random priorities,
// derived from seed, to the kinds of step, and always takes the enabled step with the highest
// priority. The changes argument specifies how many times that priority is demoted. If the schedule
// fails, Walk shrinks it until no step can be removed. The report's States field counts the states
// along the walk, including repeats.
func Walk(s System, seed uint64, steps, changes int) Report {
	s.validate()
	schedule, failed := walk(&s, rand.New(rand.NewPCG(seed, 1)), steps, changes)
	report := Report{States: len(schedule) + 1, Depth: len(schedule)}
	if failed {
		report.describeSchedule(&s, shorten(&s, schedule))
	}
	return report
}

// chain identifies a group of steps that share a priority: either messages of one type from one
// machine to another, or other events of one kind on one machine.
type chain struct {
	step Step
	kind string // message type
}

func walk(s *System, r *rand.Rand, steps, changes int) (schedule []Step, failed bool) {
	w := newWorld(s)
	if s.Exchanges {
		for faultFree := r.Float64(); len(schedule) < steps && w.failure == nil; {
			step, possible := w.randomStep(r, faultFree)
			if !possible {
				break
			}
			w.take(step)
			schedule = append(schedule, step)
		}
		return schedule, w.failure != nil
	}
	priorities := make(map[chain]float64)
	var changePoints []int // step numbers at which the highest priority is demoted
	for range changes {
		changePoints = append(changePoints, r.IntN(steps))
	}
	lowest := 0.0
	for len(schedule) < steps {
		possible := w.steps()
		if len(possible) == 0 {
			break
		}
		best := func() Step {
			return slices.MaxFunc(possible, func(a, b Step) int {
				return cmp.Compare(priorities[w.chain(a)], priorities[w.chain(b)])
			})
		}
		for _, step := range possible {
			if c := w.chain(step); priorities[c] == 0 {
				priorities[c] = 1 + r.Float64()
			}
		}
		if slices.Contains(changePoints, len(schedule)) {
			lowest--
			priorities[w.chain(best())] = lowest
		}
		step := best()
		w.take(step)
		schedule = append(schedule, step)
	}
	return schedule, w.failure != nil
}

// chain returns the group of steps with which s shares its priority in a random walk. Deliveries
// are grouped by sender, receiver and message type.
func (w *world) chain(s Step) chain {
	c := chain{step: s}
	if l, index := w.find(s); index >= 0 && (s.kind == delivery || s.kind == duplicate) {
		c.kind = fmt.Sprintf("%T", l.Message)
	}
	c.step.message = 0
	return c
}

// shorten shrinks a failing schedule. It tries removing each step, starting from the end, and keeps
// the result if the schedule still fails. Any later steps that are no longer enabled are dropped
// too.
func shorten(s *System, schedule []Step) []Step {
	for shorter := true; shorter; {
		shorter = false
		for i := len(schedule) - 1; i >= 0; i-- {
			rest := append(slices.Clone(schedule[:i]), schedule[i+1:]...)
			others := [][]Step{rest}
			if s.Exchanges {
				others = append(others, s.simplifications(schedule, rest, i)...)
			}
			for _, other := range others {
				if possible, failed := attempt(s, other); failed {
					schedule, shorter = possible, true
					i = min(i, len(schedule))
					break
				}
			}
		}
	}
	return schedule
}

// attempt runs a schedule until the first violation, skipping steps that are not enabled. It
// returns the steps that it executed.
func attempt(s *System, schedule []Step) (taken []Step, failed bool) {
	w := newWorld(s)
	for _, step := range schedule {
		if w.failure != nil {
			break
		}
		if w.allows(step) {
			w.take(step)
			taken = append(taken, step)
		}
	}
	return taken, w.failure != nil
}

package study

import (
	"encoding/binary"
	"iter"
	"slices"
	"time"

	"quorumlab/internal/study/critical"
)

// split divides a time into parts. It is the mean of some paths, or their sum.
type split map[critical.Part]*amount

// amount is what a split has of one part.
type amount struct {
	Time  float64 `json:"ms"`
	Steps float64 `json:"steps"`
	// Share says how many of the paths have the part at all. A sum counts as one path.
	Share float64 `json:"share"`
	// Details divides the time further, as far as the steps have a detail.
	Details map[string]float64 `json:"details,omitempty"`
}

func (s split) of(part critical.Part) *amount {
	a := s[part]
	if a == nil {
		a = &amount{Details: make(map[string]float64)}
		s[part] = a
	}
	return a
}

func (s split) time(parts ...critical.Part) (ms float64) {
	for _, part := range parts {
		if a := s[part]; a != nil {
			ms += a.Time
		}
	}
	return ms
}

// addPath adds the steps of a path with a weight. Their times are stretched by a factor.
func (s split) addPath(steps []critical.Step, weight, stretch float64) {
	for i, step := range steps {
		a := s.of(step.Part)
		ms := weight * stretch * milliseconds(step.Length())
		a.Time += ms
		a.Steps += weight
		if step.Detail != "" {
			a.Details[step.Detail] += ms
		}
		if firstStepOf(steps, step.Part) == i {
			a.Share += weight
		}
	}
}

func firstStepOf(steps []critical.Step, part critical.Part) int {
	return slices.IndexFunc(steps, func(s critical.Step) bool { return s.Part == part })
}

// add adds another split with a weight.
func (s split) add(other split, weight float64) {
	for _, part := range other.parts() {
		a, more := s.of(part), other[part]
		a.Time += weight * more.Time
		a.Steps += weight * more.Steps
		a.Share += weight * more.Share
		for detail, ms := range more.Details {
			a.Details[detail] += weight * ms
		}
	}
}

// parts returns those of the split, in the order of tables and bars.
func (s split) parts() []critical.Part {
	var parts []critical.Part
	for part := range s {
		if s.time(part) > 0 {
			parts = append(parts, part)
		}
	}
	return ranked(parts)
}

// ranked sorts parts, and leaves out repetitions.
func ranked(parts []critical.Part) []critical.Part {
	slices.Sort(parts)
	slices.SortStableFunc(parts, func(a, b critical.Part) int { return a.Rank() - b.Rank() })
	return slices.Compact(parts)
}

func (s split) total() (ms float64) {
	for _, part := range s.parts() {
		ms += s[part].Time
	}
	return ms
}

// withoutSplitVotes counts these as failed elections.
func (s split) withoutSplitVotes() split {
	joined := split{}
	joined.add(s, 1)
	if votes := joined[critical.SplitVotes]; votes != nil {
		delete(joined, critical.SplitVotes)
		joined.add(split{critical.FailedElections: votes}, 1)
		joined[critical.FailedElections].Share = votes.Share
	}
	return joined
}

func meanSplit(paths []critical.Path) split {
	s := split{}
	for _, p := range paths {
		s.addPath(p.Steps, 1/float64(len(paths)), 1)
	}
	return s
}

func totalSplit(paths []critical.Path) split {
	s := split{}
	for _, p := range paths {
		s.addPath(p.Steps, 1, 1)
	}
	for _, a := range s {
		a.Share = 1
	}
	return s
}

// jobSplits has the steps of each job of a run. A study keeps those of all its runs, so they are packed.
type jobSplits struct {
	Kinds []stepKind `json:"kinds"`
	// Steps has varints. For each job, these are its number of steps, and the kind and nanoseconds of each.
	Steps []byte `json:"steps"`
}

type stepKind struct {
	Part   critical.Part `json:"part"`
	Detail string        `json:"detail,omitempty"`
}

func packJobs(paths []critical.Path) *jobSplits {
	j := &jobSplits{}
	for _, p := range paths {
		j.Steps = binary.AppendUvarint(j.Steps, uint64(len(p.Steps)))
		for _, step := range p.Steps {
			kind := slices.Index(j.Kinds, stepKind{step.Part, step.Detail})
			if kind < 0 {
				kind = len(j.Kinds)
				j.Kinds = append(j.Kinds, stepKind{step.Part, step.Detail})
			}
			j.Steps = binary.AppendUvarint(j.Steps, uint64(kind))
			j.Steps = binary.AppendUvarint(j.Steps, uint64(step.Length()))
		}
	}
	j.Steps = slices.Clone(j.Steps) // without its spare capacity
	return j
}

// all yields the latency of each job in milliseconds, and its steps, which are valid until the next job. It
// ends early if a file has damaged them.
func (j *jobSplits) all() iter.Seq2[float64, []critical.Step] {
	return func(yield func(float64, []critical.Step) bool) {
		var steps []critical.Step
		rest := j.Steps
		next := func() (uint64, bool) {
			value, size := binary.Uvarint(rest)
			rest = rest[max(size, 0):]
			return value, size > 0
		}
		for count, ok := next(); ok; count, ok = next() {
			steps = steps[:0]
			var took time.Duration
			for range count {
				kind, _ := next()
				length, complete := next()
				if !complete || kind >= uint64(len(j.Kinds)) {
					return
				}
				step := critical.Step{Part: j.Kinds[kind].Part, Detail: j.Kinds[kind].Detail}
				step.End = time.Duration(length)
				steps = append(steps, step)
				took += step.End
			}
			if !yield(milliseconds(took), steps) {
				return
			}
		}
	}
}

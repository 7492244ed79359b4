package effects

import (
	"cmp"
	"maps"
	"math"
	"slices"
	"time"
)

// relation describes how the job of another message affected a message. Lower values are more
// likely to explain a failure.
type relation int

const (
	workedFor   relation = iota // performed an effect or published on behalf of the message
	interrupted                 // suffered a fault, and used one of the message's keys
	overwrote                   // overwrote the message's write without reading it, or the reverse
	interleaved                 // used a key between two of the message's accesses, or the reverse
)

// These constants limit what a timeline shows of other messages: their jobs, the single writes of
// any further jobs, and the crash point faults that affected no related job.
const maxRelatedJobs, maxWrites, maxInjected = 3, 3, 3

func chronologically(a, b Step) int {
	return cmp.Or(cmp.Compare(a.At, b.At), cmp.Compare(a.Order, b.Order))
}

// usesAny reports whether the step uses one of the keys. The empty string is a valid key.
func (s Step) usesAny(keys map[string]bool) bool { return s.Access != NoAccess && keys[s.Key] }

// stepsOfOthers returns the steps of other messages up to lastOrder, in chronological order.
func (j Journal) stepsOfOthers(message string, own []Step, lastOrder int) []Step {
	isOwn := make(map[int]bool)
	for _, s := range own {
		isOwn[s.Order] = true
	}
	var others []Step
	for other, life := range j {
		for _, s := range life.steps {
			if other != message && s.Order <= lastOrder && !isOwn[s.Order] {
				others = append(others, s)
			}
		}
	}
	// Job.For in lab/queue adds a step to two timelines, and marks one copy as routine. We keep the
	// other copy.
	slices.SortFunc(others, func(a, b Step) int { return cmp.Or(chronologically(a, b), cmp.Compare(b.Kind, a.Kind)) })
	return slices.CompactFunc(others, func(a, b Step) bool { return a.Order == b.Order })
}

// relatedSteps returns the steps of other messages that help to explain a message's steps: the injected
// faults, and the steps of the jobs that used the same keys. See decisiveWrites for untilEnd.
func relatedSteps(own, others []Step, untilEnd bool) (related []Step) {
	keys := make(map[string]bool)
	for _, s := range own {
		if s.Access != NoAccess {
			keys[s.Key] = true
		}
	}
	relations := relate(own, others, keys)
	chosen := closestJobs(relations, own, others)
	writes := decisiveWrites(own, others, untilEnd)
	injected := 0
	for _, s := range slices.Backward(others) {
		switch {
		case chosen[s.Job.ID] && (s.usesAny(keys) || s.isFault() || s.Kind == Effect), slices.Contains(writes, s.Order):
			related = append(related, s)
		case s.Kind == Injected && injected < maxInjected && len(own) > 0 && s.At <= own[len(own)-1].At:
			injected++
			related = append(related, s)
		}
	}
	return related
}

// closestJobs returns the IDs of the other jobs that are most closely related to a message's steps.
func closestJobs(relations map[int]relation, own, others []Step) map[int]bool {
	distances := make(map[int]time.Duration)
	for _, s := range others {
		if _, found := relations[s.Job.ID]; found {
			distances[s.Job.ID] = (s.At - own[0].At).Abs()
		}
	}
	ids := slices.SortedFunc(maps.Keys(relations), func(a, b int) int {
		return cmp.Or(cmp.Compare(relations[a], relations[b]), cmp.Compare(distances[a], distances[b]), cmp.Compare(a, b))
	})
	chosen := make(map[int]bool)
	for _, id := range ids[:min(len(ids), maxRelatedJobs)] {
		chosen[id] = true
	}
	return chosen
}

// relate returns the closest relation of each other job that has any.
func relate(own, others []Step, keys map[string]bool) map[int]relation {
	byJob := make(map[int][]Step)
	hadFault := make(map[string]bool) // keyed by message text, so that it covers the redeliveries too
	for _, s := range others {
		byJob[s.Job.ID] = append(byJob[s.Job.ID], s)
		hadFault[s.Job.Message] = hadFault[s.Job.Message] || s.isFault()
	}
	relations := make(map[int]relation)
	add := func(id int, r relation) {
		if old, found := relations[id]; id != 0 && byJob[id] != nil && (!found || r < old) {
			relations[id] = r
		}
	}
	for _, s := range own {
		add(s.Job.ID, workedFor)
	}
	ownSpans := spansOf(own, keys)
	for id, steps := range byJob {
		for _, theirs := range spansOf(steps, keys) {
			if hadFault[steps[0].Job.Message] && (theirs.writes || slices.ContainsFunc(steps, Step.isFault)) {
				add(id, interrupted)
			}
			if slices.ContainsFunc(ownSpans, theirs.racesWith) {
				add(id, interleaved)
			}
		}
	}
	for _, a := range accessesOf(own, others) {
		switch {
		case a.Access != StaleWrite:
		case a.isOwn:
			add(a.previous.Job.ID, overwrote)
		case a.previousIsOwn:
			add(a.Job.ID, overwrote)
		}
	}
	return relations
}

// decisiveWrites returns the step numbers of the last few writes by other messages that the message
// read or replaced. If the message suffered a fault, only the writes since that fault are relevant.
// If it did not and untilEnd is set, the result also includes the writes that replaced its own.
func decisiveWrites(own, others []Step, untilEnd bool) (orders []int) {
	faultOrder := 0
	if i := slices.IndexFunc(own, Step.isFault); i >= 0 {
		faultOrder = own[i].Order
	}
	for _, a := range accessesOf(own, others) {
		switch {
		case a.isOwn && !a.previousIsOwn && a.previous.Order > faultOrder && !slices.Contains(orders, a.previous.Order):
			orders = append(orders, a.previous.Order)
		case !a.isOwn && a.previousIsOwn && a.Access.Writes() && untilEnd && faultOrder == 0:
			orders = append(orders, a.Order)
		}
	}
	return lastOf(orders, maxWrites)
}

// access is a step that uses a key, together with the previous write of that key.
type access struct {
	Step
	previous             Step
	isOwn, previousIsOwn bool
}

// accessesOf returns the accesses among the steps of a message and of other messages, in order.
func accessesOf(own, others []Step) (all []access) {
	for i, s := range slices.Concat(own, others) {
		if s.Access != NoAccess {
			all = append(all, access{Step: s, isOwn: i < len(own)})
		}
	}
	slices.SortFunc(all, func(a, b access) int { return chronologically(a.Step, b.Step) })
	latest := make(map[string]access)
	for i, a := range all {
		all[i].previous = latest[a.Key].Step
		all[i].previousIsOwn = latest[a.Key].isOwn
		if a.Access.Writes() {
			latest[a.Key] = a
		}
	}
	return all
}

// span is the interval during which one job used one key.
type span struct {
	job         int
	key         string
	first, last int // step numbers
	writes      bool
}

func (a span) racesWith(b span) bool {
	return a.key == b.key && (a.writes || b.writes) && a.first < b.last && b.first < a.last
}

func spansOf(steps []Step, keys map[string]bool) (spans []span) {
	for _, s := range steps {
		if !s.usesAny(keys) {
			continue
		}
		i := slices.IndexFunc(spans, func(p span) bool { return p.job == s.Job.ID && p.key == s.Key })
		if i < 0 {
			i = len(spans)
			spans = append(spans, span{job: s.Job.ID, key: s.Key, first: s.Order})
		}
		spans[i].last = s.Order
		spans[i].writes = spans[i].writes || s.Access.Writes()
	}
	return spans
}

// RelatedJob is a job of another message that appears in a message's timeline.
type RelatedJob struct {
	Job
	Origin     string        // the producer's message, under which the journal records the job
	Start, End time.Duration // times of the job's first and last steps in that timeline
}

// RelatedJobs returns the jobs of other messages that interfered with a message's keys by the given
// time, and that its timeline shows. The most closely related job comes first.
func (j Journal) RelatedJobs(message string, until time.Duration) (jobs []RelatedJob) {
	own, lastOrder := j.Of(message).steps, math.MaxInt
	if later := slices.IndexFunc(own, func(s Step) bool { return s.At > until }); later > 0 {
		own, lastOrder = own[:later], own[later-1].Order
	}
	related := relatedSteps(own, j.stepsOfOthers(message, own, lastOrder), lastOrder == math.MaxInt)
	slices.SortFunc(related, chronologically)
	keys := make(map[string]bool)
	for _, s := range related {
		if s.Access == NoAccess || s.Job.ID == 0 || s.At > until {
			continue
		}
		keys[s.Key] = true
		if i := slices.IndexFunc(jobs, func(known RelatedJob) bool { return known.ID == s.Job.ID }); i >= 0 {
			jobs[i].End = s.At
		} else {
			jobs = append(jobs, RelatedJob{Job: s.Job, Origin: j.originOf(s), Start: s.At, End: s.At})
		}
	}
	relations := relate(own, related, keys)
	// The other jobs merely wrote a value before or after this message.
	jobs = slices.DeleteFunc(jobs, func(job RelatedJob) bool {
		_, found := relations[job.ID]
		return !found
	})
	slices.SortStableFunc(jobs, func(a, b RelatedJob) int { return cmp.Compare(relations[a.ID], relations[b.ID]) })
	return jobs
}

func (j Journal) originOf(s Step) string {
	for _, message := range slices.Sorted(maps.Keys(j)) {
		if slices.Contains(j[message].steps, s) {
			return message
		}
	}
	return ""
}

package evidence

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
)

// Searches counts the runs of a test of consumer handlers that had all the automatic faults, a sample of
// them, and none of them.
type Searches struct {
	Full    int `json:"full,omitempty"`
	Sampled int `json:"sampled,omitempty"`
	Skipped int `json:"skipped,omitempty"`
}

// Add adds the counts in other to s.
func (s *Searches) Add(other Searches) {
	s.Full += other.Full
	s.Sampled += other.Sampled
	s.Skipped += other.Skipped
}

// note returns a sentence that states the counts, or "" if no run omitted an automatic fault.
func (s Searches) note() string {
	if s.Sampled+s.Skipped == 0 {
		return ""
	}
	const format = "Of the %s, %s had all the automatic faults, %s had a sample, and %s had none. To inject all of them in every run, set Seeds."
	return fmt.Sprintf(format, count(s.Full+s.Sampled+s.Skipped, "run"), grouped(s.Full), grouped(s.Sampled), grouped(s.Skipped))
}

// AddIdleHandler records that a consumer handler did not run. The sentence should suggest a fix.
func (e *Evidence) AddIdleHandler(sentence string) {
	e.IdleHandlers = addCount(e.IdleHandlers, sentence, 1)
}

// NeedsFullSearch reports whether the runs omitted some automatic faults, and there is no verdict for a
// reason that those faults could remove.
func (e Evidence) NeedsFullSearch() bool {
	if e.Searches.note() == "" || e.Waived {
		return false
	}
	isUntested := func(x Expectation) bool { return x.Met == 0 }
	return slices.ContainsFunc(e.Expectations, isUntested) || slices.Contains(slices.Collect(maps.Values(e.IdleHandlers)), e.Runs)
}

// judgeIdleHandlers requires each consumer handler to have run at least once, on any protocol.
func (e Evidence) judgeIdleHandlers(j *Judgement, o Options) {
	for _, sentence := range slices.Sorted(maps.Keys(e.IdleHandlers)) {
		ran := func(other Evidence) bool { return other.IdleHandlers[sentence] < other.Runs }
		switch {
		case ran(e):
		case o.Partial, o.MayMiss, slices.ContainsFunc(o.Others, ran):
			j.Notes = append(j.Notes, sentence)
		default:
			j.Missing = append(j.Missing, sentence)
		}
	}
}

// GiveUp describes why a failing message was allowed to leave its queue without its side effect. The
// details vary between runs, so a test reports only one example.
type GiveUp struct {
	Note string `json:"note"`
}

// Add replaces g if other has a shorter note. The result does not depend on the order of the calls.
func (g *GiveUp) Add(other GiveUp) {
	isBetter := cmp.Or(cmp.Compare(len(other.Note), len(g.Note)), cmp.Compare(other.Note, g.Note)) < 0
	switch {
	case other.Note == "":
	case g.Note == "", isBetter:
		*g = other
	}
}

// notesOnHandlers returns the notes that concern the consumer handlers, which all protocols of a test share.
func (e Evidence) notesOnHandlers() []string {
	return slices.DeleteFunc([]string{e.Searches.note(), e.GiveUp.Note, e.Discard.Note}, func(note string) bool { return note == "" })
}

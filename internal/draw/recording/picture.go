package recording

import (
	"sort"

	"quorumlab/internal/simulation/picture"
	"quorumlab/lab"
)

// Outline indexes the steps of the animated diagram of a queue, log or broker, so that the page can
// locate a step without loading every [Detail]. These diagrams are documented in package
// internal/simulation/picture.
type Outline struct {
	First    int      `json:"first"`    // number of the first step in Events and Messages
	Events   []uint64 `json:"events"`   // for each step, the event after which it occurs
	Messages []string `json:"messages"` // for each step, the message that it concerns
	Opening  int      `json:"opening"`  // step to show if the link has no position
	// Inside indicates that the run violates a server invariant, so the page should show the
	// servers first.
	Inside bool `json:"inside"`
	Ladder bool `json:"ladder"`
}

// Scene contains the steps of a queue, log or broker diagram that fall within a [Detail]'s event
// range, preceded by the last earlier step. It also contains the diagram elements that those steps
// display.
type Scene struct {
	First int             `json:"first"`
	Steps []picture.Step  `json:"steps"`
	Parts []picture.Shown `json:"parts"`
}

// Steps returns the sequence of events in the run's queue, log or MQTT broker. It returns nil if
// the run has no such service.
func (r *Run) Steps() []picture.Step {
	if r.CloseUp.Picture == nil {
		return nil
	}
	return r.CloseUp.Picture.Steps
}

// stepsOf returns the half-open range of diagram steps needed to animate the events from first to
// last. The range includes the step that is already displayed when event first occurs.
func (r *Run) stepsOf(first, last uint64) (begin, end int) {
	steps := r.Steps()
	until := func(event uint64) int {
		return sort.Search(len(steps), func(i int) bool { return steps[i].Event > event })
	}
	return until(first-1) - 1, until(last)
}

func (r *Run) outline() *Outline {
	if r.CloseUp.Picture == nil {
		return nil
	}
	begin, end := r.stepsOf(r.before+1, r.before+uint64(len(r.CloseUp.Events)))
	o := &Outline{First: begin, Opening: r.CloseUp.Picture.Opening, Ladder: r.CloseUp.Picture.Ladder}
	o.Inside = r.Result.Violation != "" && r.Result.Failure.Judge == lab.Inside
	for _, s := range r.Steps()[begin:end] {
		o.Events, o.Messages = append(o.Events, s.Event), append(o.Messages, s.Message)
	}
	return o
}

func (r *Run) scene(first, last uint64) *Scene {
	if r.CloseUp.Picture == nil {
		return nil
	}
	begin, end := r.stepsOf(first, last)
	s := &Scene{First: begin, Steps: r.Steps()[begin:end]}
	for _, p := range r.CloseUp.Picture.Parts {
		if p.From >= end {
			break
		}
		if p.To == 0 || p.To > max(begin, p.From) {
			s.Parts = append(s.Parts, p)
		}
	}
	return s
}

package play

import (
	"encoding/json"
	"fmt"
	"strings"
	"time"
)

// challenge is the task at the end of a lesson. The student acts in the player, and the link of the run
// is the answer.
type challenge struct {
	linkPrefix string // the beginning of the links that count
	solved     string // what the student has done
	// reached returns when the run has done it. A challenge in step mode has shown instead.
	reached     func(r *Run) (at time.Duration, ok bool)
	stepsSolved func(s Steps) bool
	// hint says what a run still needs if it hasn't. In step mode, unshown does.
	hint     func(r *Run) string
	stepHint func(s Steps) string
	// backlogHint belongs to a challenge in a figure with sliders. It says what is still wrong, or nothing.
	backlogHint func(b *backlog) string
}

// verdict is the answer to the call challenge.
type verdict struct {
	Solved bool   `json:"solved"`
	Text   string `json:"text"`
}

const notYet = "Challenge: not solved yet."

func unsolved(hint string) verdict { return verdict{Text: notYet + " " + hint} }

// handleChallenge judges a link. Only what has happened up to its position counts, so that the student
// sees the result before being told.
func (e *Engine) handleChallenge(name string, input []byte) (any, error) {
	var a struct{ Name, Link string }
	if err := json.Unmarshal(input, &a); err != nil {
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	c, ok := challenges[a.Name]
	switch {
	case !ok:
		return nil, fmt.Errorf("there is no challenge %.40q", a.Name)
	case !strings.HasPrefix(a.Link, c.linkPrefix):
		return verdict{Text: "This is another run. Start the challenge again."}, nil
	case c.stepsSolved != nil:
		return e.checkSteps(c, a.Link)
	case c.backlogHint != nil:
		return checkBacklog(c, a.Link)
	}
	l, err := ParseLink(a.Link)
	if err != nil {
		return nil, err
	}
	cached, err := e.run(l)
	if err != nil {
		return nil, err
	}
	run := cached.recordAll()
	now, err := run.Find(l.At)
	switch at, ok := c.reached(run); {
	case err != nil:
		return nil, err
	case !ok:
		return unsolved(c.hint(run)), nil
	case at > now.At:
		return verdict{Text: "Challenge: play on, and see what happens."}, nil
	}
	return verdict{true, "Solved. " + c.solved}, nil
}

func checkBacklog(c challenge, link string) (verdict, error) {
	b, err := backlogOf(link)
	if err != nil {
		return verdict{}, err
	}
	if hint := c.backlogHint(b); hint != "" {
		return unsolved(hint), nil
	}
	return verdict{true, "Solved. " + c.solved}, nil
}

func (e *Engine) checkSteps(c challenge, link string) (verdict, error) {
	steps, err := e.stepsOf(link)
	if err != nil {
		return verdict{}, err
	}
	if !c.stepsSolved(steps) {
		return unsolved(c.stepHint(steps)), nil
	}
	return verdict{true, "Solved. " + c.solved}, nil
}

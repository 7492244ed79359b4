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
	within string // the beginning of the links that count
	solved string // what the student has done
	// reached returns when the run has done it. A challenge in step mode has shown instead.
	reached func(r *Run) (at time.Duration, ok bool)
	shown   func(s Steps) bool
	// missing says what a run still needs if it hasn't. In step mode, unshown does.
	missing func(r *Run) string
	unshown func(s Steps) string
	// lacks belongs to a challenge in a figure with sliders. It says what is still wrong, or nothing.
	lacks func(b *backlog) string
}

// verdict is the answer to the call challenge.
type verdict struct {
	Solved bool   `json:"solved"`
	Text   string `json:"text"`
}

const notYet = "Challenge: not solved yet."

func unsolved(missing string) verdict { return verdict{Text: notYet + " " + missing} }

// answerChallenge judges a link. Only what has happened up to its position counts, so that the student
// sees the result before being told.
func (e *Engine) answerChallenge(name string, input []byte) (any, error) {
	var a struct{ Name, Link string }
	if err := json.Unmarshal(input, &a); err != nil {
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	c, ok := challenges[a.Name]
	switch {
	case !ok:
		return nil, fmt.Errorf("there is no challenge %.40q", a.Name)
	case !strings.HasPrefix(a.Link, c.within):
		return verdict{Text: "This is another run. Start the challenge again."}, nil
	case c.shown != nil:
		return e.judgeSteps(c, a.Link)
	case c.lacks != nil:
		return judgeBacklog(c, a.Link)
	}
	l, err := ParseLink(a.Link)
	if err != nil {
		return nil, err
	}
	k, err := e.run(l)
	if err != nil {
		return nil, err
	}
	run := k.recordAll()
	now, err := run.Find(l.At)
	switch at, ok := c.reached(run); {
	case err != nil:
		return nil, err
	case !ok:
		return unsolved(c.missing(run)), nil
	case at > now.At:
		return verdict{Text: "Challenge: play on, and see what happens."}, nil
	}
	return verdict{true, "Solved. " + c.solved}, nil
}

func judgeBacklog(c challenge, link string) (verdict, error) {
	b, err := backlogOf(link)
	if err != nil {
		return verdict{}, err
	}
	if lack := c.lacks(b); lack != "" {
		return unsolved(lack), nil
	}
	return verdict{true, "Solved. " + c.solved}, nil
}

func (e *Engine) judgeSteps(c challenge, link string) (verdict, error) {
	steps, err := e.stepsOf(link)
	if err != nil {
		return verdict{}, err
	}
	if !c.shown(steps) {
		return unsolved(c.unshown(steps)), nil
	}
	return verdict{true, "Solved. " + c.solved}, nil
}

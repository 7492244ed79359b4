package play

import (
	"encoding/json"
	"fmt"
	"strings"
	"time"

	"quorumlab/internal/draw/recording"
)

// challenge is the task at the end of a lesson. The student solves it in the player, and the link
// to the resulting run is submitted for checking.
type challenge struct {
	linkPrefix string // prefix that a solution's link must have
	solved     string // feedback shown when the challenge is solved
	// reached reports whether and when a simulated run achieves the challenge's goal. Challenges
	// that the student solves by stepping through a trace set stepsSolved instead.
	reached     func(r *recording.Run) (at time.Duration, ok bool)
	stepsSolved func(s Steps) bool
	// hint describes what a simulated run still needs in order to solve the challenge. Its argument
	// ends at the time shown. Challenges that the student solves by stepping through a trace set
	// stepHint instead.
	hint     func(r *recording.Run) string
	stepHint func(s Steps) string
	// backlogHint is set for challenges that use the interactive backlog figure. It describes the
	// remaining problem, or returns "" if the challenge is solved.
	backlogHint func(b *backlog) string
}

// verdict is the result of the "challenge" call.
type verdict struct {
	Solved bool   `json:"solved"`
	Text   string `json:"text"`
}

const notYet = "Challenge: not solved yet."

func unsolved(hint string) verdict { return verdict{Text: notYet + " " + hint} }

// handleChallenge checks whether a link solves a challenge. It considers only the events up to the
// link's position, so that students see the outcome before they are told about it.
func (e *Engine) handleChallenge(name string, input []byte) (any, error) {
	var a struct{ Name, Link string }
	if err := json.Unmarshal(input, &a); err != nil {
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	c, ok := challenges[a.Name]
	switch {
	case !ok:
		return nil, fmt.Errorf("unknown challenge %.40q", a.Name)
	case !strings.HasPrefix(a.Link, c.linkPrefix):
		return verdict{Text: "This run is not part of the challenge. Start the challenge again."}, nil
	case c.stepsSolved != nil:
		return e.checkSteps(c, a.Link)
	case c.backlogHint != nil:
		return checkBacklog(c, a.Link)
	}
	l, err := recording.ParseLink(a.Link)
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
		return unsolved(c.hint(runUntil(run, now))), nil
	case at > now.At:
		return verdict{Text: "Challenge: keep playing to see what happens."}, nil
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

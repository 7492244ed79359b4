package play

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	"quorumlab/trace"
)

// Steps is a trace at one of its moments, as the step mode of the page shows it.
type Steps struct {
	Protocol string     `json:"protocol"`
	Trace    string     `json:"trace"`   // the file, with the results of this program
	Differs  int        `json:"differs"` // the first line whose command has other results in the file; zero if none
	Commands []Command  `json:"commands"`
	Moments  []Moment   `json:"moments"`
	At       int        `json:"at"` // the current moment, from 1
	View     trace.View `json:"view"`
	// Before is the view at the moment before, or nil at the first one.
	Before *trace.View `json:"before"`
	// Warnings are those of the current command, and of the typed state.
	Warnings []string `json:"warnings,omitempty"`
}

// Command is a command of a trace.
type Command struct {
	Do      string `json:"do"`
	Comment string `json:"comment"` // the text before it in the file
}

// Moment follows a command, or one of the messages that it delivers.
type Moment struct {
	Command int    `json:"command"` // from 0
	Do      string `json:"do"`      // the command, or the part of it that ends here
	Results string `json:"results"`

	Delivered int  `json:"delivered,omitempty"` // the number of the message that arrives or is blocked; 0 if none
	Answered  bool `json:"answered,omitempty"`  // a server answers the client
}

// stepCatalogue is what the page offers in step mode.
type stepCatalogue struct {
	Protocols []stepProtocol  `json:"protocols"`
	Examples  []trace.Example `json:"examples"`
}

type stepProtocol struct {
	Name    string `json:"name"`
	Title   string `json:"title"`
	Servers int    `json:"servers"`
}

// protocols returns those with a step mode.
func (e *Engine) protocols() []trace.Protocol {
	return append([]trace.Protocol{trace.Raft, trace.Paxos, trace.Synod}, e.Protocols...)
}

// handleStep answers the calls of step mode. They keep nothing between them.
func (e *Engine) handleStep(name string, input []byte) (any, error) {
	if name == "step.catalogue" {
		c := stepCatalogue{Examples: trace.Examples()}
		for _, p := range e.protocols() {
			c.Protocols = append(c.Protocols, stepProtocol{p.Name, cmp.Or(p.Title, p.Name), cmp.Or(p.Servers, 3)})
		}
		return c, nil
	}
	var a struct {
		Protocol string `json:"protocol"`
		Trace    string `json:"trace"`
		At       int    `json:"at"`
		Do       string `json:"do"`
	}
	if err := json.Unmarshal(input, &a); err != nil {
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	return e.step(a.Protocol, a.Trace, a.At, a.Do)
}

// step is StepThrough with the name of a protocol.
func (e *Engine) step(protocol, text string, at int, do string) (Steps, error) {
	var names []string
	for _, p := range e.protocols() {
		if p.Name == protocol {
			return StepThrough(p, text, at, do)
		}
		names = append(names, p.Name)
	}
	return Steps{}, fmt.Errorf("protocol %.40q has no step mode; choose %s", protocol, strings.Join(names, " or "))
}

// StepThrough returns a trace at a moment. The moment 0 stands for the first one after the
// servers have started, and -1 for the last one. If do is not empty, this command follows,
// and replaces the rest of the trace if that continues in another way.
func StepThrough(p trace.Protocol, text string, at int, do string) (Steps, error) {
	script, err := trace.Parse(text)
	if err != nil {
		return Steps{}, err
	}
	if len(script.Steps) == 0 {
		return Steps{}, errors.New("the trace has no commands; type first: cluster n=3")
	}
	if at == 0 {
		at = afterLogs(script)
	}
	s := Steps{Protocol: p.Name, At: at}
	if err := s.run(p, &script); err != nil {
		return Steps{}, err
	}
	if do = strings.TrimSpace(do); do == "" {
		return s, nil
	}
	now, next := s.Moments[s.At-1], s.Moments[s.At:]
	if len(next) > 0 && next[0].Command > now.Command && s.Commands[next[0].Command].Do == do {
		for s.At++; s.At < len(s.Moments) && s.Moments[s.At].Command == next[0].Command; s.At++ {
		}
		return StepThrough(p, text, s.At, "")
	}
	script.Steps = script.Steps[:now.Command+1]
	if now.Do != s.Commands[now.Command].Do {
		script.Steps[now.Command].Command = now.Do
	}
	script.Steps, script.After = append(script.Steps, trace.Step{Command: do}), ""
	s = Steps{Protocol: p.Name, At: -1}
	if err := s.run(p, &script); err != nil {
		return Steps{}, errors.Unwrap(err) // the line is not one of the user's
	}
	return s, nil
}

// run executes a script, lists its moments, and keeps the view at one of them: at the last
// one if there is no moment At.
func (s *Steps) run(p trace.Protocol, script *trace.Script) error {
	w := trace.New(p)
	opening := afterLogs(*script) // the page skips the moments before it, so it has their warnings too
	add := func(command int, do, results string) {
		delivered, answered := w.LastStep()
		s.Moments = append(s.Moments, Moment{command, do, results, delivered, answered})
		switch len(s.Moments) {
		case s.At - 1:
			before := w.View()
			s.Before = &before
		case s.At:
			s.View = w.View()
		}
	}
	for i := range script.Steps {
		step, before := &script.Steps[i], len(s.Moments)
		w.Watch(func(part trace.Part) { add(i, part.Do, part.Results) })
		results, err := w.Do(step.Text())
		if err != nil {
			return fmt.Errorf("line %d: %w", step.Line, err)
		}
		if !w.Matches(step.Results) {
			if s.Differs == 0 && step.Results != "" {
				s.Differs = step.Line
			}
			step.Results = results
		}
		s.Commands = append(s.Commands, Command{step.Text(), comment(step.Before)})
		if len(s.Moments) == before {
			add(i, step.Text(), results)
		}
		s.Moments[len(s.Moments)-1].Do = step.Text()
		if before < s.At && (s.At <= len(s.Moments) || s.At == opening) {
			s.Warnings = append(s.Warnings, w.Warnings()...)
		}
	}
	if s.At < 1 || s.At > len(s.Moments) { // only now is it known which moment is the last
		*s = Steps{Protocol: s.Protocol, Differs: s.Differs, At: len(s.Moments)}
		return s.run(p, script)
	}
	if why := s.View.Impossible; why != "" && !slices.Contains(s.Warnings, why) {
		s.Warnings = append(s.Warnings, why)
	}
	s.Warnings = slices.Compact(s.Warnings)
	s.Trace = script.String()
	return nil
}

// afterLogs returns the moment after the commands that only set up the servers.
func afterLogs(script trace.Script) int {
	at := 1
	for at < len(script.Steps) && strings.HasPrefix(script.Steps[at].Text(), "log ") {
		at++
	}
	return at
}

// comment returns the text of a comment without its signs and line breaks.
func comment(lines string) string {
	var words []string
	for line := range strings.Lines(lines) {
		words = append(words, strings.Fields(strings.TrimLeft(strings.TrimSpace(line), "#"))...)
	}
	return strings.Join(words, " ")
}

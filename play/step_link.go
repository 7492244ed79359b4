package play

import (
	"fmt"
	"strconv"
	"strings"

	"quorumlab/internal/text/links"
	"quorumlab/trace"
)

// StepLink validates and returns a step mode link, which may be given as a full URL. It returns ""
// if text is not a step mode link. The link specifies the step at which to open, and either the
// name of an example or the commands of a trace. In commands, + stands for a space and ; is the
// separator:
//
//	step/figure-7/12
//	step/raft/2/cluster+n=3;timeout+server=1?v=8
//
// If a link has an older version or none, its commands that are no longer possible are skipped.
func StepLink(text string) (string, error) {
	if _, after, found := strings.Cut(text, "#"); found {
		text = after
	}
	text = strings.TrimSpace(text)
	words := strings.SplitN(text, "/", 4)
	switch {
	case words[0] != "step":
		return "", nil
	case len(words) == 1 || words[1] == "":
		return "step/", nil
	}
	if _, err := (&Engine{}).stepsOf(text); err != nil {
		return "", fmt.Errorf("link: %w", err)
	}
	return text, nil
}

// stepsOf executes the trace that a step mode link identifies, and returns its state at the link's
// step.
func (e *Engine) stepsOf(link string) (s Steps, err error) {
	link, version, err := links.CutVersion(links.ExpandRemovedExample(link))
	if err != nil {
		return s, err
	}
	words, at := strings.SplitN(link, "/", 4), 0
	if len(words) < 2 {
		return s, fmt.Errorf("%.40q is not a step mode link, such as step/figure-7/12", link)
	}
	if len(words) > 2 && words[2] != "" {
		if at, err = strconv.Atoi(words[2]); err != nil {
			return s, fmt.Errorf("invalid step number %.40q; want an integer, as in step/figure-7/12", words[2])
		}
	}
	if len(words) == 4 {
		text := strings.NewReplacer("+", " ", ";", "\n").Replace(words[3])
		if version != links.Version {
			return e.stepsOfOldLink(words[1], text, at)
		}
		return e.step(words[1], text, at, "")
	}
	var names []string
	for _, example := range trace.Examples() {
		if example.Name == words[1] {
			return e.step(example.Protocol, example.Text, at, "")
		}
		names = append(names, example.Name)
	}
	return s, fmt.Errorf("unknown example %.40q; choose one of %s", words[1], strings.Join(names, " "))
}

// stepsOfOldLink is like step, but skips the commands that are no longer possible.
func (e *Engine) stepsOfOldLink(protocol, text string, at int) (Steps, error) {
	p, err := e.protocol(protocol)
	if err != nil {
		return Steps{}, err
	}
	script, err := trace.Parse(text)
	if err != nil {
		return Steps{}, err
	}
	for i := range script.Steps {
		script.Steps[i].Results = "ok\n" // Run skips a command only if it has results, and replaces them
	}
	if err := script.Run(trace.New(p)); err != nil {
		return Steps{}, err
	}
	s, err := StepThrough(p, script.String(), at, "")
	var skipped []string
	for _, c := range s.Commands {
		if c.Skipped {
			skipped = append(skipped, c.Do)
		}
	}
	s.Note = links.StepsNote(skipped)
	return s, err
}

// StepsTo returns a step mode link to the end of a trace that violates one of the protocol's
// invariants. It returns "" if the trace is invalid or violates no invariant.
func StepsTo(protocol string, commands []string) string {
	steps, err := (&Engine{}).step(protocol, strings.Join(commands, "\n"), -1, "")
	if err != nil || steps.View.Broken == "" {
		return ""
	}
	return links.Steps(protocol, steps.At, commands)
}

package play

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"time"

	"quorumlab/trace"
)

// Engine answers the calls of a page. It keeps the last runs in memory, so that a step in a run
// doesn't repeat it. It is not safe for concurrent use.
type Engine struct {
	Protocols []trace.Protocol // for step mode, besides the built-in ones

	runs     []*cachedRun    // the latest last
	studies  []*runningStudy // the latest last
	prepared []prepared      // for the next action of the user
}

// arguments are those of all calls about simulated runs.
type arguments struct {
	Link  string `json:"link"`
	First uint64 `json:"first"`
	Last  uint64 `json:"last"`
	Soon  bool   `json:"soon"` // the page can begin before the whole run is recorded

	At     time.Duration `json:"at"`
	Action request       `json:"action"`
	Index  int           `json:"index"` // of a fault, from 1
	As     string        `json:"as"`
	ID     uint64        `json:"id"` // of a message
}

// Call answers one call. Arguments and result are JSON.
func (e *Engine) Call(name string, input []byte) ([]byte, error) {
	handler := e.handleRun
	switch {
	case strings.HasPrefix(name, "step"):
		handler = e.handleStep
	case strings.HasPrefix(name, "study"):
		handler = e.handleStudy
	case name == "challenge":
		handler = e.handleChallenge
	case name == "backlog":
		handler = handleBacklog
	}
	result, err := handler(name, input)
	if err != nil {
		return nil, err
	}
	return json.Marshal(result)
}

// handleRun answers the calls about simulated runs.
func (e *Engine) handleRun(name string, input []byte) (any, error) {
	var a arguments
	if len(input) > 0 {
		if err := json.Unmarshal(input, &a); err != nil {
			return nil, fmt.Errorf("%s: %w", name, err)
		}
	}
	if name == "catalogue" {
		return catalogue(), nil
	}
	l, err := ParseLink(a.Link)
	if err != nil {
		return nil, err
	}
	path := l.Path
	l.Path = "" // it doesn't change the run
	cached, err := e.run(l)
	if err != nil {
		return nil, err
	}
	switch name {
	case "path":
		return cached.recordAll().CriticalPath(path), nil
	case "run":
		return cached.recordingAt(l, a.Soon)
	case "detail":
		return cached.recordEvents(a.Last).Detail(a.First, a.Last), nil
	case "fields":
		return cached.recordPast(a.At).fields(a.ID), nil
	case "work":
		return e.work(cached, a.At, a.Soon)
	case "act":
		return e.act(l, cached.recordPast(a.At), a)
	case "remove":
		return e.remove(l, cached.describe(), a)
	case "save":
		return cached.save(l, a.As)
	}
	return nil, fmt.Errorf("%q is no call", name)
}

// act adds a fault at a time.
func (e *Engine) act(l Link, run *Run, a arguments) (any, error) {
	f, err := run.fault(a.Action, a.At)
	if err != nil {
		return nil, err
	}
	start, _ := f.Window()
	l.Faults, l.At = append(slices.Clone(l.Faults), f), start.String()
	return e.changedRecording(l, a.Soon)
}

// remove removes one of the faults that the user has added.
func (e *Engine) remove(l Link, run *Run, a arguments) (any, error) {
	if a.Index < 1 || a.Index > len(run.Faults) || !run.Faults[a.Index-1].Own {
		return nil, fmt.Errorf("fault %d was not added by you, so it can't be removed", a.Index)
	}
	own := run.order[a.Index-1] - (len(run.result.Faults) - len(l.Faults))
	l.Faults = slices.Delete(slices.Clone(l.Faults), own, own+1)
	return e.changedRecording(l, a.Soon)
}

func (e *Engine) changedRecording(l Link, soon bool) (any, error) {
	cached, err := e.run(l)
	if err != nil {
		return nil, err
	}
	recording, err := cached.recordingAt(l, soon)
	if err != nil { // the position was that of the fault
		l.At = ""
		return cached.recordingAt(l, soon)
	}
	return recording, nil
}

// run returns the run of a link from memory, or begins it.
func (e *Engine) run(l Link) (*cachedRun, error) {
	l.At = ""
	for _, cached := range e.runs {
		if cached.link.String() == l.String() {
			return cached, nil
		}
	}
	tape, err := e.tape(l)
	if err != nil {
		return nil, err
	}
	cached := &cachedRun{link: l, tape: tape}
	if len(e.runs) == maxCachedRuns {
		e.runs = e.runs[1:]
	}
	e.runs = append(e.runs, cached)
	return cached, nil
}

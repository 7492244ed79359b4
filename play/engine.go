package play

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"time"

	"quorumlab/internal/draw/recording"
	"quorumlab/internal/text/digits"
	"quorumlab/internal/text/links"
	"quorumlab/trace"
)

// Engine handles API calls from the player page. It caches recent runs so that stepping through a
// run does not require simulating it again. The zero value is ready to use. An Engine is not safe
// for concurrent use.
type Engine struct {
	Protocols []trace.Protocol // additional protocols to offer in step mode

	runs     []*cachedRun    // most recent last
	studies  []*runningStudy // most recent last
	prepared []prepared      // paused copies of the current run, which can resume quickly when the user injects a fault
}

// arguments contains the parameters of every call that handleRun supports.
type arguments struct {
	Link  string `json:"link"`
	First uint64 `json:"first"`
	Last  uint64 `json:"last"`
	Soon  bool   `json:"soon"` // whether the page can start before the run is fully recorded

	At     time.Duration `json:"at"`
	Action request       `json:"action"`
	Index  int           `json:"index"` // fault number, starting at 1
	As     string        `json:"as"`
	ID     uint64        `json:"id"` // message ID

	Protocol string `json:"protocol"` // the protocol to compare the run with
}

// Call handles the named API call. Both the input and the result are JSON.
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

// handleRun handles the calls that query or modify a simulated run.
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
	l, err := recording.ParseLink(a.Link)
	if err != nil {
		return nil, err
	}
	// The page shows the note once. From then on, its address identifies the run that the user sees.
	l.Version = links.Version
	path := l.Path
	l.Path = "" // the highlighted path does not affect the run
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
		if !a.Soon { // the page already has the whole recording, although the engine may have restarted since
			cached.recordAll()
		}
		return cached.recordEvents(a.Last).Detail(a.First, a.Last), nil
	case "fields":
		return cached.recordPast(a.At).MessageFields(a.ID), nil
	case "work":
		return e.work(cached, a.At, a.Soon)
	case "act":
		return e.act(l, cached.recordPast(a.At), a)
	case "remove":
		return e.remove(l, cached.describe(), a)
	case "counterpart":
		return counterpartOf(l, a.Protocol)
	case "save":
		return cached.save(l, a.As)
	}
	return nil, fmt.Errorf("unknown call %q", name)
}

// act injects the fault for a user action, and returns the recording of the modified run.
func (e *Engine) act(l recording.Link, run *recording.Run, a arguments) (any, error) {
	if run.Stopped && a.At >= run.Length {
		return nil, fmt.Errorf("the %s run has stopped at a violation of %s, so nothing can happen after %s; undo an action, or go back to an earlier time",
			run.Family, run.Result.Failure.Invariant, digits.Timestamp(run.Length))
	}
	f, err := faultOf(run, a.Action, a.At)
	if err != nil {
		return nil, err
	}
	start, _ := f.Window()
	l.Faults, l.At = append(slices.Clone(l.Faults), f), start.String()
	return e.changedRecording(l, a.Soon)
}

// remove deletes a fault that the user added, and returns the recording of the modified run.
func (e *Engine) remove(l recording.Link, run *recording.Run, a arguments) (any, error) {
	if a.Index < 1 || a.Index > len(run.Faults) || !run.Faults[a.Index-1].Own {
		return nil, fmt.Errorf("cannot remove fault %d: only faults that you added can be removed", a.Index)
	}
	own := run.ScheduleIndex(a.Index) - (len(run.Result.Faults) - len(l.Faults))
	l.Faults = slices.Delete(slices.Clone(l.Faults), own, own+1)
	return e.changedRecording(l, a.Soon)
}

func (e *Engine) changedRecording(l recording.Link, soon bool) (any, error) {
	cached, err := e.run(l)
	if err != nil {
		return nil, err
	}
	changed, err := cached.recordingAt(l, soon)
	if err != nil { // the position may refer to a fault that no longer exists
		l.At = ""
		return cached.recordingAt(l, soon)
	}
	return changed, nil
}

// run returns the cached run for a link, or starts a new run and adds it to the cache.
func (e *Engine) run(l recording.Link) (*cachedRun, error) {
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

package lab

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"quorumlab/linearizability"
	"quorumlab/mq"
	"quorumlab/sim"
)

// stepLog lists a script's calls, the elections and the exits in chronological order. A request is
// listed at the time when it ends, so that its result follows the events that led to it.
type stepLog struct {
	steps         []string
	listedLeaders int        // number of the run's leaders that are in steps
	unlistedEnds  []*Request // asynchronous requests that have ended since the last step
	unlistedExits exitLog
}

// exitLog collects a step for each exit of a server's process, and for the restart that follows it.
type exitLog struct {
	exited exits
	steps  []scriptStep
}

// Observe implements sim.Observer.
func (l *exitLog) Observe(e *sim.Event) {
	switch {
	case e.Kind == sim.Exited && e.Err != nil:
		l.steps = append(l.steps, scriptStep{e.At, fmt.Sprintf("%s exits: %v", sim.Name(e.Machine), e.Err)})
	case e.Kind == sim.Exited:
		l.steps = append(l.steps, scriptStep{e.At, sim.Name(e.Machine) + " exits"})
	case l.exited[e.Machine]:
		l.steps = append(l.steps, scriptStep{e.At, sim.Name(e.Machine) + " starts again"})
	}
	l.exited.note(e)
}

// scriptStep is a line of a stepLog.
type scriptStep struct {
	at   time.Duration
	text string
}

func (s scriptStep) String() string {
	return fmt.Sprintf("%-12v %s", s.at.Round(time.Millisecond), visible(s.text))
}

// note records a step of the script, after the events that preceded it.
func (s *Script) note(at time.Duration, format string, arguments ...any) {
	s.noteEvents()
	step := scriptStep{at, fmt.Sprintf(format, arguments...)}.String()
	s.steps = append(s.steps, step)
	s.watcher.Call(step)
}

// noteEvents records the exits, the elections and the ends of asynchronous requests since the last step.
func (s *Script) noteEvents() {
	if s.sim == nil || s.hangs { // a hung goroutine may still be using the simulation
		return
	}
	events := s.unlistedExits.steps
	s.unlistedExits.steps = nil
	for _, l := range s.sim.leaders.changes[s.listedLeaders:] {
		events = append(events, scriptStep{l.At, sim.Name(l.Leader) + " becomes leader"})
	}
	for _, r := range s.unlistedEnds {
		events = append(events, r.endStep())
	}
	s.listedLeaders = len(s.sim.leaders.changes)
	s.unlistedEnds = nil
	slices.SortStableFunc(events, func(a, b scriptStep) int { return cmp.Compare(a.at, b.at) })
	for _, e := range events {
		s.steps = append(s.steps, e.String())
	}
}

// noteStart records the start of an asynchronous request, and returns r.
func (r *Request) noteStart() *Request {
	if r.ended { // the request was invalid
		return r
	}
	r.isAsync = true
	s := r.client.script
	s.note(s.Now(), "C%d starts a request: %s", r.client.number, r.describeCommand())
	return r
}

// endStep returns the step for the end of an asynchronous request.
func (r *Request) endStep() scriptStep {
	text := fmt.Sprintf("C%d's request ends: %s → %s%s", r.client.number, r.describeCommand(), r.describeResponse(), r.describeWait())
	return scriptStep{r.operation().Ended, text}
}

// operation returns the request's entry in the history.
func (r *Request) operation() *Operation { return &r.client.script.sim.recorder.operations[r.index] }

// text describes the request and its response.
func (r *Request) text() string {
	text := r.describeCommand() + " → " + r.describeResponse()
	if r.client.script.transcript != nil { // a lease belongs to a particular client
		return fmt.Sprintf("C%d: %s", r.client.number, text)
	}
	return text
}

// describeCommand returns the request's command in readable form. It decodes only the commands of
// built-in state machines, so that a passing test calls no extra user code.
func (r *Request) describeCommand() string {
	s := r.client.script
	if command, err := mq.Decode(r.request.Command); s.transcript != nil && err == nil {
		return s.describeCommand(command)
	}
	if s.plan.protocol.isSynod() {
		return "propose " + displayBytes(r.request.Command)
	}
	o, ok := s.decode(linearizability.Operation{Key: r.invocation.Key, Input: r.invocation.Input})
	switch {
	case !ok:
		return displayBytes(r.request.Command)
	case o.Key != "":
		return fmt.Sprintf("%s: %v", o.Key, o.Input)
	}
	return fmt.Sprint(o.Input)
}

// describeResponse returns the response to a request that has ended, in readable form.
func (r *Request) describeResponse() string {
	s := r.client.script
	if s.transcript != nil {
		if !r.Answered() {
			return noResponse
		}
		command, _ := mq.Decode(r.request.Command) // already validated by ScriptClient.start
		return describeResponse(command, r.answer)
	}
	o, ok := s.decode(r.operation().Operation)
	switch {
	case !r.Answered():
		return o.Answer()
	case s.plan.protocol.isSynod():
		return "chosen value " + displayBytes(r.answer)
	case !ok:
		return displayBytes(r.answer)
	case returnsPrevious(o):
		return "previous value " + o.Answer()
	}
	return o.Answer()
}

// decode returns the operation that a raw command performs, and any other operation unchanged. It
// reports false if the state machine is not built in, or the command or its result is malformed.
func (s *Script) decode(o linearizability.Operation) (linearizability.Operation, bool) {
	if _, isRaw := o.Input.(linearizability.Command); !isRaw {
		return o, true
	}
	if s.decoder == nil {
		return o, false
	}
	return s.decoder.Decode(o)
}

// describeWait returns a suffix for a slow or abandoned request.
func (r *Request) describeWait() string {
	const minWait = 100 * time.Millisecond
	o := r.operation()
	wait := (o.Ended - o.Called).Round(time.Millisecond)
	switch {
	case r.status == linearizability.OutcomeUnknown && r.redirect != "":
		return fmt.Sprintf(" (gave up after %v; %s)", wait, r.redirect)
	case r.status == linearizability.OutcomeUnknown:
		return fmt.Sprintf(" (gave up after %v)", wait)
	case wait >= minWait:
		return fmt.Sprintf(" (after %v)", wait)
	}
	return ""
}

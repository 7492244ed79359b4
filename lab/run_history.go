package lab

import (
	"math"
	"slices"
	"time"

	"quorumlab/linearizability"
)

// recorder writes down what all clients of a run see. It numbers calls and returns in the order
// in which they happen. The checker uses these numbers as times, because two events may have the
// same virtual time.
type recorder struct {
	now        func() time.Duration
	operations []Operation
	clock      int64
	processes  int
	reads      map[string]bool // the read-only commands so far
	commands   commandKinds
	expected   int // about how many operations there will be
	// mirrors leaves commands nil. In the process of programs, each new map takes one of their random
	// numbers, so one more would change the runs of saved replays.
	mirrors bool
}

func newRecorder(now func() time.Duration) *recorder {
	return &recorder{now: now, reads: make(map[string]bool)}
}

// expectedOperations returns a number that the calls of the open loops rarely exceed.
func (p *plan) expectedOperations() int {
	const maxOperations = 20_000 // a run may fail long before its end
	length := p.Duration
	if p.calm.lasts > 0 {
		length = p.calm.after + 2*p.calm.lasts
	}
	_, rate := totalLoad(p.Clients)
	mean := rate * length.Seconds()
	return int(min(mean+3*math.Sqrt(mean), maxOperations))
}

// process returns a new client number for the history. A client needs one after an operation of
// unknown outcome, because the old number may still have that operation under way.
func (r *recorder) process() int {
	r.processes++
	return r.processes
}

func (r *recorder) tick() int64 {
	r.clock++
	return r.clock
}

// call records the call of an operation, and returns its place in the history. The outcome is
// unknown until the operation ends.
func (r *recorder) call(process int, i Invocation, called time.Duration) int {
	if i.ReadOnly && !r.reads[string(i.Command)] { // only the assignment copies the command
		r.reads[string(i.Command)] = true
	}
	if !r.mirrors {
		r.commands.add(&i)
	}
	if n := len(r.operations); n == cap(r.operations) {
		// Append would add only a quarter, and copy a long history many times.
		r.operations = slices.Grow(r.operations, max(n, r.expected))
	}
	r.operations = append(r.operations, Operation{
		Operation: linearizability.Operation{
			Client:  process,
			Key:     i.Key,
			Input:   i.Input,
			Call:    r.tick(),
			Outcome: linearizability.OutcomeUnknown,
		},
		Called: called, Made: called,
	})
	return len(r.operations) - 1
}

func (r *recorder) end(index int, outcome linearizability.Outcome, output any) {
	o := &r.operations[index]
	o.Outcome = outcome
	o.Output = output
	o.Return = r.tick()
	o.Ended = r.now()
}

// close ends the recording. Operations still under way keep an unknown outcome.
func (r *recorder) close() {
	for i := range r.operations {
		if o := &r.operations[i]; o.Return == 0 {
			o.Return, o.Ended = r.tick(), r.now()
		}
	}
}

// History returns what clients saw, for a checker. For a queue, it has more than the Operations, see
// mqjudge.Evidence.History.
func (r *Result) History() linearizability.History {
	if r.queueHistory != nil {
		return r.queueHistory()
	}
	return history(r.Operations)
}

package lab

import (
	"math"
	"slices"
	"time"

	"quorumlab/linearizability"
)

// recorder records the history of all clients in a run. It assigns consecutive logical timestamps
// to calls and returns. The linearizability checker uses these rather than virtual times, because
// two events can occur at the same virtual time.
type recorder struct {
	now        func() time.Duration
	operations []Operation
	clock      int64
	processes  int
	reads      map[string]bool // set of the read-only commands seen so far
	commands   commandKinds
	expected   int // estimated number of operations, for preallocation
	// mirrors is set when the run is repeated inside the program under test, and prevents the
	// commands map from being allocated. In that process, each new Go map consumes one of the
	// program's random numbers, so an extra map would change the runs of saved replays.
	mirrors bool
}

func newRecorder(now func() time.Duration) *recorder {
	return &recorder{now: now, reads: make(map[string]bool)}
}

// expectedOperations estimates an upper bound on the number of open-loop operations in the run, for
// preallocating the history.
func (p *plan) expectedOperations() int {
	const maxOperations = 20_000 // do not overallocate, because the run may fail early
	length := p.Duration
	if p.calm.lasts > 0 {
		length = p.calm.after + 2*p.calm.lasts
	}
	_, rate := totalLoad(p.Clients)
	mean := rate * length.Seconds()
	return int(min(mean+3*math.Sqrt(mean), maxOperations))
}

// process returns a new client number for the history. A client needs a new number after an
// operation with an unknown outcome, because that operation may still be in flight.
func (r *recorder) process() int {
	r.processes++
	return r.processes
}

func (r *recorder) tick() int64 {
	r.clock++
	return r.clock
}

// call records the start of an operation and returns its index in the history. The operation's
// outcome is unknown until end is called.
func (r *recorder) call(process int, i Invocation, called time.Duration) int {
	if i.ReadOnly && !r.reads[string(i.Command)] { // unlike the assignment, the lookup does not allocate
		r.reads[string(i.Command)] = true
	}
	if !r.mirrors {
		r.commands.add(&i)
	}
	if n := len(r.operations); n == cap(r.operations) {
		// Double the capacity. For large slices, append grows by only a quarter, which would copy a
		// long history many times.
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

// close ends the recording. Operations that are still in flight keep their unknown outcome.
func (r *recorder) close() {
	for i := range r.operations {
		if o := &r.operations[i]; o.Return == 0 {
			o.Return, o.Ended = r.tick(), r.now()
		}
	}
}

// History returns the client history in the form that package linearizability checks. For a queue,
// the history can contain more than r.Operations; see mqjudge.Evidence.History.
func (r *Result) History() linearizability.History {
	if r.queueHistory != nil {
		return r.queueHistory()
	}
	return history(r.Operations)
}

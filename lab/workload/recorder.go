package workload

import (
	"slices"
	"time"

	"quorumlab/linearizability"
)

// Recorder records the operations of all clients in a run. It orders invocations and responses with
// a logical clock, because two events may have the same virtual time.
type Recorder struct {
	now        func() time.Duration
	clock      int64
	operations []*Operation
}

// NewRecorder returns a recorder for a run.
func NewRecorder(ctx Context) *Recorder { return &Recorder{now: ctx.Now} }

// Call records that a client machine is invoking an operation. The number argument is the Number of
// the operation's [Call], or zero for a follow-up to another operation. The caller may set other
// fields of the result, such as Key. The outcome is unknown until [Recorder.Return] is called.
func (r *Recorder) Call(machine, number int, input linearizability.Input) *Operation {
	r.clock++
	o := &Operation{Called: r.now(), Made: r.now(), Machine: machine, Number: number}
	o.Input = input
	o.Call = r.clock
	o.Return = r.clock
	o.Outcome = linearizability.OutcomeUnknown
	r.operations = append(r.operations, o)
	return o
}

// Return records that o has just completed with the given outcome and output.
func (r *Recorder) Return(o *Operation, outcome linearizability.Outcome, output any) {
	r.clock++
	o.Return = r.clock
	o.Ended = r.now()
	o.Outcome = outcome
	o.Output = output
}

// clientStep is the spacing between the history client IDs that belong to one machine. It must
// exceed the number of machines in a run.
const clientStep = 1000

// Operations returns the history recorded so far. The checkers require each client to have at most
// one pending operation, so a machine is split into multiple clients if its operations overlap or
// have unknown outcomes.
func (r *Recorder) Operations() []Operation {
	var all []Operation
	latest := make(map[int][]Operation) // for each machine, the last operation of each client ID that can be reused
	clients := make(map[int]int)        // number of client IDs allocated to each machine
	for _, recorded := range r.operations {
		o, m := *recorded, recorded.Machine
		if i := slices.IndexFunc(latest[m], func(last Operation) bool { return last.Return < o.Call }); i >= 0 {
			o.Client = latest[m][i].Client
			latest[m] = slices.Delete(latest[m], i, i+1)
		} else {
			o.Client = m + clientStep*clients[m]
			clients[m]++
		}
		if o.Outcome == linearizability.OutcomeUnknown {
			o.Return, o.Ended = o.Call, r.now()
		} else {
			latest[m] = append(latest[m], o)
		}
		all = append(all, o)
	}
	return all
}

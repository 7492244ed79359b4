package programs

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"quorumlab/lab"
	"quorumlab/lab/workload"
	"quorumlab/linearizability"
	"quorumlab/node"
	"quorumlab/rsm"
)

// stepWorkload is the workload that calls Cluster.Step and Cluster.Check. A request contains the
// random seed for a step, or is empty for the final check. Replies are encoded by packError.
var stepWorkload = lab.Workload{
	Name:    "steps",
	Machine: func() rsm.StateMachine { return nil },
	Drain:   2 * time.Minute,
	Driver: func(ctx workload.Context) workload.Driver {
		return &steps{ctx: ctx, recorder: workload.NewRecorder(ctx)}
	},
}

// steps implements workload.Driver.
type steps struct {
	ctx        workload.Context
	recorder   *workload.Recorder
	clients    []*stepper
	worked     bool // at least one step has succeeded
	checked    bool
	violations []workload.Violation
}

func (s *steps) Client(number int, load lab.Load) node.Factory {
	client := &stepper{steps: s, number: number, load: load, pauses: s.ctx.Rand(fmt.Sprint("pauses of ", number))}
	s.clients = append(s.clients, client)
	return func(env node.Env) node.Handler {
		client.env = env
		return client
	}
}

func (s *steps) Done() bool { return s.checked }

func (s *steps) Check(workload.End) workload.Findings {
	found := workload.Findings{Operations: s.recorder.Operations(), Violations: s.violations, Complete: s.checked && s.worked}
	found.Unfinished = "Check did not return"
	if i := slices.IndexFunc(s.clients, (*stepper).busy); i >= 0 {
		found.Unfinished = fmt.Sprintf("step %d of C%d did not return", s.clients[i].call.Number, i+1)
	}
	return found
}

// stepper is a client that calls Cluster.Step repeatedly, one call at a time.
type stepper struct {
	workload.Idle
	*steps
	env    node.Env
	number int
	load   lab.Load
	pauses *rand.Rand

	issued    int
	call      lab.Call
	operation *workload.Operation
	over      bool // the client has no more steps to perform
}

func (s *stepper) busy() bool { return !s.over }

// Start schedules the client's next call to Cluster.Step. If there are no more calls and this is
// the first client, it schedules the call to Cluster.Check instead.
func (s *stepper) Start() {
	now := s.ctx.Now()
	call, more := s.load.Next(s.pauses, now, s.issued)
	s.call, s.over = call, !more || call.At >= s.ctx.Until
	if !s.over {
		s.env.SetTimer(0, max(call.At-now, 0))
	} else if s.number == 1 && !s.checked {
		s.env.SetTimer(0, max(s.ctx.Until-now, 0))
	}
}

func (s *stepper) Timeout(node.Timer) {
	var seed []byte
	switch {
	case !s.over:
		name := fmt.Sprintf("step %d of C%d", s.call.Number, s.number)
		s.operation = s.recorder.Call(s.number, s.call.Number, linearizability.Command{Text: name})
		seed = binary.LittleEndian.AppendUint64(nil, s.ctx.Rand(name).Uint64())
	case slices.ContainsFunc(s.clients, (*stepper).busy):
		s.env.SetTimer(0, 100*time.Millisecond)
		return
	}
	s.issued++
	s.env.Send(s.env.ID(), rsm.Request{Sequence: uint64(s.issued), Command: seed})
}

func (s *stepper) Receive(_ node.ID, m node.Message) {
	invariant, detail, failed := strings.Cut(string(m.(rsm.Reply).Result), "\n")
	switch {
	case s.over:
		s.checked = true
		if failed {
			s.violations = []workload.Violation{{Invariant: cmp.Or(invariant, "Check"), Detail: detail, At: s.ctx.Now()}}
		}
	case failed:
		s.env.Note(detail)
		s.recorder.Return(s.operation, linearizability.OutcomeUnknown, nil)
	default:
		s.worked = true
		s.recorder.Return(s.operation, linearizability.OutcomeOK, "done")
	}
	s.Start()
}

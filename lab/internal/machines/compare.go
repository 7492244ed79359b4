package machines

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"quorumlab/internal/system/watchdog"
	"quorumlab/internal/text/names"
	"quorumlab/lab/internal/ddmin"
	"quorumlab/lab/internal/guard"
	"quorumlab/lab/workload"
	"quorumlab/linearizability"
	"quorumlab/rsm"
)

const (
	// shrinkingTime limits the real time spent removing commands from a disagreement.
	shrinkingTime = 2 * time.Second
	// maxListed limits the number of commands that a finding lists.
	maxListed = 30
)

// CompareWithModel applies the commands of a few clients to one copy of the workload's state
// machine, one at a time. If a response differs from that of the workload's Model, it returns a
// finding with the commands that matter. It reports its progress to g, which may be nil.
//
// It returns nil if the user's code panics or a response is malformed, which a run reports in more
// detail.
func CompareWithModel(w workload.Workload, g *guard.Guard) (found *Finding) {
	leave := g.Enter()
	defer leave()
	watchdog.Catch(func() {
		c := &comparison{workload: w, guard: g, outputs: make(map[exchange]any)}
		found = c.run()
	})
	return found
}

type comparison struct {
	workload workload.Workload
	guard    *guard.Guard
	text     Text
	// outputs contains the decoded responses. An Output function may update its client's state, so we
	// call it only once, and shrinking can use only the responses that have already been decoded.
	outputs map[exchange]any
}

type exchange struct{ command, response string }

// request is an invocation and the number of its client.
type request struct {
	workload.Invocation
	client     int
	hasDecoder bool // whether the user supplied the Output function
}

// disagreement is a history in which only the last response differs from the model's.
type disagreement struct {
	history linearizability.History
	want    string
}

func (c *comparison) run() *Finding {
	m := c.workload.Machine()
	if _, isStamper := m.(rsm.Stamper); isStamper || m == nil {
		return nil // the responses depend on a leader's clock, or the servers create their own machines
	}
	requests, history := c.generate(m)
	first := c.check(history)
	if first == nil {
		return nil
	}
	shortest := c.shrink(requests[:len(first.history)], first)
	hasOtherKey := func(op linearizability.Operation) bool { return op.Key != shortest.history[0].Key }
	return &Finding{
		Machine: typeName(m), Problem: shortest.String(),
		DisagreesWithModel: true, SpansKeys: slices.ContainsFunc(shortest.history, hasOtherKey),
	}
}

// generate applies the commands of clients that take turns, until a response is malformed.
func (c *comparison) generate(m rsm.StateMachine) (requests []request, h linearizability.History) {
	var clients []workload.Operations
	for range checkedClients {
		clients = append(clients, c.workload.Client())
	}
	random := rand.New(rand.NewPCG(1, 1))
	for n := range checkedCommands {
		i := clients[n%len(clients)](random, n+1)
		r := request{Invocation: c.text.complete(i), client: 1 + n%len(clients), hasDecoder: i.Output != nil}
		r.Command = slices.Clone(r.Command) // a client may reuse its buffer
		response := c.apply(m, r)
		output, err := r.Output([]byte(response))
		if err != nil {
			break
		}
		c.outputs[exchange{string(r.Command), response}] = output
		requests = append(requests, r)
		h = append(h, r.operation(n, output))
	}
	return requests, h
}

func (c *comparison) apply(m rsm.StateMachine, r request) (response string) {
	_ = c.guard.Called() // the guard reports its own error when the comparison ends
	return string(m.Apply(slices.Clone(r.Command)))
}

// operation returns the request as operation n of a history without concurrency.
func (r request) operation(n int, output any) linearizability.Operation {
	call := 2 * int64(n)
	return linearizability.Operation{
		Client: r.client, Key: r.Key, Input: r.Input, Output: output,
		Outcome: linearizability.OutcomeOK, Call: call, Return: call + 1,
	}
}

// check returns the shortest prefix of h that disagrees with the model, or nil.
func (c *comparison) check(h linearizability.History) *disagreement {
	wrong, want := c.text.Adapt(c.workload.Model).FirstWrongResponse(h)
	if wrong < 0 {
		return nil
	}
	return &disagreement{h[:wrong+1], want}
}

// shrink removes requests from a disagreement for as long as the last response remains the first
// wrong one.
func (c *comparison) shrink(requests []request, shortest *disagreement) *disagreement {
	earlier, last := requests[:len(requests)-1], requests[len(requests)-1:]
	deadline := time.Now().Add(shrinkingTime)
	ddmin.Minimize(earlier, func(n int, candidate func(int) []request) int {
		for i := 0; i < n && time.Now().Before(deadline); i++ {
			kept := slices.Concat(candidate(i), last)
			var found *disagreement
			watchdog.Catch(func() { found = c.repeat(kept) }) // a command may require one that is now missing
			if found != nil && len(found.history) == len(kept) {
				shortest = found
				return i
			}
		}
		return -1
	})
	return shortest
}

// repeat applies the requests to a new copy of the machine, and returns any disagreement.
func (c *comparison) repeat(requests []request) *disagreement {
	m := c.workload.Machine()
	var h linearizability.History
	for n, r := range requests {
		response := c.apply(m, r)
		var output any = names.EncodeBinary(response)
		if r.hasDecoder {
			decoded, isKnown := c.outputs[exchange{string(r.Command), response}]
			if !isKnown {
				return nil
			}
			output = decoded
		}
		h = append(h, r.operation(n, output))
	}
	return c.check(h)
}

func (d *disagreement) String() string {
	var lines []string
	var want string
	omitted := max(len(d.history)-maxListed, 0)
	if omitted > 0 {
		lines = append(lines, fmt.Sprintf("     (%s omitted)", names.Count(omitted, "earlier command")))
	}
	for n := omitted; n < len(d.history); n++ {
		op := &d.history[n]
		command := names.Truncate(op.Input.String(), maxQuoted)
		if op.Key != "" {
			command += " on " + names.Truncate(op.Key, maxQuoted)
		}
		answer := names.Truncate(op.Answer(), maxQuoted)
		if n == len(d.history)-1 {
			answer = names.Contrast(op.Answer(), d.want, maxQuoted)
			want = names.Contrast(d.want, op.Answer(), maxQuoted)
		}
		lines = append(lines, fmt.Sprintf("%3d. %s → %s", n+1, command, answer))
	}
	return strings.Join(lines, "\n") + ", but the Model responds " + want
}

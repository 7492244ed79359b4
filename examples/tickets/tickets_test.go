package tickets_test

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"example.com/tickets"

	"quorumlab/lab"
	"quorumlab/lab/workload"
	"quorumlab/linearizability"
	"quorumlab/node"
	_ "quorumlab/report" // lets -artifacts write an HTML report with the player
)

var flawed = flag.Bool("flawed", false, "introduce a bug: servers do not sync their disks")

func TestTickets(t *testing.T) {
	lab.Test(t, lab.Scenario{
		Server: func(env node.Env) node.Handler {
			s := tickets.NewServer(env)
			s.Flawed = *flawed
			return s
		},
		Guarantees: lab.Guarantees{NoLeader: true},
		Workload: lab.Workload{
			Name:     "tickets",
			Promises: []node.Invariant{{Name: unique, Text: "No ticket is issued twice."}},
			Driver: func(ctx workload.Context) workload.Driver {
				return &driver{Context: ctx, history: workload.NewRecorder(ctx)}
			},
		},
	})
}

const unique = "Unique Tickets"

// driver creates the clients for one run and checks their history.
type driver struct {
	workload.Context
	history *workload.Recorder
	waiting int // number of clients waiting for a response
}

func (d *driver) Client(number int, load workload.Load) node.Factory {
	return func(env node.Env) node.Handler { return &client{driver: d, env: env, number: number, load: load} }
}

func (d *driver) Done() bool { return d.waiting == 0 }

func (d *driver) Check(workload.End) workload.Findings {
	found := workload.Findings{Operations: d.history.Operations(), Complete: true}
	owners := make(map[any]int)
	for _, o := range found.Operations {
		if owner, taken := owners[o.Output]; taken && o.Outcome == linearizability.OutcomeOK {
			found.Violations = append(found.Violations, workload.Violation{
				Invariant: unique, At: o.Ended,
				Detail: fmt.Sprintf("C%d received ticket %v at %v, but it had already been issued to C%d", o.Machine, o.Output, o.Ended, owner),
			})
		}
		owners[o.Output] = o.Machine
	}
	return found
}

// client requests one ticket at a time, retrying on random servers until it receives a response.
type client struct {
	workload.Idle
	*driver
	env    node.Env
	number int
	load   workload.Load
	made   int
	next   workload.Call
	// choices is seeded separately for each operation, so that an operation's random choices do not
	// change when shrinking removes other operations.
	choices *rand.Rand
	current *workload.Operation // nil between operations
}

func (c *client) Start() { c.awaitNext() }

func (c *client) awaitNext() {
	c.env.StopTimer(0)
	if next, ok := c.load.Next(c.env.Rand(), c.Now(), c.made); ok && next.At < c.Until {
		c.next = next
		c.env.SetTimer(0, next.At-c.Now())
	}
}

func (c *client) Timeout(node.Timer) {
	if c.current == nil {
		c.current = c.history.Call(c.number, c.next.Number, linearizability.Command{Text: "take"})
		c.choices = c.Rand(fmt.Sprint(c.number, c.next.Number))
		c.made++
		c.waiting++
	}
	c.env.Send(c.Servers[c.choices.IntN(len(c.Servers))], tickets.Take{Request: c.made})
	c.env.SetTimer(0, 100*time.Millisecond)
}

func (c *client) Receive(_ node.ID, m node.Message) {
	if taken, ok := m.(tickets.Taken); ok && c.current != nil && taken.Request == c.made {
		c.history.Return(c.current, linearizability.OutcomeOK, taken.Ticket)
		c.current = nil
		c.waiting--
		c.awaitNext()
	}
}

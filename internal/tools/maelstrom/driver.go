package maelstrom

import (
	"fmt"
	"slices"
	"time"

	"quorumlab/internal/tools/check"
	"quorumlab/lab/workload"
	"quorumlab/node"
)

// driver creates the clients and services for a run, and records their history.
type driver struct {
	*Options
	workload.Context
	spec     *workloadSpec
	nodes    []string
	plan     []operation // planned operations of all clients
	all      []*client
	services *services
	recorder *workload.Recorder
	cluster  *cluster // nil if the run has no clients

	lastTime     int64
	calls        []*call
	tallies      map[string]*tally // keyed by request type
	malformed    []*finding        // first malformed reply for each request type
	wrong        *finding          // first reply with the wrong transaction; see anotherTransaction
	firstTimeout *request          // first request that timed out
	logs         logs              // state for the kafka workload
	writes       map[int][]*call   // lin-kv writes whose outcome may still be unknown, by key

	// The remaining fields are set by Check.
	checked   *check.Result
	findings  []*finding // the first is reported as the run's violation
	rest      string     // the guarantee that holds, apart from the findings
	undecided string
	warnings  []string
}

func newDriver(o *Options, ctx workload.Context) *driver {
	d := &driver{
		Options: o, Context: ctx, spec: workloads[o.Workload], nodes: o.Nodes[:len(ctx.Servers)], recorder: workload.NewRecorder(ctx),
		tallies: make(map[string]*tally), logs: newLogs(), writes: make(map[int][]*call),
	}
	// Generate all operations in advance, from only the options and the seed, so that each
	// operation stays the same when shrinking removes other operations.
	r := ctx.Rand("operations")
	generate, clients := d.spec.generator(o, r), o.clients()
	for at := firstCall.Seconds(); o.Rate > 0; {
		at += 2 * r.Float64() / o.Rate
		if at >= o.TimeLimit {
			break
		}
		client := 1 + r.IntN(clients)
		op := generate(client)
		op.at = o.delay + seconds(at)
		op.client = client
		op.number = len(d.plan) + 1
		d.plan = append(d.plan, op)
	}
	return d
}

func (d *driver) Client(number int, load workload.Load) node.Factory {
	c := &client{
		driver: d, number: number, process: number, server: (number - 1) % len(d.nodes),
		abandoned: make(map[int64]*request), consumer: consumer{},
	}
	c.skips = load.Calls == nil && !load.Silent()
	for _, op := range d.plan {
		if c.skips && op.client == number {
			c.plan = append(c.plan, op)
		}
	}
	for _, kept := range load.Calls {
		if kept.Number >= 1 && kept.Number <= len(d.plan) {
			op := d.plan[kept.Number-1]
			op.at = kept.At
			c.plan = append(c.plan, op)
		}
	}
	d.all = append(d.all, c)
	return func(env node.Env) node.Handler {
		c.env = env
		return c
	}
}

// Auditor creates the machine that hosts Maelstrom's services. Unlike a client, this machine is
// never removed by shrinking.
func (d *driver) Auditor(env node.Env) node.Handler {
	d.services = newServices(d.Rand("services"))
	d.services.env = env
	d.services.directory = directory{d.nodes, len(d.Loads)}
	return d.services
}

// Done reports whether all clients have finished and all nodes have started. Waiting for the nodes
// ensures that even a short run detects a node that never starts.
func (d *driver) Done() bool {
	return (d.cluster == nil || !d.cluster.isStarting()) && !slices.ContainsFunc(d.all, func(c *client) bool { return !c.done })
}

// isShrunk reports whether this is a shrunk run, in which clients perform only selected operations
// from the plan.
func (d *driver) isShrunk() bool {
	return !slices.ContainsFunc(d.all, func(c *client) bool { return c.skips })
}

func clock(at time.Duration) string { return fmt.Sprintf("%.3fs", at.Seconds()) }

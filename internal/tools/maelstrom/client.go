package maelstrom

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"time"

	"quorumlab/lab/workload"
	"quorumlab/linearizability"
	"quorumlab/node"
)

// client is a simulated Maelstrom client. It sends operations to a single node, one at a time.
type client struct {
	workload.Idle
	*driver
	env       node.Env
	number    int
	server    int // index of the node that this client talks to
	process   int // Jepsen process ID in the history; replaced after an unknown outcome
	processes int // number of times that the process ID has been replaced
	plan      []operation
	skips     bool // drop planned operations whose time passed while the client was busy

	expired   func() // callback to run when the timer expires
	waiting   *request
	abandoned map[int64]*request // requests that timed out, by msg_id
	requests  int64
	finishing bool
	done      bool
	consumer  consumer // consumer positions for the kafka workload
}

// request is a client request and the state needed to handle its reply.
type request struct {
	*message
	id   int64
	sent time.Duration
	// record adds a reply to the history. If the request times out and the reply arrives later,
	// record is called a second time.
	record func(reply)
	// then is the client's continuation, called when the request completes or times out.
	then func(reply)

	timedOutAt time.Duration // when the request timed out, or zero
	stray      *message      // first message received while waiting that matched no request
	lateReply  *message
	malformed  *finding
	answer     string // copy of reply.text
}

// reply is the result of a request, which may be a timeout.
type reply struct {
	*request
	outcome linearizability.Outcome
	value   json.RawMessage // the reply's payload field; see workloadSpec.replies
	code    int64           // error code, if the reply is an error
	text    string          // the reply's body, or a description of the timeout
	late    bool
}

const (
	// firstCall is the earliest time of a client operation, which gives the nodes time to start.
	// See also Options.delay.
	firstCall = 100 * time.Millisecond
	// recovery is the delay between the end of all faults and the final reads. It matches
	// Maelstrom's delay.
	recovery = 10 * time.Second
)

func (c *client) Start()                      { c.next() }
func (c *client) Timeout(node.Timer)          { c.expired() }
func (c *client) TimerName(node.Timer) string { return "timer of the client" }

func (c *client) after(d time.Duration, do func()) {
	c.expired = do
	c.env.SetTimer(0, d)
}

// next schedules the client's next planned operation. When the plan is exhausted, it schedules the
// final reads, if the workload has any.
func (c *client) next() {
	const maxLateness = 100 * time.Millisecond
	for c.skips && len(c.plan) > 0 && c.plan[0].at < c.Now()-maxLateness {
		c.plan = c.plan[1:]
	}
	switch {
	case len(c.plan) > 0 && max(c.plan[0].at, c.Now()) <= c.Until:
		op, perform := c.plan[0], (*client).perform
		c.plan = c.plan[1:]
		if c.spec.perform != nil {
			perform = c.spec.perform
		}
		c.after(op.at-c.Now(), func() { c.whenStarted(func() { perform(c, op) }) })
	case c.spec.final != nil && !c.finishing && !c.onlyStarts:
		c.plan, c.finishing = nil, true
		c.after(c.Until+recovery-c.Now(), func() { c.spec.final(c) })
	default:
		c.done = true
	}
}

// whenStarted calls do, but delays the run's first operation until all nodes have completed their
// setup, as Maelstrom does. Nodes may rely on this, for example if each node resets a shared
// counter while handling init.
func (c *client) whenStarted(do func()) {
	if len(c.calls) == 0 && c.cluster.isStarting() {
		c.after(10*time.Millisecond, func() { c.whenStarted(do) })
	} else {
		do()
	}
}

// perform executes an operation that consists of a single request.
func (c *client) perform(op operation) {
	call := c.begin(op)
	c.send(op.f, op.body, func(r reply) { c.record(call, r) }, func(reply) { c.next() })
}

// record adds the result of a single-request operation to the history.
func (c *client) record(call *call, r reply) {
	switch {
	case r.outcome == linearizability.OutcomeOK:
	case call.f == "read" && call.key != nil && r.code == keyDoesNotExist:
		r.outcome, r.value = linearizability.OutcomeOK, json.RawMessage("null")
		call.unavailable = true
		call.ignored = "Maelstrom ignores a read that returns error 20, even though that error asserts that the key does not exist."
	case call.f == "read":
		r.outcome = linearizability.OutcomeFailed // a read has no effect, so treat it as a definite failure
	case r.outcome == linearizability.OutcomeFailed && c.spec.ignoresErrors:
		call.ignored = "In this workload, Maelstrom assumes that a request may have taken effect even if it returned a definite error."
	}
	if r.value == nil {
		c.end(call, r, call.value)
	} else {
		c.end(call, r, r.value)
	}
}

// send sends a request to the client's node. The record and then callbacks are described in
// [request]; record may be nil.
func (c *client) send(kind string, arguments object, record, then func(reply)) {
	c.requests++
	body := object{"type": kind, "msg_id": c.requests}
	maps.Copy(body, arguments)
	m := newMessage(clientName(c.number), c.nodes[c.server], body)
	c.waiting = &request{message: m, id: c.requests, sent: c.Now(), record: record, then: then}
	c.env.Send(c.Servers[c.server], m)
	c.after(c.timeout(), c.onTimeout)
}

// timeout returns how long a client waits for a reply. The values match Maelstrom's.
func (o *Options) timeout() time.Duration {
	if o.Workload == "lin-kv" {
		return max(time.Second, 10*o.latency())
	}
	return 5 * time.Second
}

func (c *client) onTimeout() {
	q := c.waiting
	q.timedOutAt = c.Now()
	c.abandoned[q.id] = q
	c.firstTimeout = cmp.Or(c.firstTimeout, q)
	c.finish(reply{request: q, outcome: linearizability.OutcomeUnknown, text: fmt.Sprintf("no reply within %v", c.timeout())})
}

func (c *client) finish(r reply) {
	c.waiting = nil
	c.env.StopTimer(0)
	r.answer = r.text
	c.count(r)
	if r.record != nil {
		r.record(r)
	}
	r.then(r)
}

func (c *client) Receive(_ node.ID, received node.Message) {
	m, is := received.(*message)
	if !is {
		return
	}
	body := m.fields()
	switch id := integer(body["in_reply_to"]); {
	case c.waiting != nil && c.waiting.id == id:
		c.finish(c.read(c.waiting, m, body))
	case c.abandoned[id] != nil:
		q := c.abandoned[id]
		delete(c.abandoned, id)
		q.lateReply = m
		c.recordLate(c.read(q, m, body))
	case c.waiting != nil:
		c.waiting.stray = cmp.Or(c.waiting.stray, m)
	}
}

// recordLate records a reply that arrived after the client timed out. A late reply is as binding as
// any other, and is worth checking: a node's internal timeout is often as long as the client's, and
// the code that handles it is rarely tested.
func (c *client) recordLate(r reply) {
	// The final reads are not required to include a write that is acknowledged after they start.
	missesFinalReads := c.spec.final != nil && r.outcome == linearizability.OutcomeOK && c.Now() >= c.Until+recovery
	if r.record != nil && r.outcome != linearizability.OutcomeUnknown && !missesFinalReads {
		r.late = true
		r.record(r)
	}
}

// read validates and decodes the reply to a request.
func (c *client) read(q *request, m *message, body fields) reply {
	r := reply{request: q, outcome: linearizability.OutcomeUnknown, text: string(m.body)}
	if m.kind == "error" {
		r.code = integer(body["code"])
		if isDefinite(r.code) {
			r.outcome = linearizability.OutcomeFailed
		}
		return r
	}
	want := c.spec.replies[q.kind]
	if problem := problemOf(body, q.message, want); problem != "" {
		q.malformed = c.noteMalformed(q, m, problem, want)
		return r
	}
	r.outcome, r.value = linearizability.OutcomeOK, body[want.name]
	return r
}

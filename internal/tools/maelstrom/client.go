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

// client performs operations on one node, one at a time.
type client struct {
	workload.Idle
	*driver
	env       node.Env
	number    int
	server    int // index of its node
	process   int // in the history; it changes after an unknown outcome, as in Jepsen
	processes int // that it has had before
	plan      []operation
	skips     bool // it leaves out operations for which it was too busy

	expired   func() // what to do when the timer expires
	waiting   *request
	abandoned map[int64]*request // after their timeouts, by msg_id
	requests  int64
	finishing bool
	done      bool
	consumer  consumer // of kafka
}

// request is a request of a client.
type request struct {
	*message
	id   int64
	sent time.Duration
	// record puts a reply into the history. After a timeout, it is called again with the late reply.
	record func(reply)
	// then continues the client.
	then func(reply)

	timedOutAt time.Duration // zero unless it has timed out
	stray      *message      // the first that came meanwhile, and answered no request
	lateReply  *message
	malformed  *finding
	answer     string // see reply.text
}

// reply is the result of a request.
type reply struct {
	*request
	outcome linearizability.Outcome
	value   json.RawMessage // see workloadSpec.replies
	code    int64           // of an error
	text    string          // the body, or why there is none
	late    bool
}

const (
	// firstCall leaves the nodes time to start, see also Options.delay.
	firstCall = 100 * time.Millisecond
	// recovery is the time between the end of all faults and the final reads, as in Maelstrom.
	recovery = 10 * time.Second
)

func (c *client) Start()                      { c.next() }
func (c *client) Timeout(node.Timer)          { c.expired() }
func (c *client) TimerName(node.Timer) string { return "timer of the client" }

func (c *client) after(d time.Duration, do func()) {
	c.expired = do
	c.env.SetTimer(0, d)
}

// next waits for the time of the next operation, and performs it.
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

// whenStarted delays the first operation until all nodes have answered their setup, as in Maelstrom.
// Nodes rely on that, for example when each resets a shared counter in init.
func (c *client) whenStarted(do func()) {
	if len(c.calls) == 0 && c.cluster.isStarting() {
		c.after(10*time.Millisecond, func() { c.whenStarted(do) })
	} else {
		do()
	}
}

// perform performs an operation that is one request.
func (c *client) perform(op operation) {
	call := c.begin(op)
	c.send(op.f, op.body, func(r reply) { c.record(call, r) }, func(reply) { c.next() })
}

// record ends an operation that is one request.
func (c *client) record(call *call, r reply) {
	switch {
	case r.outcome == linearizability.OutcomeOK:
	case call.f == "read" && call.key != nil && r.code == keyDoesNotExist:
		r.outcome, r.value = linearizability.OutcomeOK, json.RawMessage("null")
		call.unavailable = true
		call.ignored = "Maelstrom ignores a read that returns error 20, although that error says that the key doesn't exist."
	case call.f == "read":
		r.outcome = linearizability.OutcomeFailed // it has changed nothing
	case r.outcome == linearizability.OutcomeFailed && c.spec.ignoresErrors:
		call.ignored = "In this workload, Maelstrom assumes that a request with a definite error may have happened."
	}
	if r.value == nil {
		c.end(call, r, call.value)
	} else {
		c.end(call, r, r.value)
	}
}

// send sends a request, see [request] for the functions. Record may be nil.
func (c *client) send(kind string, arguments object, record, then func(reply)) {
	c.requests++
	body := object{"type": kind, "msg_id": c.requests}
	maps.Copy(body, arguments)
	m := newMessage(clientName(c.number), c.nodes[c.server], body)
	c.waiting = &request{message: m, id: c.requests, sent: c.Now(), record: record, then: then}
	c.env.Send(c.Servers[c.server], m)
	c.after(c.timeout(), c.onTimeout)
}

// timeout returns how long a client waits for a reply, as in Maelstrom.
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

// recordLate records a reply that came after the timeout. It is a promise like any other: a node's own
// timeout is often as long as the client's, and the code that handles it is rarely tested.
func (c *client) recordLate(r reply) {
	// The final reads need not show a write that is acknowledged after they have begun.
	missesFinalReads := c.spec.final != nil && r.outcome == linearizability.OutcomeOK && c.Now() >= c.Until+recovery
	if r.record != nil && r.outcome != linearizability.OutcomeUnknown && !missesFinalReads {
		r.late = true
		r.record(r)
	}
}

// read interprets the reply to a request.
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

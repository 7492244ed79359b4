package programs

import (
	"time"

	"quorumlab/node"
	"quorumlab/rsm"
)

// client is a client machine. Package lab decides when a session makes which operation, and writes
// down the outcome. The machine's program performs the operation.
type client struct {
	*host
	inner    node.Handler
	attempts map[attempt]progress
	numbers  []started // by the number that the program gets
}

// attempt identifies an operation: the session and its sequence number.
type attempt struct {
	session  rsm.ClientID
	sequence uint64
}

// started is an attempt that the program has got.
type started struct {
	attempt
	command string
	at      time.Duration
}

// progress is what has become of an operation.
type progress uint8

const (
	unknown     progress = iota
	inFlight             // or over
	hadNoEffect          // so it can be tried again
)

func newClient(h *host, inner node.Factory) *client {
	c := &client{host: h, attempts: make(map[attempt]progress)}
	c.inner = inner(clientEnv{h.env, c})
	return c
}

// clientEnv is the environment of the inner client. Its requests go to the machine itself, and its
// timers come after the machine's own.
type clientEnv struct {
	node.Env
	client *client
}

const machineTimers = 1

func (e clientEnv) Send(_ node.ID, m node.Message) {
	if r, ok := m.(rsm.Request); ok && e.client.attempts[attempt{r.Client, r.Sequence}] == inFlight {
		return // the program performs it once
	}
	e.Env.Send(e.ID(), m)
}

func (e clientEnv) SetTimer(t node.Timer, after time.Duration) {
	e.Env.SetTimer(t+machineTimers, after)
}
func (e clientEnv) StopTimer(t node.Timer) { e.Env.StopTimer(t + machineTimers) }

// Start implements node.Handler.
func (c *client) Start() {
	c.host.Start()
	c.perform = c.performed
	c.inner.Start()
}

// Receive implements node.Handler.
func (c *client) Receive(from node.ID, message node.Message) {
	switch m := message.(type) {
	case rsm.Request:
		c.begin(m)
	case rsm.Reply:
		c.inner.Receive(from, m)
	default:
		c.host.Receive(from, message)
	}
}

// Timeout implements node.Handler.
func (c *client) Timeout(t node.Timer) {
	if t < machineTimers {
		c.host.Timeout(t)
		return
	}
	c.inner.Timeout(t - machineTimers)
}

// TimerName implements node.TimerNamer.
func (c *client) TimerName(t node.Timer) string {
	if n, ok := c.inner.(node.TimerNamer); ok && t >= machineTimers {
		return n.TimerName(t - machineTimers)
	}
	return c.host.TimerName(t)
}

// begin lets the program perform an operation. The inner client repeats requests without an answer.
// An operation that may have had an effect isn't tried again.
func (c *client) begin(r rsm.Request) {
	a := attempt{r.Client, r.Sequence}
	if c.attempts[a] == inFlight {
		return
	}
	if c.attempts[a] != hadNoEffect {
		c.run.noteBegun(string(r.Command))
	}
	c.attempts[a] = inFlight
	c.numbers = append(c.numbers, started{a, string(r.Command), c.run.world.Now()})
	c.sendRecord(record{Kind: perform, ID: uint64(len(c.numbers)), Data: r.Command})
}

// The outcomes of an operation, as the program reports them.
const (
	outcomeOK = iota
	outcomeNoEffect
	outcomeUnknown
)

// performed handles an outcome.
func (c *client) performed(r record) {
	a := c.numbers[r.ID-1]
	c.noteOutcome(a, r)
	if r.Number == outcomeOK {
		c.env.Send(c.env.ID(), rsm.Reply{Client: a.session, Sequence: a.sequence, Result: r.Data})
		return
	}
	c.env.Note(string(r.Data)) // the error
	c.run.log(c.env.ID(), "--- an operation fails: "+string(r.Data))
	if r.Number == outcomeNoEffect {
		c.attempts[a.attempt] = hadNoEffect
	}
}

// noteOutcome keeps what a report may need to know about an outcome.
func (c *client) noteOutcome(a started, outcome record) {
	s := failedAttempt{client: c.env.ID(), command: a.command, began: a.at, ended: c.run.world.Now()}
	isStep := c.run.cluster.Step != nil
	switch {
	case isStep && a.command == "": // Check
		return
	case outcome.Number != outcomeOK || isStep && len(outcome.Data) > 0:
		s.err = errorText(string(outcome.Data))
	case isStep || s.ended-s.began < c.run.cluster.Timeout:
		c.run.noteSucceeded(a.command)
		return
	}
	c.run.failedAttempts = append(c.run.failedAttempts, s)
}

package programs

import (
	"time"

	"quorumlab/node"
	"quorumlab/rsm"
)

// client is the handler for a client machine. Package lab schedules the operations of each session
// and records their outcomes, while the program on the machine performs them.
type client struct {
	*host
	inner    node.Handler
	attempts map[attempt]progress
	numbers  []started // indexed by the operation ID sent to the program, minus 1
}

// attempt identifies an operation by its session and sequence number.
type attempt struct {
	session  rsm.ClientID
	sequence uint64
}

// started describes a client operation that has been handed to the user's client program to
// perform.
type started struct {
	attempt
	command string
	at      time.Duration
}

// progress is the state of a client operation.
type progress uint8

const (
	unknown     progress = iota
	inFlight             // started, and possibly finished; must not be repeated
	hadNoEffect          // failed without any effect, so it can be retried
)

func newClient(h *host, inner node.Factory) *client {
	c := &client{host: h, attempts: make(map[attempt]progress)}
	c.inner = inner(clientEnv{h.env, c})
	return c
}

// clientEnv is the node.Env for the client from package lab that schedules a machine's operations.
// It redirects that client's requests to the local machine, where the user's program performs them,
// and offsets its timer IDs so that they do not collide with the machine's TCP timer.
type clientEnv struct {
	node.Env
	client *client
}

const machineTimers = 1

func (e clientEnv) Send(_ node.ID, m node.Message) {
	if r, ok := m.(rsm.Request); ok && e.client.attempts[attempt{r.Client, r.Sequence}] == inFlight {
		return // drop the retry, because the program must perform the operation only once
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

// begin asks the program to perform an operation. The wrapped client retries requests that receive
// no response, so begin ignores retries of an operation that may already have taken effect.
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

// Operation outcomes that the program can report.
const (
	outcomeOK = iota
	outcomeNoEffect
	outcomeUnknown
)

// performed handles the outcome that the program reported for an operation.
func (c *client) performed(r record) {
	a := c.numbers[r.ID-1]
	c.noteOutcome(a, r)
	if r.Number == outcomeOK {
		c.env.Send(c.env.ID(), rsm.Reply{Client: a.session, Sequence: a.sequence, Result: r.Data})
		return
	}
	c.env.Note(string(r.Data)) // r.Data is the error message
	c.run.log(c.env.ID(), "--- operation failed: "+string(r.Data))
	if r.Number == outcomeNoEffect {
		c.attempts[a.attempt] = hadNoEffect
	}
}

// noteOutcome records whether an attempt succeeded, failed or was too slow, so that a failure
// report can explain it later.
func (c *client) noteOutcome(a started, outcome record) {
	s := failedAttempt{client: c.env.ID(), command: a.command, began: a.at, ended: c.run.world.Now()}
	isStep := c.run.cluster.Step != nil
	switch {
	case isStep && a.command == "": // an operation with no command represents the final call to Cluster.Check
		return
	case outcome.Number != outcomeOK || isStep && len(outcome.Data) > 0:
		s.err = errorText(string(outcome.Data))
	case isStep || s.ended-s.began < c.run.cluster.Timeout:
		c.run.noteSucceeded(a.command)
		return
	}
	c.run.failedAttempts = append(c.run.failedAttempts, s)
}

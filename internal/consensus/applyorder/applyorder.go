// Package applyorder records the order in which the replicas of a simulated cluster apply writes.
// Package lab offers that order to the linearizability checker as a hint. The checker verifies the
// hint, so a wrong or incomplete order can only cost time. The package also tells lab which state
// machine each replica applies the writes to.
package applyorder

import "quorumlab/node"

// Request identifies a client's request by its session and sequence number.
type Request struct{ Client, Sequence uint64 }

// Order is the sequence of writes that a cluster has applied. If replicas disagree, for example
// because a crash lost a write, the replica that applied a write most recently takes precedence.
type Order struct {
	calls   map[Request]int64 // the call time of each write in the history
	applied []Request
}

// New returns an empty order.
func New() *Order { return &Order{calls: make(map[Request]int64)} }

// Register adds a write that a client has called at the given time. The order omits all other
// requests, because a read in the log need not be the copy that the client received a response to.
func (o *Order) Register(r Request, call int64) { o.calls[r] = call }

// Calls returns the call times of the applied writes in order. It returns nil if o is nil or empty.
func (o *Order) Calls() (calls []int64) {
	if o == nil {
		return nil
	}
	for _, r := range o.applied {
		calls = append(calls, o.calls[r])
	}
	return calls
}

// Slot lets an environment that embeds it connect package lab with an rsm.Executor. Wrapping the
// environment instead would hide its type and optional methods from the server.
type Slot struct {
	order    *Order
	machines *Machines
}

func (s *Slot) slot() *Slot { return s }

type carrier interface{ slot() *Slot }

// Attach stores o in env. It does nothing unless env embeds a Slot.
func (o *Order) Attach(env node.Env) {
	if c, ok := env.(carrier); ok {
		c.slot().order = o
	}
}

// Machines records the state machines that one incarnation of a server passes to executors.
type Machines struct {
	latest any
	count  int
}

// Attach resets m, and stores it in env if env embeds a Slot.
func (m *Machines) Attach(env node.Env) {
	*m = Machines{}
	if c, ok := env.(carrier); ok {
		c.slot().machines = m
	}
}

// AddMachine records that a server has created an executor for the given state machine.
func AddMachine(env node.Env, machine any) {
	c, ok := env.(carrier)
	if !ok || c.slot().machines == nil {
		return
	}
	m := c.slot().machines
	m.latest = machine
	m.count++
}

// Only returns the server's state machine, or nil unless the server has created exactly one
// executor. A later executor may replace the first, or may be temporary, so we cannot choose.
func (m *Machines) Only() any {
	if m.count != 1 {
		return nil
	}
	return m.latest
}

// Cursor is one replica's position in an order.
type Cursor struct {
	order *Order
	next  int
}

// NewCursor returns a cursor for a replica that has applied nothing, or nil if env carries no order.
func NewCursor(env node.Env) *Cursor {
	c, ok := env.(carrier)
	if !ok || c.slot().order == nil {
		return nil
	}
	return &Cursor{order: c.slot().order}
}

// Applied records that the replica has applied r.
func (c *Cursor) Applied(r Request) {
	o := c.order
	if _, isWrite := o.calls[r]; !isWrite {
		return
	}
	c.next = min(c.next, len(o.applied)) // another replica may have truncated the order
	isKnown := c.next < len(o.applied) && o.applied[c.next] == r
	if !isKnown {
		o.applied = append(o.applied[:c.next], r)
	}
	c.next++
}

// Restored records that the replica has restored a snapshot. The includes function reports whether
// the snapshot contains a request's effect.
func (c *Cursor) Restored(includes func(Request) bool) {
	c.next = len(c.order.applied)
	for c.next > 0 && !includes(c.order.applied[c.next-1]) {
		c.next--
	}
}

package host

import (
	"sync"

	"quorumlab/node"
)

// event is an item of work that is waiting for the handler.
type event struct {
	kind       eventKind
	from       node.ID
	message    node.Message
	greeting   string // the sender's greeting
	timer      node.Timer
	generation uint64 // generation of the expired timer
	sync       node.Sync
	err        error
	do         func(node.Handler)
}

type eventKind uint8

const (
	received eventKind = iota
	expired
	synced
	disconnected
	alive
	invoked
)

// Limits on the network messages in the inbox. When a limit is reached, we stop reading from
// connections, and TCP flow control slows the senders down.
const (
	maxInboxMessages = 10_000
	maxInboxBytes    = 16 << 20
)

// inbox is a FIFO queue of the events that are waiting for the handler.
type inbox struct {
	mu       sync.Mutex
	space    sync.Cond // signalled when the inbox is emptied or closed
	events   []event
	messages int // number of queued network messages
	bytes    int
	closed   bool
}

func newInbox() *inbox {
	q := new(inbox)
	q.space.L = &q.mu
	return q
}

// put adds an event. It never blocks, and reports whether the inbox is still open.
func (in *inbox) put(e event) bool {
	in.mu.Lock()
	defer in.mu.Unlock()
	return in.add(e)
}

// putReceived adds a message from the network, blocking until there is space. It reports whether
// the inbox is still open.
func (in *inbox) putReceived(f frame) bool {
	in.mu.Lock()
	defer in.mu.Unlock()
	for !in.closed && (in.messages >= maxInboxMessages || in.bytes >= maxInboxBytes) {
		in.space.Wait()
	}
	in.messages++
	in.bytes += f.size
	return in.add(event{kind: received, from: f.from, message: f.message, greeting: f.greeting})
}

func (in *inbox) add(e event) bool {
	if in.closed {
		return false
	}
	in.events = append(in.events, e)
	return true
}

func (in *inbox) empty() bool {
	in.mu.Lock()
	defer in.mu.Unlock()
	return len(in.events) == 0
}

// take removes and returns all queued events. It reuses last, the result of the previous call, as
// the new buffer.
func (in *inbox) take(last []event) []event {
	clear(last)
	in.mu.Lock()
	defer in.mu.Unlock()
	events := in.events
	in.events = last[:0]
	in.messages = 0
	in.bytes = 0
	in.space.Broadcast()
	return events
}

// close makes the inbox reject all further events.
func (in *inbox) close() {
	in.mu.Lock()
	defer in.mu.Unlock()
	in.closed = true
	in.space.Broadcast()
}

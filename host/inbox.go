package host

import (
	"sync"

	"quorumlab/node"
)

// event is something for the handler's goroutine to do.
type event struct {
	kind       eventKind
	from       node.ID
	message    node.Message
	greeting   string // of the sender
	timer      node.Timer
	generation uint64 // the setting of the timer that has expired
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

// Limits for messages from the network. Beyond them, connections are not read, and TCP
// slows the senders down.
const (
	maxInboxMessages = 10_000
	maxInboxBytes    = 16 << 20
)

// inbox holds the events that wait for the handler, in order.
type inbox struct {
	mu       sync.Mutex
	space    sync.Cond // the inbox has been emptied or closed
	events   []event
	messages int // from the network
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

// putReceived adds a message from the network, once there is space.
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

// take returns all waiting events. Their memory replaces that of the last ones.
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

// close refuses further events.
func (in *inbox) close() {
	in.mu.Lock()
	defer in.mu.Unlock()
	in.closed = true
	in.space.Broadcast()
}

package broker

import (
	"slices"
	"sync"

	"quorumlab/internal/server/local"
	"quorumlab/mq"
)

const (
	// maxBatchBytes is the size at which a batch stops accepting commands.
	maxBatchBytes = 1 << 20
	// maxWaitingBytes is the total size of queued and in-flight commands at which Do blocks.
	maxWaitingBytes = 8 << 20
	// minWaitingCommands is the number of commands that the outbox can hold no matter how low the
	// memory limit is.
	minWaitingCommands = 2000
)

// batch combines the commands of multiple callers into one log entry.
type batch struct {
	mq.Batch
	done   []func(response []byte, err error)
	urgent bool // contains keep-alives, which go to the front of the outbox
}

// outbox holds the commands that this process has not yet proposed. It groups them into batches,
// because replicating a batch costs little more than replicating one command.
type outbox struct {
	mu      sync.Mutex
	space   sync.Cond
	waiting []*batch // oldest first
	bytes   int
	taken   int  // size of the batch in flight
	idle    bool // the member is waiting for a batch
	wanted  int  // number of queued commands at which the idle event loop must be woken
	closed  bool

	// maxCommands limits the number of queued commands. A byte limit is not enough, because a small
	// command's callback uses far more memory than the command itself.
	maxCommands int
}

func (o *outbox) init() { o.space.L, o.idle = &o.mu, true }

// add queues a command, blocking while the outbox is full. It reports whether the caller must wake
// the server's event loop to propose the next batch.
func (o *outbox) add(c mq.Command, done func(response []byte, err error), calls *local.Callbacks) (wake bool) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if renews(c) && !o.closed {
		return o.putFirst(c, done)
	}
	for o.isFull() && !o.closed {
		o.space.Wait()
	}
	return o.put(c, done, calls)
}

func (o *outbox) isFull() bool {
	commands := 0
	for _, b := range o.waiting {
		commands += len(b.done)
	}
	return o.bytes+o.taken >= maxWaitingBytes || commands >= max(o.maxCommands, minWaitingCommands)
}

// renews reports whether c is a keep-alive that only renews an existing gateway. Such a command may
// skip the queue, because it would arrive too late if it had to wait behind large messages from
// many clients.
func renews(c mq.Command) bool {
	alive, ok := c.(mq.KeepAlive)
	return ok && alive.Gateway != 0 && alive.Timeout > 0
}

// putFirst queues a command ahead of all non-urgent commands.
func (o *outbox) putFirst(c mq.Command, done func(response []byte, err error)) (wake bool) {
	if !o.hasUrgent() {
		o.waiting = slices.Insert(o.waiting, 0, &batch{urgent: true})
	}
	return o.addTo(o.waiting[0], c, done)
}

func (o *outbox) hasUrgent() bool { return len(o.waiting) > 0 && o.waiting[0].urgent }

// awaitUrgent reports whether the outbox contains no keep-alive commands, which must be proposed
// even while other commands are held back. If there are none, the next call to add will tell its
// caller to wake the event loop.
func (o *outbox) awaitUrgent() bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.idle, o.wanted = !o.hasUrgent(), 1
	return o.idle
}

// putBack requeues the commands that were left out of a batch because it produced too much output
// or too many message copies. They may need many more log entries, so they go ahead of everything
// except keep-alives.
func (o *outbox) putBack(rest *batch) {
	o.mu.Lock()
	defer o.mu.Unlock()
	index := 0
	if o.hasUrgent() {
		index = 1
	}
	o.waiting = slices.Insert(o.waiting, index, rest)
	o.bytes += rest.Size()
}

// addIfEmpty queues a command only if the outbox is empty. Unlike add, it never blocks, so the
// member can call it without deadlocking on space that only the member can free.
func (o *outbox) addIfEmpty(c mq.Command, done func(response []byte, err error), calls *local.Callbacks) (wake bool) {
	o.mu.Lock()
	defer o.mu.Unlock()
	return len(o.waiting) == 0 && o.put(c, done, calls)
}

func (o *outbox) put(c mq.Command, done func(response []byte, err error), calls *local.Callbacks) (wake bool) {
	if o.closed {
		calls.Add(func() { done(nil, ErrStopped) })
		return false
	}
	if len(o.waiting) == 0 || o.waiting[len(o.waiting)-1].isComplete() {
		o.waiting = append(o.waiting, new(batch))
	}
	return o.addTo(o.waiting[len(o.waiting)-1], c, done)
}

func (o *outbox) addTo(b *batch, c mq.Command, done func(response []byte, err error)) (wake bool) {
	before := b.Size()
	b.Add(c)
	b.done = append(b.done, done)
	o.bytes += b.Size() - before
	wake = o.idle && o.has(o.wanted)
	o.idle = o.idle && !wake
	return wake
}

// take removes and returns the oldest batch if it contains at least minCommands commands or cannot
// grow any further. Otherwise, it returns the number of commands waiting. A later call to add then
// tells its caller to wake the event loop once enough have arrived, or as soon as one arrives if
// the outbox was empty.
func (o *outbox) take(minCommands int) (b *batch, waiting int) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if len(o.waiting) == 0 {
		o.idle, o.wanted = true, 1
		return nil, 0
	}
	b = o.waiting[0]
	o.idle = !o.has(minCommands)
	o.wanted = minCommands
	if o.idle {
		return nil, len(b.done)
	}
	o.waiting = slices.Delete(o.waiting, 0, 1)
	o.bytes -= b.Size()
	o.taken = b.Size()
	o.space.Broadcast()
	return b, 0
}

// finish releases the space used by the in-flight batch after its response has arrived.
func (o *outbox) finish() {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.taken = 0
	o.space.Broadcast()
}

// has reports whether the oldest batch contains at least the given number of commands or cannot
// grow any further.
func (o *outbox) has(commands int) bool {
	return len(o.waiting) > 1 || len(o.waiting[0].done) >= commands || o.waiting[0].isComplete()
}

// close fails all queued and future commands with ErrStopped.
func (o *outbox) close(calls *local.Callbacks) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.closed = true
	o.space.Broadcast()
	for _, b := range o.waiting {
		calls.Add(func() { b.fail(ErrStopped) })
	}
	o.waiting = nil
}

// isComplete reports whether the batch is closed to further client commands.
func (b *batch) isComplete() bool { return b.urgent || b.Size() >= maxBatchBytes }

// encode encodes the commands to propose, first, which must be a prefix of b's commands. If they
// make up the whole of a large batch, b is changed to share memory with the encoded request, so
// that only one copy is kept.
func (b *batch) encode(first mq.Batch) []byte {
	encoded := mq.Encode(first)
	if first.Size() == b.Size() && b.Size() >= maxWaitingBytes {
		decoded, _ := mq.Decode(slices.Clip(encoded))
		b.Batch = decoded.(mq.Batch)
	}
	return encoded
}

// complete passes the responses to the callbacks of the first len(responses) commands, and removes
// those commands from the batch. It reports whether any commands remain.
func (b *batch) complete(responses [][]byte, calls *local.Callbacks) (more bool) {
	done := b.done[:len(responses)]
	b.done = b.done[len(responses):]
	b.Skip(len(responses))
	calls.Add(func() {
		for i, f := range done {
			f(responses[i], nil)
		}
	})
	return len(b.done) > 0
}

func (b *batch) fail(err error) {
	for _, f := range b.done {
		f(nil, err)
	}
}

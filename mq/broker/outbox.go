package broker

import (
	"slices"
	"sync"

	"quorumlab/internal/server/local"
	"quorumlab/mq"
)

const (
	// maxBatchBytes is the length after which a batch takes no more commands.
	maxBatchBytes = 1 << 20
	// maxWaitingBytes is how much may wait or be under way before Do waits too.
	maxWaitingBytes = 8 << 20
	// minWaitingCommands is how many commands may wait, however little memory there is.
	minWaitingCommands = 2000
)

// batch is a log entry with the commands of several callers.
type batch struct {
	mq.Batch
	done   []func(response []byte, err error)
	urgent bool // it has overtaken the others
}

// outbox holds the commands that this process has not proposed yet. They are collected in
// batches, because a batch costs little more than one command.
type outbox struct {
	mu      sync.Mutex
	space   sync.Cond
	waiting []*batch // oldest first
	bytes   int
	taken   int  // bytes of the batch that is under way
	idle    bool // the member has asked for a batch and got none
	wanted  int  // and waits for this many commands
	closed  bool

	// maxCommands also limits what waits, because the callback of a short command is far larger than it.
	maxCommands int
}

func (o *outbox) init() { o.space.L, o.idle = &o.mu, true }

// add adds a command once there is space. It reports whether the member waits for it.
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

// renews reports whether a command only says that a gateway is still alive. It may overtake
// others. Behind the long messages of many clients, it would come too late.
func renews(c mq.Command) bool {
	alive, ok := c.(mq.KeepAlive)
	return ok && alive.Gateway != 0 && alive.Timeout > 0
}

// putFirst adds a command before all that are waiting.
func (o *outbox) putFirst(c mq.Command, done func(response []byte, err error)) (wake bool) {
	if !o.hasUrgent() {
		o.waiting = slices.Insert(o.waiting, 0, &batch{urgent: true})
	}
	return o.addTo(o.waiting[0], c, done)
}

func (o *outbox) hasUrgent() bool { return len(o.waiting) > 0 && o.waiting[0].urgent }

// awaitUrgent reports whether no keep-alive is waiting. Then add reports the next command.
func (o *outbox) awaitUrgent() bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.idle, o.wanted = !o.hasUrgent(), 1
	return o.idle
}

// putBack returns the commands of a batch that were not applied, because of long answers or many
// copies. They may need many more rounds, so only keep-alives come before them.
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

// addIfEmpty adds a command unless others are waiting. So it never waits for space, which the
// member itself has to make.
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

// take returns the oldest batch if it has at least so many commands. Otherwise it returns how many
// are waiting, and add reports when there is a first one, or when there are enough.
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

// finish makes space, because the batch that was taken last has its answer.
func (o *outbox) finish() {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.taken = 0
	o.space.Broadcast()
}

// has reports whether the oldest batch has so many commands, or will get no more.
func (o *outbox) has(commands int) bool {
	return len(o.waiting) > 1 || len(o.waiting[0].done) >= commands || o.waiting[0].isComplete()
}

// close refuses what waits and what comes.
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

// isComplete reports whether a batch takes no more commands of clients.
func (b *batch) isComplete() bool { return b.urgent || b.Size() >= maxBatchBytes }

// encode returns the request for the first commands. A long batch then shares its memory.
func (b *batch) encode(first mq.Batch) []byte {
	encoded := mq.Encode(first)
	if first.Size() == b.Size() && b.Size() >= maxWaitingBytes {
		decoded, _ := mq.Decode(slices.Clip(encoded))
		b.Batch = decoded.(mq.Batch)
	}
	return encoded
}

// response passes the answers to the callers of the first commands, and removes these. It
// reports whether some are left.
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

package amqp

import (
	"slices"
	"sync"
	"sync/atomic"
)

// channel is an AMQP channel, one of the independent streams multiplexed over a connection. Fields
// that are shared with other goroutines are guarded by the connection's mutex.
type channel struct {
	connection   *connection
	number       uint16
	busy         chan struct{}  // closed when the method in progress completes; nil if there is none
	lastQueue    string         // most recently declared queue, used when a method omits the queue name
	lastExchange string         // cache for qualifyExchange
	lastGet      string         // most recent queue that was verified to allow basic.get
	prefetch     int            // prefetch limit for new consumers; zero means unlimited
	content      content        // the message currently being received from the client
	message      [1][]byte      // reusable backing array for mq.Publish.Messages
	confirms     bool           // publisher confirms are enabled
	published    uint64         // number of messages published in confirm mode
	publishing   sync.WaitGroup // counts publishes that the queue has not yet accepted or rejected
	tx           *transaction   // nil unless the channel is in transaction mode
	consumed     bool           // the channel has started a consumer or fetched a message

	// routing counts the pending publishes to a named exchange, each of which may yet close the
	// channel, and the rejections that are waiting for them.
	routing atomic.Int64

	// The following fields are guarded by the connection's mutex.
	closing     bool // the server has sent channel.close and is waiting for close-ok
	released    bool
	consumers   map[string]*consumer // keyed by consumer tag
	unsettled   deliveries
	limit       int // prefetch limit shared by all consumers; zero means unlimited
	outstanding int // unsettled messages held by all consumers
	reserved    int // messages being fetched from queues, which already count against the channel-wide prefetch limit
	confirmed   confirmations
	replies     string // direct reply-to queue, if any; see replyTo

	deferred      [][]delivery // messages of the settlements that are waiting for publishes, oldest first
	publishFailed bool         // a publish has failed, so the deferred settlements have no effect
}

func newChannel(c *connection, number uint16) *channel {
	return &channel{connection: c, number: number, consumers: map[string]*consumer{}}
}

// handle processes one frame addressed to this channel.
func (ch *channel) handle(f frame) *exception {
	ch.wait()
	r := &ch.connection.reader
	var id uint32
	if f.kind == frameMethod {
		r.begin(f.payload)
		id = r.long()
	}
	switch closing := ch.isClosing(); {
	case closing && id != idChannelClose && id != idChannelCloseOk && id != idChannelOpen:
		return nil // the client has not seen channel.close yet
	case !closing && f.kind != ch.content.nextFrame():
		return ch.content.errUnexpected()
	}
	var e *exception
	switch f.kind {
	case frameMethod:
		e = ch.method(id, r)
		if r.failed {
			return newException(frameError, "malformed method %d.%d", id>>16, id&0xffff).causedBy(id)
		}
	case frameHeader:
		id = idBasicPublish
		e = ch.header(f.payload)
	case frameBody:
		id = idBasicPublish
		e = ch.body(f.payload)
	}
	if e != nil {
		ch.publishing.Wait()           // report the outcome of earlier publishes first
		ch.connection.rejecting.Wait() // closing the channel may delete an auto-delete queue
		return ch.fail(id, e)
	}
	return nil
}

func (ch *channel) isClosing() bool {
	ch.connection.mu.Lock()
	defer ch.connection.mu.Unlock()
	return ch.closing
}

// fail closes the channel because of e. If e is a connection-level error, fail returns it instead,
// and the caller must close the connection.
func (ch *channel) fail(id uint32, e *exception) *exception {
	e.method = id
	if e.code.hard() {
		return e
	}
	c := ch.connection
	c.mu.Lock()
	if ch.closing || ch.released {
		c.mu.Unlock()
		return nil
	}
	ch.closing = true
	c.confirm()
	c.out = appendMethod(c.out, ch.number, channelClose{
		ReplyCode: uint16(e.code), ReplyText: e.text, ClassId: uint16(id >> 16), MethodId: uint16(id),
	})
	c.flush()
	c.mu.Unlock()
	ch.release()
	return nil
}

// failAsync is like fail, but may be called from goroutines other than the connection's reader. It
// aborts the connection if e is a connection-level error.
func (ch *channel) failAsync(id uint32, e *exception) {
	if e := ch.fail(id, e); e != nil {
		ch.connection.abort(e)
	}
}

// runAsync runs a method that waits for the queue in a separate goroutine. Subsequent frames on
// this channel wait for the method to complete, but other channels can proceed.
func (ch *channel) runAsync(id uint32, do func() *exception) {
	done := make(chan struct{})
	ch.busy = done
	go func() {
		defer close(done)
		ch.publishing.Wait()
		if ch.isClosing() { // one of the pending publishes failed
			return
		}
		if e := do(); e != nil {
			ch.failAsync(id, e)
		}
	}()
}

// wait blocks until the method in progress, if any, has completed.
func (ch *channel) wait() {
	if ch.busy != nil {
		<-ch.busy
		ch.busy = nil
	}
}

// respond sends the response to a method, unless the client set the no-wait flag. It always returns
// nil.
func respond[M encoder](ch *channel, noWait bool, m M) *exception {
	if !noWait {
		reply(ch.connection, ch.number, m)
	}
	return nil
}

// release cancels the channel's consumers and requeues its unsettled messages.
func (ch *channel) release() {
	c := ch.connection
	c.mu.Lock()
	ch.unsettled.rollBack()
	unsettled, _ := ch.unsettled.take(0, true)
	if ch.publishFailed { // if these messages were requeued later, the others could be redelivered ahead of them
		unsettled = append(slices.Concat(ch.deferred...), unsettled...)
		sortByTag(unsettled)
		ch.deferred = nil
	}
	consumers := ch.consumers
	ch.consumers, ch.released = map[string]*consumer{}, true
	delete(c.exclusive, ch.replies) // the reply queue is deleted along with its consumer
	for _, cons := range consumers {
		cons.active = false
	}
	c.mu.Unlock()
	// requeue first, so that a waiting consumer receives these messages before later ones
	c.gateway.settleAll(unsettled, returned)
	for _, cons := range consumers {
		cons.feed.leave(cons)
	}
}

// forget removes a channel from its connection after both sides have closed it.
func (ch *channel) forget() {
	ch.dropContent()
	ch.dropTransaction(ch.tx)
	delete(ch.connection.channels, ch.number)
	ch.connection.channelCount.Add(-1)
}

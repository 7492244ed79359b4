package amqp

import "sync"

// channel is one of the independent conversations on a connection. Its connection's mutex
// guards the fields that other goroutines use, too.
type channel struct {
	connection   *connection
	number       uint16
	busy         chan struct{}  // closed when the method in progress has ended; nil if there is none
	lastQueue    string         // the queue that was declared last; methods may leave out its name
	lastExchange string         // see qualifyExchange
	lastGet      string         // the last queue that has allowed basic.get
	prefetch     int            // for new consumers; zero means no limit
	content      content        // the message that the client is sending
	message      [1][]byte      // memory for mq.Publish.Messages
	confirms     bool           // whether the client wants confirmations
	published    uint64         // number of messages so far, if it does
	publishing   sync.WaitGroup // for messages that the queue has not accepted or refused yet
	tx           *transaction   // nil outside of transactions
	consumed     bool           // whether it has had a consumer or got a message

	// Guarded by the connection's mutex:
	closing     bool // the server has closed the channel, and waits for the client to confirm
	released    bool
	consumers   map[string]*consumer // by tag
	unsettled   deliveries
	limit       int // of unsettled messages for all consumers together; zero means none
	outstanding int // number of these messages
	reserved    int // messages that consumers have asked for under this limit
	confirmed   confirmations
	replies     string // the queue for answers, see replyTo; or empty
}

func newChannel(c *connection, number uint16) *channel {
	return &channel{connection: c, number: number, consumers: map[string]*consumer{}}
}

// handle handles a frame of the channel.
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
		return nil // the client doesn't know yet that the channel is closed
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
		ch.publishing.Wait() // the client first hears about its earlier messages
		return ch.fail(id, e)
	}
	return nil
}

func (ch *channel) isClosing() bool {
	ch.connection.mu.Lock()
	defer ch.connection.mu.Unlock()
	return ch.closing
}

// fail closes the channel or, if the returned exception is not nil, the connection.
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

// failAsync is fail for other goroutines than the one that reads the connection.
func (ch *channel) failAsync(id uint32, e *exception) {
	if e := ch.fail(id, e); e != nil {
		ch.connection.abort(e)
	}
}

// runAsync runs a method that waits for the queue. Until it has ended, further frames of the
// channel wait, but other channels go on.
func (ch *channel) runAsync(id uint32, do func() *exception) {
	done := make(chan struct{})
	ch.busy = done
	go func() {
		defer close(done)
		ch.publishing.Wait()
		if ch.isClosing() { // because of one of these messages
			return
		}
		if e := do(); e != nil {
			ch.failAsync(id, e)
		}
	}()
}

// wait waits for the method in progress.
func (ch *channel) wait() {
	if ch.busy != nil {
		<-ch.busy
		ch.busy = nil
	}
}

// respond sends the answer to a method, unless the client doesn't want one.
func respond[M encoder](ch *channel, noWait bool, m M) *exception {
	if !noWait {
		reply(ch.connection, ch.number, m)
	}
	return nil
}

// release ends the consumers of the channel and returns its messages to the queues.
func (ch *channel) release() {
	c := ch.connection
	c.mu.Lock()
	ch.unsettled.rollBack()
	unsettled, _ := ch.unsettled.take(0, true)
	consumers := ch.consumers
	ch.consumers, ch.released = map[string]*consumer{}, true
	delete(c.exclusive, ch.replies) // it goes with its consumer
	for _, cons := range consumers {
		cons.active = false
	}
	c.mu.Unlock()
	c.gateway.settleAll(unsettled, returned) // first, so that a waiting consumer gets them before others
	for _, cons := range consumers {
		cons.feed.remove(cons)
	}
}

// forget removes a channel that both sides have closed.
func (ch *channel) forget() {
	ch.dropContent()
	ch.dropTransaction(ch.tx)
	delete(ch.connection.channels, ch.number)
	ch.connection.channelCount.Add(-1)
}

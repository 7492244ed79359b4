package channel

import (
	"time"

	"quorumlab/mq"
	"quorumlab/node"
	"quorumlab/rsm"
)

// Config configures a [Client].
type Config struct {
	mq.ClientConfig // after Reconnect, the client opens a new channel and resends pending commands
	Heartbeat       time.Duration
	Timer           node.Timer
	// Open is called to start each new channel. It must return a higher channel number than any
	// that this machine has used before.
	Open func() (number uint64, r Recorder)
}

// Recorder observes the traffic on one channel so that the history can be checked. Each call to
// Send, Grant or Heartbeat is followed by a matching call to Answer, in the same order.
type Recorder interface {
	Send(c mq.Command)
	Grant(c mq.Receive)
	Heartbeat()
	Answer(response []byte)
	Push(response []byte)
	// Fetched records a push of log records. The argument at is the state machine time at which the
	// service read them.
	Fetched(c mq.Fetch, response []byte, at time.Duration)
}

// Events contains the callbacks through which a [Client] notifies its owner.
type Events struct {
	// Answered is called with the response to a command passed to Send. Responses arrive in the
	// order in which the commands were sent.
	Answered func(c mq.Command, response []byte)
	// Received is called with the messages delivered to a consumer, or with the error that
	// prevented delivery.
	Received func(r mq.Received, err error)
	// Fetched is called with records from a followed partition. A client either consumes from a
	// queue or follows a log, but not both.
	Fetched func(partition uint32, f mq.Fetched, err error)
	// Abandoned is optional. If it is set, the client drops its pending commands when it opens a new
	// channel, and calls Abandoned instead of resending them.
	Abandoned func()
}

// Client is the client endpoint of a channel. It retransmits indefinitely. Its owner must call
// Flush at the end of every handler call, so that commands issued together are sent in one frame.
type Client struct {
	config   Config
	events   Events
	link     link
	channel  uint64
	recorder Recorder
	closed   bool

	completed, accepted, sent uint64           // cumulative command counts
	pending                   []pendingCommand // commands that are awaiting a response
	received                  uint64           // number of events received in order
	buffered                  []*event         // events received out of order; nil entries are gaps
	consumer                  mq.Receive       // the consumer's request; Max is how many more messages the service may push
	cursors                   cursors

	framedAt  time.Duration // when the last frame was sent
	stalledAt time.Duration // when we started waiting for the next missing event
	wakeAt    time.Duration // when to send the extra heartbeat that the service has requested
}

// pendingCommand is a command that is awaiting its response.
type pendingCommand struct {
	command
	source mq.Command
	sentAt time.Duration
}

// NewClient returns a client and opens its first channel.
func NewClient(env node.Env, config Config, events Events) *Client {
	c := &Client{config: config, events: events, link: newLink(env, config), wakeAt: never}
	c.channel, c.recorder = config.Open()
	return c
}

// Send queues a command, to be sent by the next call to Flush.
func (c *Client) Send(command mq.Command) { c.add(apply, command) }

// SendWithRoom is like Send, but if the destination queue is full, the service holds the command
// until there is space. Later commands on the channel wait behind it.
func (c *Client) SendWithRoom(command mq.Command) { c.add(applyBlocking, command) }

// Grant allows the service to deliver credit.Max more messages. All grants from one client must be
// identical except for Max.
func (c *Client) Grant(credit mq.Receive) { c.add(grant, credit) }

// Close stops the client from accepting new commands and invoking callbacks. Call it when the
// owning process exits.
func (c *Client) Close() { c.closed = true }

func (c *Client) add(a action, source mq.Command) {
	if c.closed {
		return
	}
	q := pendingCommand{command: command{action: a}, source: source}
	switch a {
	case heartbeat, follow, unfollow:
		c.recorder.Heartbeat()
	case grant:
		c.recorder.Grant(source.(mq.Receive))
	default:
		c.recorder.Send(source)
	}
	if source != nil {
		q.encoded = encode(source)
	}
	c.pending = append(c.pending, q)
}

// Flush sends all queued commands and resets the timer.
func (c *Client) Flush() {
	for c.sent < c.commands() {
		c.link.send(c.frameFrom(c.sent, false))
	}
	c.link.wake(min(c.wakeAt, c.nextRetransmit()))
}

func (c *Client) commands() uint64 { return c.completed + uint64(len(c.pending)) }

// maxFrameCommands is the maximum number of commands per frame. It keeps a frame well below the
// largest command that a protocol accepts.
const maxFrameCommands = 1000

// frameFrom returns an encoded frame that starts with the command at zero-based index first, and
// marks the frame's commands as sent.
func (c *Client) frameFrom(first uint64, repeat bool) []byte {
	f := frame{client: uint64(c.link.env.ID()), channel: c.channel, accepted: c.accepted, received: c.received, repeat: repeat, first: first}
	c.framedAt = c.link.now()
	end := min(c.commands(), first+maxFrameCommands)
	for number := first; number < end; number++ {
		q := &c.pending[number-c.completed]
		q.sentAt = c.framedAt
		f.commands = append(f.commands, q.command)
	}
	c.sent = max(c.sent, end)
	return f.encode()
}

// nextRetransmit returns the time at which the client must next probe the service, in case a frame
// or an update was lost.
func (c *Client) nextRetransmit() time.Duration {
	if c.link.probing() {
		return never
	}
	at := never
	if len(c.pending) > 0 || c.isWaiting() {
		at = c.framedAt + c.config.Heartbeat
	}
	if c.accepted < c.sent {
		at = min(at, c.pending[c.accepted-c.completed].sentAt+c.config.TryTimeout)
	}
	if len(c.buffered) > 0 {
		at = min(at, c.stalledAt+c.config.TryTimeout)
	}
	return at
}

// Timeout must be called when the client's timer fires.
func (c *Client) Timeout() {
	now := c.link.expire()
	if c.link.shouldReconnect() {
		c.reopen()
	}
	repeats := now >= c.nextRetransmit()
	idle := repeats && len(c.pending) == 0 && c.isWaiting()
	if idle || now >= c.wakeAt {
		c.wakeAt = never
		c.add(heartbeat, nil)
	}
	if repeats {
		overdue := c.accepted < c.sent
		c.probe(overdue && c.link.silent())
	}
}

// probe resends the commands that the service has not acknowledged, and asks it to resend any
// events that the client may have missed.
func (c *Client) probe(elsewhere bool) {
	c.stalledAt = c.link.now()
	c.link.probe(c.frameFrom(c.accepted, true), elsewhere)
}

// Receive handles a network message. It ignores messages that are not intended for this client.
func (c *Client) Receive(from node.ID, m node.Message) {
	switch m := m.(type) {
	case Push:
		c.update(from, m.update)
	case rsm.Reply:
		ours, redirected := c.link.receive(from, m)
		switch {
		case redirected:
			c.probe(false)
		case ours && m.Status == rsm.OK:
			c.update(from, m.Result)
		}
	}
}

// update processes an encoded update from a reply or a push.
func (c *Client) update(from node.ID, encoded []byte) {
	u, ok := decodeUpdate(encoded)
	if !ok || u.channel != c.channel {
		return
	}
	if u.broken || u.accepted > c.commands() {
		c.reopen()
		return
	}
	c.accepted = max(c.accepted, u.accepted)
	c.sent = max(c.sent, c.accepted)
	if c.link.follow(from) {
		// earlier frames may not have reached this leader, so resend the commands that it has not
		// accepted
		c.sent = c.accepted
	}
	if u.wake > 0 {
		c.wakeAt = min(c.wakeAt, c.link.now()+u.wake)
	}
	c.store(u)
	for len(c.buffered) > 0 && c.buffered[0] != nil && !c.closed {
		next := c.buffered[0]
		c.buffered = c.buffered[1:]
		c.received++
		c.stalledAt = c.link.now()
		c.handle(*next)
	}
}

// store buffers the events in an update from the service by sequence number, so that they can be
// handled in order. Even an update with no events can reveal that earlier events are missing.
func (c *Client) store(u update) {
	if len(c.buffered) == 0 {
		c.stalledAt = c.link.now()
	}
	for c.received+uint64(len(c.buffered)) < u.first+uint64(len(u.events)) {
		c.buffered = append(c.buffered, nil)
	}
	for i := range u.events {
		if number := u.first + uint64(i); number >= c.received {
			c.buffered[number-c.received] = &u.events[i]
		}
	}
}

// handle processes the next in-order event and passes it to the owner.
func (c *Client) handle(e event) {
	if e.command == 0 && c.events.Fetched != nil {
		c.receiveRecords(e.response)
		return
	}
	if e.command == 0 {
		c.recorder.Push(e.response)
		c.deliver(e.response)
		return
	}
	if e.command != c.completed+1 || e.command > c.accepted { // possible only if the replicas have diverged
		c.reopen()
		return
	}
	q := c.pending[0]
	c.pending = c.pending[1:]
	c.completed++
	c.recorder.Answer(e.response)
	switch {
	case q.action == grant:
		granted := q.source.(mq.Receive)
		granted.Max += c.consumer.Max
		c.consumer = granted
	case q.action == apply || q.action == applyBlocking:
		c.events.Answered(q.source, e.response)
	case len(e.response) > 0:
		c.deliver(e.response)
	}
}

func (c *Client) deliver(response []byte) {
	received, err := c.consumer.Result(response)
	c.consumer.Max = max(0, c.consumer.Max-len(received.Deliveries))
	c.events.Received(received, err)
}

// reopen abandons the channel and continues on a new one. Unless Events.Abandoned is set, pending
// commands are resent, so they may be applied twice. Messages that were in flight to the client are
// requeued when their leases expire.
func (c *Client) reopen() {
	old := *c
	*c = Client{config: old.config, events: old.events, link: old.link, wakeAt: never}
	c.link.abandon()
	c.channel, c.recorder = c.config.Open()
	if c.events.Abandoned != nil {
		old.pending = nil
		c.events.Abandoned()
	}
	if old.consumer.Max > 0 {
		c.Grant(old.consumer)
	}
	for _, q := range old.pending {
		if q.action != follow {
			c.add(q.action, q.source)
		}
	}
	for _, cursor := range old.cursors {
		c.Follow(cursor)
	}
}

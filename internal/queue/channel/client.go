package channel

import (
	"time"

	"quorumlab/mq"
	"quorumlab/node"
	"quorumlab/rsm"
)

// Config configures a [Client].
type Config struct {
	mq.ClientConfig // Reconnect opens a new channel, and sends the unanswered commands again
	Heartbeat       time.Duration
	Timer           node.Timer
	// Open begins a channel. Its number must be higher than those of the machine's earlier channels.
	Open func() (number uint64, r Recorder)
}

// Recorder is told what happens in one channel, for the checks. Each Send, Grant and Heartbeat gets an
// Answer, in the same order.
type Recorder interface {
	Send(c mq.Command)
	Grant(c mq.Receive)
	Heartbeat()
	Answer(response []byte)
	Push(response []byte)
	// Fetched is a push of records, which the service has read at a time of its own clock.
	Fetched(c mq.Fetch, response []byte, at time.Duration)
}

// Events has the callbacks of a client's owner.
type Events struct {
	// Answered passes the answer to a command of Send. The answers come in the order of the commands.
	Answered func(c mq.Command, response []byte)
	// Received passes the messages for a consumer, or says why it gets none.
	Received func(r mq.Received, err error)
	// Fetched passes the records of a followed partition. A client either receives or follows.
	Fetched func(partition uint32, f mq.Fetched, err error)
}

// Client is the client's end of a channel. It never gives up. Its owner calls Flush at the end of each call
// of its handler, so that the commands of one moment share a frame.
type Client struct {
	config   Config
	events   Events
	link     link
	channel  uint64
	recorder Recorder
	closed   bool

	completed, accepted, sent uint64           // numbers of commands
	pending                   []pendingCommand // the commands after those that are answered
	received                  uint64           // the number of events
	buffered                  []*event         // the later ones, with gaps
	consumer                  mq.Receive       // whose Max is the credit that the service has
	cursors                   cursors

	framedAt  time.Duration // when the last frame was sent
	stalledAt time.Duration // since when the next event is missing
	wakeAt    time.Duration // when the service wants a heartbeat
}

// pendingCommand is a command without an answer.
type pendingCommand struct {
	command
	source mq.Command
	sentAt time.Duration
}

// NewClient opens a channel.
func NewClient(env node.Env, config Config, events Events) *Client {
	c := &Client{config: config, events: events, link: newLink(env, config), wakeAt: never}
	c.channel, c.recorder = config.Open()
	return c
}

// Send sends a command.
func (c *Client) Send(command mq.Command) { c.add(apply, command) }

// SendWithRoom sends a command that waits while its queue is full. So do all later ones.
func (c *Client) SendWithRoom(command mq.Command) { c.add(applyBlocking, command) }

// Grant lets the service deliver Max more messages. All grants of a client differ only in Max.
func (c *Client) Grant(credit mq.Receive) { c.add(grant, credit) }

// Close is for an owner whose process ends. The client sends and reports nothing more.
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

// Flush sends the new commands, and sets the timer.
func (c *Client) Flush() {
	for c.sent < c.commands() {
		c.link.send(c.frameFrom(c.sent, false))
	}
	c.link.wake(min(c.wakeAt, c.nextRetransmit()))
}

func (c *Client) commands() uint64 { return c.completed + uint64(len(c.pending)) }

// maxFrameCommands keeps a frame far below the longest command that a protocol takes.
const maxFrameCommands = 1000

// frameFrom returns a frame with the commands after the first few.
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

// nextRetransmit returns when the client has to make sure that nothing is lost.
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

// Timeout must be called when the client's timer has expired.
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

// probe sends what the service may lack, and asks for what the client may lack.
func (c *Client) probe(elsewhere bool) {
	c.stalledAt = c.link.now()
	c.link.probe(c.frameFrom(c.accepted, true), elsewhere)
}

// Receive handles a message from the network, if it is for this client.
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

// update handles the events of a reply or a push.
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
		c.sent = c.accepted // the others went to a server that didn't lead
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

// store puts events in their places. An update without events may show a gap too.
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

// handle passes the next event to the owner.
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
	if e.command != c.completed+1 || e.command > c.accepted { // only if the replicas have diverged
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

// reopen continues in a new channel. Unanswered commands may then be applied twice. Messages that were
// on their way return to their queue when their leases end.
func (c *Client) reopen() {
	old := *c
	*c = Client{config: old.config, events: old.events, link: old.link, wakeAt: never}
	c.link.abandon()
	c.channel, c.recorder = c.config.Open()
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

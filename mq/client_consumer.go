package mq

import (
	"time"

	"quorumlab/node"
	"quorumlab/rsm"
)

// ConsumerConfig configures a consumer.
type ConsumerConfig struct {
	ClientConfig
	Queue    string
	Consumer ConsumerID
	// Prefetch is the maximum number of messages that the owner holds without having
	// settled them. Zero means one.
	Prefetch int
	Lease    time.Duration // see Receive
	// Poll is the initial time between requests while the queue is empty. It doubles up
	// to PollMax as long as the queue stays empty. Zeros mean 10 ms and 16 times Poll.
	// The service is a state machine and can't hold a request until a message arrives,
	// so the consumer must ask repeatedly.
	Poll, PollMax time.Duration
	// Remember is the number of acknowledged messages that the consumer remembers. If
	// one of them is delivered again, the consumer acknowledges it without passing it
	// to the owner.
	Remember int
	Timers   [2]node.Timer // used by the consumer
}

// ConsumerEvents contains the callbacks of a consumer's owner. Delivered must not be
// nil.
type ConsumerEvents struct {
	// Delivered passes a message to the owner, which settles it now or later.
	Delivered func(d Delivery)
	// Settled reports that a settlement has been answered. If it came too late, it had
	// no effect, and err says so. If extending a lease fails, the lease is over.
	Settled func(l Lease, how Settlement, err error)
	// Repeated reports that a remembered message was delivered again.
	Repeated func(d Delivery)
	// Failed reports that receiving from the queue failed. The consumer tries again.
	Failed func(err error)
}

// Consumer receives messages from a queue. It never gives up. When it crashes, its
// leases expire; a new consumer with the same ID starts without any state.
type Consumer struct {
	env    node.Env
	config ConsumerConfig
	events ConsumerEvents

	receiving *Session
	settling  *Session
	held      []Lease // by the owner, oldest first
	poll      time.Duration

	settlements     []settlement // not yet confirmed, oldest first
	inFlight        int          // number of settlements in the current request
	unbatched       int          // number of settlements that must be sent one by one
	remembered      map[uint64]bool
	rememberedOrder []uint64 // the remembered messages, oldest first

	receiveSentAt  time.Duration           // when the current receive was sent
	settleSentAt   time.Duration           // when the current settlement was sent
	leaseDeadlines map[Lease]time.Duration // when the held leases expire
}

// NewConsumer returns a consumer. Call Start to begin.
func NewConsumer(env node.Env, config ConsumerConfig, events ConsumerEvents) *Consumer {
	config.Prefetch = min(max(config.Prefetch, 1), MaxBatch)
	if config.Poll == 0 {
		config.Poll = 10 * time.Millisecond
	}
	if config.PollMax == 0 {
		config.PollMax = 16 * config.Poll
	}
	return &Consumer{
		env: env, config: config, events: events, poll: config.Poll,
		receiving:      NewSession(env, config.ClientConfig, config.Timers[0]),
		settling:       NewSession(env, config.ClientConfig, config.Timers[1]),
		remembered:     make(map[uint64]bool),
		leaseDeadlines: make(map[Lease]time.Duration),
	}
}

// Start starts receiving.
func (c *Consumer) Start() { c.receive() }

// Receive handles a message from the network. It returns false if the message was not
// for this consumer.
func (c *Consumer) Receive(from node.ID, m node.Message) bool {
	r, ok := m.(rsm.Reply)
	if !ok {
		return false
	}
	if response, ok := c.receiving.Receive(from, r); ok {
		c.received(response)
		return true
	}
	if response, ok := c.settling.Receive(from, r); ok {
		c.settled(response)
		return true
	}
	return false
}

// Timeout handles an expired timer. It returns false if the timer doesn't belong to
// this consumer.
func (c *Consumer) Timeout(t node.Timer) bool {
	switch t {
	case c.config.Timers[0]:
		c.receiving.Timeout()
		c.receive()
	case c.config.Timers[1]:
		c.settling.Timeout()
	default:
		return false
	}
	return true
}

// receive requests as many messages as the owner may hold.
func (c *Consumer) receive() {
	n := c.config.Prefetch - len(c.held)
	if n > 0 && !c.receiving.Busy() {
		c.receiveSentAt = c.env.Now()
		c.receiving.Ask(Receive{Queue: c.config.Queue, Consumer: c.config.Consumer, Max: n, Lease: c.config.Lease})
	}
}

func (c *Consumer) received(response []byte) {
	received, err := Receive{}.Result(response)
	if err != nil && c.events.Failed != nil {
		c.events.Failed(err)
	}
	if len(received.Deliveries) == 0 {
		c.env.SetTimer(c.config.Timers[0], c.poll)
		c.poll = min(2*c.poll, c.config.PollMax)
		return
	}
	c.poll = c.config.Poll
	for _, d := range received.Deliveries {
		c.held = append(c.held, d.Lease)
		if received.Lease > 0 {
			c.leaseDeadlines[d.Lease] = c.receiveSentAt + received.Lease
		}
	}
	for _, d := range received.Deliveries {
		if !c.remembered[d.Message] {
			c.events.Delivered(d)
			continue
		}
		if c.events.Repeated != nil {
			c.events.Repeated(d)
		}
		c.Settle(d.Lease, Acknowledging)
	}
	c.receive()
}

// remember stores the number of a message that the owner has processed.
func (c *Consumer) remember(message uint64) {
	if c.config.Remember == 0 || c.remembered[message] {
		return
	}
	c.remembered[message] = true
	c.rememberedOrder = append(c.rememberedOrder, message)
	if len(c.rememberedOrder) > c.config.Remember {
		delete(c.remembered, c.rememberedOrder[0])
		c.rememberedOrder = c.rememberedOrder[1:]
	}
}

package queue

import (
	"slices"
	"time"

	"quorumlab/internal/queue/channel"
	"quorumlab/lab/workload"
	"quorumlab/mq"
	"quorumlab/node"
	"quorumlab/rsm"
)

// channels records whether the clients use channels, which are connections that support pipelined
// commands and pushed deliveries.
type channels struct {
	channel.Offer
	wanted    bool // the clients want to use channels
	supported bool // the servers support channels; false if they create their own state machine
	// used reports whether the clients use channels. It is fixed for the rest of the run once
	// decided is set.
	used, decided bool
	opened        uint64 // number of channels opened so far
}

// OfferChannels stores the run's channel settings, and reports whether the clients will use
// channels if the servers support them.
func (d *driver) OfferChannels(o channel.Offer) bool {
	d.channels.Offer = o
	d.channels.wanted = len(d.Roles) > 0 && o.Push
	return d.channels.wanted
}

// AddChannels wraps a replica's state machine to add support for channels.
func (d *driver) AddChannels(checked rsm.StateMachine, queue channel.Queue, r channel.Replica) rsm.StateMachine {
	d.channels.supported = true
	r.Leased = d.leased
	r.Blocked = d.blocked
	return channel.NewMachine(checked, queue, d.channels.Heartbeat, r)
}

// decideOnChannels determines, once per run, whether the clients use channels. It must be called
// after the servers have booted and before any client does.
func (d *driver) decideOnChannels() {
	if d.channels.decided {
		return
	}
	d.channels.decided = true
	d.channels.used = d.channels.supported
	if d.channels.used && d.channels.BuiltIn {
		d.Roles = adaptForChannels(d.Roles)
	}
}

// lateClient delays a client's boot by one nanosecond, so that the servers boot first and we know
// whether they support channels.
type lateClient struct {
	node.Handler
	env  node.Env
	boot node.Factory
}

// Start implements node.Handler.
func (l *lateClient) Start() { l.env.SetTimer(setupTimer, time.Nanosecond) }

// Timeout implements node.Handler.
func (l *lateClient) Timeout(t node.Timer) {
	if l.boot == nil {
		l.Handler.Timeout(t)
		return
	}
	l.Handler = l.boot(l.env)
	l.boot = nil
	l.Handler.Start()
}

// adaptForChannels returns a copy of the client roles without the options, such as polling, that
// are incompatible with pipelined commands and pushed deliveries.
func adaptForChannels(roles []Role) []Role {
	roles = slices.Clone(roles)
	for i, role := range roles {
		switch role := role.(type) {
		case Receiver:
			role.Poll = 0
			roles[i] = role
		case Publisher:
			if role.FullPause < 0 {
				role.Producer = 0
			}
			roles[i] = role
		}
	}
	return roles
}

func (d *driver) leased(queue string, r mq.Received) {
	if d.topology.Queues[queue].Contract == mq.AtMostOnce {
		d.recordTransit(queue, r, false)
	}
	if d.record.Leased[queue] == nil {
		d.record.Leased[queue] = make(map[uint64]time.Duration)
	}
	for _, delivery := range r.Deliveries {
		if delivery.Attempt == 1 {
			d.record.Leased[queue][delivery.Message] = r.Now
		}
	}
}

func (d *driver) blocked(command mq.Command, waited time.Duration) {
	_, bodies := destination(command)
	for _, body := range bodies {
		making := d.record.Made[string(body)]
		making.Blocked = waited
		d.record.Made[string(body)] = making
	}
}

// lastHeartbeat returns how long the run continues after the queues are empty. This gives each
// surviving consumer time to confirm, with one more heartbeat, that it has not missed a delivery.
func (d *driver) lastHeartbeat() time.Duration {
	if !d.channels.used && d.handlers == nil {
		return 0
	}
	return d.channels.Heartbeat + d.TryTimeout
}

func (d *driver) pushesTo(r Receiver) bool {
	return d.channels.used && r.Poll == 0
}

// pipelines reports whether p sends messages without waiting for earlier responses. A publisher
// cannot pipeline if it uses sequence numbers and expects rejections, because the next message must
// reuse the sequence number of a rejected message. Nor can it pipeline if another publisher may take
// its sequence numbers.
func (d *driver) pipelines(p Publisher) bool {
	if !d.channels.used {
		return false
	}
	if p.Producer == 0 {
		return true
	}
	expectsRejections := p.FullPause < 0 || p.Mandatory
	return !expectsRejections && d.publishersWith(p.Producer) == 1
}

// publishersWith returns the number of publishers that have the given producer ID.
func (d *driver) publishersWith(id mq.ProducerID) (n int) {
	for _, role := range d.Roles {
		if p, ok := role.(Publisher); ok && p.Producer == id {
			n++
		}
	}
	return n
}

// bootWithChannel returns a client that uses a channel, a connection with pipelined commands and
// pushed deliveries, or nil if the client's role does not use one. A channel records its own
// traffic for the checkers, so it is connected directly to network rather than to the recording
// env.
func (d *driver) bootWithChannel(env, network node.Env, number int, load workload.Load) node.Handler {
	open := func(config mq.ClientConfig, events channel.Events) *channel.Client {
		return channel.NewClient(network, channel.Config{
			ClientConfig: config, Heartbeat: d.channels.Heartbeat, Timer: requestTimer,
			Open: func() (uint64, channel.Recorder) {
				d.channels.opened++
				return d.channels.opened, d.record.Channel(number)
			},
		}, events)
	}
	switch role := d.Roles[number-1].(type) {
	case Publisher:
		if d.pipelines(role) {
			return newPipelinedPublisher(role.newPublisher(env, d, number, load), open)
		}
	case Receiver:
		if d.pushesTo(role) {
			return newPushReceiver(role.newReceiver(env, d, number, load), open)
		}
	case Follower:
		if d.channels.used {
			return role.newPushFollower(env, d, number, load, open)
		}
	}
	return nil
}

// openChannel creates the client end of a channel.
type openChannel func(mq.ClientConfig, channel.Events) *channel.Client

// flushing wraps a handler and flushes the handler's channel after each event.
type flushing struct {
	node.Handler
	channel *channel.Client
}

// Receive implements node.Handler.
func (f flushing) Receive(from node.ID, m node.Message) {
	f.Handler.Receive(from, m)
	f.channel.Flush()
}

// Timeout implements node.Handler.
func (f flushing) Timeout(t node.Timer) {
	f.Handler.Timeout(t)
	f.channel.Flush()
}

// Start implements node.Handler.
func (f flushing) Start() {
	f.Handler.Start()
	f.channel.Flush()
}

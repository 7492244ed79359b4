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

// channels is what a driver knows about the channels of its clients.
type channels struct {
	channel.Offer
	wanted        bool   // by the clients
	supported     bool   // the servers have them; not if they bring their own state machine
	used, decided bool   // whether the clients use them; that never changes in a run
	opened        uint64 // the number of channels so far
}

// OfferChannels reports whether the clients use channels if the servers have them.
func (d *driver) OfferChannels(o channel.Offer) bool {
	d.channels.Offer = o
	d.channels.wanted = len(d.Roles) > 0 && o.Push
	return d.channels.wanted
}

// AddChannels wraps the state machine of a replica.
func (d *driver) AddChannels(checked rsm.StateMachine, queue channel.Queue, r channel.Replica) rsm.StateMachine {
	d.channels.supported = true
	r.Leased = d.leased
	r.Blocked = d.blocked
	return channel.NewMachine(checked, queue, d.channels.Heartbeat, r)
}

// decideOnChannels is called before a client boots, and after the servers have.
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

// lateClient boots a moment after the machines that boot with it. Then it is known what the servers have.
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

// adaptForChannels returns roles without the options that rule out a channel.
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

// lastHeartbeat is how long a run goes on after the queues are empty. Then each consumer that is left knows
// that it has missed no delivery.
func (d *driver) lastHeartbeat() time.Duration {
	if !d.channels.used && d.handlers == nil {
		return 0
	}
	return d.channels.Heartbeat + d.TryTimeout
}

func (d *driver) pushesTo(r Receiver) bool {
	return d.channels.used && r.Poll == 0
}

// pipelines reports whether a publisher sends without waiting. One that numbers its messages and expects
// refusals can't, because the next message takes the number of a refused one.
func (d *driver) pipelines(p Publisher) bool {
	return d.channels.used && (p.Producer == 0 || p.FullPause >= 0 && !p.Mandatory)
}

// bootWithChannel returns a client that uses a channel, or nil if its role doesn't. The channel keeps its own
// record, so it uses the network directly.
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

// openChannel makes the client of a channel.
type openChannel func(mq.ClientConfig, channel.Events) *channel.Client

// flushing sends what a handler has given to its channel, at the end of each call.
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

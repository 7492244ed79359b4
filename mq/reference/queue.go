package reference

import (
	"fmt"
	"slices"
	"time"

	"quorumlab/mq"
)

type queue struct {
	name       string
	options    mq.QueueOptions
	counters   mq.Counters
	next       uint64
	forwarding int        // messages on their way to DeadLetters
	messages   []*message // sorted by place

	used          time.Duration
	subscriptions []subscription
}

type message struct {
	place      uint64
	key, body  string
	published  time.Duration
	deliveries uint32
	held       bool
	consumer   mq.ConsumerID
	since      time.Duration
	deadline   time.Duration
	death      *mq.Death

	exchange, properties string
	priority             uint8
	expires              time.Duration
	deaths               []mq.DeathCount
}

func (r *Machine) queue(name string) *queue {
	for _, q := range r.queues {
		if q.name == name {
			return q
		}
	}
	return nil
}

// front returns the messages that may be held, and the next one to deliver. Without priorities, those behind
// the first new message are new too. So a long backlog doesn't slow down each command.
func (q *queue) front() []*message {
	first := slices.IndexFunc(q.messages, func(m *message) bool { return m.deliveries == 0 })
	if first < 0 || q.options.MaxPriority > 0 {
		return q.messages
	}
	return q.messages[:first+1]
}

func (q *queue) ready() uint64 {
	n := len(q.messages)
	for _, m := range q.front() {
		if m.held {
			n--
		}
	}
	return uint64(n)
}

// head returns the next message to deliver, or nil.
func (q *queue) head() (head *message) {
	priority := func(m *message) uint8 { return min(m.priority, q.options.MaxPriority) }
	for _, m := range q.front() {
		if !m.held && (head == nil || priority(m) > priority(head)) {
			head = m
		}
	}
	return head
}

// full reports whether messages exceed the limits.
func (q *queue) full(more []string) bool {
	o := q.options
	return o.MaxLength > 0 && q.ready()+uint64(len(more)) > o.MaxLength || o.MaxBytes > 0 && q.bytes(more) > o.MaxBytes
}

// bytes returns the length of the ready messages and some more.
func (q *queue) bytes(more []string) (bytes uint64) {
	for _, m := range q.messages {
		if !m.held {
			bytes += uint64(len(m.body))
		}
	}
	for _, body := range more {
		bytes += uint64(len(body))
	}
	return bytes
}

// remove moves up the messages before m, which are usually few.
func (q *queue) remove(m *message) {
	i := slices.Index(q.messages, m)
	copy(q.messages[1:i+1], q.messages[:i])
	q.messages = q.messages[1:]
}

// queueOf returns the queue for a command, or the code of the refusal.
func (r *Machine) queueOf(command mq.Command) (*queue, any) {
	var name string
	switch c := command.(type) {
	case mq.DeleteQueue:
		name = c.Queue
	case mq.Purge:
		name = c.Queue
	case mq.Statistics:
		name = c.Queue
	case mq.Receive:
		name = c.Queue
	case mq.ReceiveWithin:
		name = c.Queue
	case mq.Acknowledge:
		name = c.Queue
	case mq.Return:
		name = c.Queue
	case mq.Reject:
		name = c.Queue
	case mq.Subscribe:
		name = c.Queue
	case mq.Unsubscribe:
		name = c.Queue
	case mq.Extend:
		if c.Timeout < 0 || c.Timeout > 12*time.Hour {
			return nil, mq.ErrBadOption
		}
		name = c.Queue
	}
	if q := r.queue(name); q != nil {
		return q, nil
	}
	if r.log(name) != nil {
		return nil, mq.ErrWrongType
	}
	return nil, mq.ErrUnknownQueue
}

// applyToQueue applies a command to an existing queue.
func (r *Machine) applyToQueue(command mq.Command) any {
	q, missing := r.queueOf(command)
	if q == nil {
		return missing
	}
	switch c := command.(type) {
	case mq.DeleteQueue:
		return r.deleteQueue(q, c)
	case mq.Subscribe:
		return r.subscribe(q, c)
	case mq.Unsubscribe:
		r.unsubscribe(q, c.Consumer)
		return nil
	case mq.Purge:
		n := uint64(0)
		for _, m := range slices.Clone(q.messages) {
			if !m.held {
				q.remove(m)
				n++
			}
		}
		q.counters.Purged += n
		return mq.Removed{Messages: n}
	case mq.Statistics:
		ready := q.ready()
		return mq.QueueStatistics{Options: q.options, Ready: ready, Leased: uint64(len(q.messages)) - ready,
			Counters: q.counters, Subscriptions: uint64(len(q.subscriptions))}
	case mq.Receive:
		return r.receive(q, c, true)
	case mq.ReceiveWithin:
		return r.receive(q, c.Receive, c.Bytes > 0)
	case mq.Acknowledge:
		return r.settle(q, c.Consumer, c.Leases, always, func(m *message) {
			q.remove(m)
			q.counters.Acknowledged++
		})
	case mq.Return:
		result := r.settle(q, c.Consumer, c.Leases, always, func(m *message) {
			q.counters.Returned++
			r.release(q, m)
		})
		r.trim(q)
		return result
	case mq.Reject:
		return r.settle(q, c.Consumer, c.Leases, always, func(m *message) {
			q.counters.Rejected++
			r.giveUp(q, m, mq.ReasonRejected)
		})
	case mq.Extend:
		return r.extend(q, c)
	}
	panic(fmt.Sprintf("reference: %T", command))
}

func (r *Machine) declareQueue(c mq.DeclareQueue) any {
	o := c.Options
	if c.Queue == "" {
		return mq.ErrBadName
	}
	if o.Lease < 0 || o.Lease > 12*time.Hour || o.TTL < 0 || o.TTL > 10*365*24*time.Hour ||
		o.Contract > mq.EffectivelyOnce || o.Overflow > mq.RejectPublish ||
		o.Expires < 0 || o.Expires > 10*365*24*time.Hour ||
		o.DeadLetterExchange != "" && o.DeadLetters != "" || o.DeadLetterExchange == "" && o.DeadLetterKey != "" {
		return mq.ErrBadOption
	}
	if o.Lease == 0 {
		o.Lease = 30 * time.Second
	}
	if o.DeliveryLimit == 0 {
		o.DeliveryLimit = 20
	}
	if q := r.queue(c.Queue); q != nil {
		if q.options != o {
			return mq.ErrMismatch
		}
		r.use(q)
		return mq.Declared{}
	}
	switch {
	case r.gatewayEnded(o.Owner):
		return mq.ErrUnknownGateway
	case r.log(c.Queue) != nil:
		return mq.ErrMismatch
	case o.DeadLetters == "" || r.queue(o.DeadLetters) != nil:
	case r.log(o.DeadLetters) != nil:
		return mq.ErrWrongType
	default:
		return mq.ErrUnknownQueue
	}
	q := &queue{name: c.Queue, options: o, next: max(r.places, 1)}
	r.queues = append(r.queues, q)
	r.use(q)
	return mq.Declared{Created: true}
}

func (r *Machine) deleteQueue(q *queue, c mq.DeleteQueue) any {
	switch {
	case c.Owner != 0 && c.Owner != q.options.Owner:
		return mq.ErrNotHolder
	case r.inUse(q), c.IfUnused && len(q.subscriptions) > 0:
		return mq.ErrInUse
	case c.IfEmpty && q.ready() > 0:
		return mq.ErrNotEmpty
	}
	r.removeQueue(q)
	return mq.Removed{Messages: uint64(len(q.messages))}
}

// inUse reports whether the queue gets the dead letters of another one.
func (r *Machine) inUse(q *queue) bool {
	return slices.ContainsFunc(r.queues, func(other *queue) bool { return other.options.DeadLetters == q.name })
}

func (r *Machine) removeQueue(q *queue) {
	r.unbindAll(q.name)
	delete(r.values, q.name)
	r.places = max(r.places, q.next)
	r.queues = slices.DeleteFunc(r.queues, func(x *queue) bool { return x == q })
}

func (r *Machine) store(q *queue, m message) {
	m.place, m.published = q.next, r.now
	q.messages = append(q.messages, &m)
	q.next++
}

func (r *Machine) expireQueue(q *queue) {
	for {
		var first *message
		for _, m := range q.front() {
			if m.held && m.deadline <= r.now && (first == nil || m.deadline < first.deadline) {
				first = m
			}
		}
		if first == nil {
			break
		}
		q.counters.LeasesExpired++
		r.release(q, first)
	}
	r.trim(q)
}

func (r *Machine) release(q *queue, m *message) {
	m.held = false
	m.consumer = 0
	m.deadline = 0
	if q.options.DeliveryLimit != mq.NoDeliveryLimit && m.deliveries >= q.options.DeliveryLimit {
		r.giveUp(q, m, mq.ReasonDeliveryLimit)
	}
}

func (r *Machine) giveUp(q *queue, m *message, why mq.Reason) {
	q.remove(m)
	dead := message{
		exchange: m.exchange, key: m.key, properties: m.properties, priority: m.priority, body: m.body,
		death: &mq.Death{Queue: q.name, Message: m.place, Reason: why, Deliveries: m.deliveries},
	}
	var to []string
	if q.options.DeadLetters != "" {
		circles := q.forwarding > 0 && m.death != nil
		if !circles {
			to = []string{q.options.DeadLetters}
		}
		q.forwarding++
		defer func() { q.forwarding-- }()
	} else if q.options.DeadLetterExchange != "" {
		dead.deaths = r.countDeath(q, m, why)
		to = r.deadLetterTargets(q, &dead)
	}
	if len(to) == 0 {
		q.counters.Discarded++
		return
	}
	q.counters.DeadLettered++
	for _, name := range to {
		if l := r.log(name); l != nil {
			r.append(l, mq.Partition(dead.key, uint32(len(l.partitions))), dead.key, dead.body)
			continue
		}
		next := r.queue(name)
		next.counters.DeadLetters++
		r.store(next, dead)
		r.trim(next)
	}
}

// trim gives up the first messages while they are too old or too many.
func (r *Machine) trim(q *queue) {
	for m := q.head(); m != nil; m = q.head() {
		switch {
		case q.options.TTL > 0 && m.published+q.options.TTL <= r.now, m.expires > 0 && m.expires <= r.now:
			r.giveUp(q, m, mq.ReasonTTL)
		case q.options.Overflow == mq.DropHead && q.full(nil):
			r.giveUp(q, m, mq.ReasonLength)
		default:
			return
		}
	}
}

package mq

// Listing describes the queues and exchanges of a machine, sorted by name.
type Listing struct {
	Queues    []ListedQueue
	Exchanges []ListedExchange
}

// ListedQueue is a queue without its messages.
type ListedQueue struct {
	Name string
	QueueStatistics
	ReadyBytes  uint64       // length of the bodies that are ready for delivery
	Subscribers []ConsumerID // the oldest first
}

// ListedExchange is an exchange with its bindings.
type ListedExchange struct {
	Name string
	ExchangeState
	Bindings []Bind
}

// List describes one replica, for observers. It is no command, so it needs no majority, and may be
// out of date.
func (m *Machine) List() (l Listing) {
	for _, q := range m.queues.sorted {
		listed := ListedQueue{Name: q.name, ReadyBytes: q.bytes, QueueStatistics: QueueStatistics{
			Options: q.options, Ready: q.ready, Leased: uint64(len(q.held)), Counters: q.Counters, Subscriptions: uint64(len(q.subscriptions)),
		}}
		for _, s := range q.subscriptions {
			listed.Subscribers = append(listed.Subscribers, s.consumer)
		}
		l.Queues = append(l.Queues, listed)
	}
	for _, x := range m.exchanges.sorted {
		listed := ListedExchange{Name: x.name, ExchangeState: ExchangeState{Type: x.kind, Options: x.options}}
		for b := range x.bindings.all() {
			bind := Bind{Exchange: x.name, Queue: b.destination(), Pattern: b.pattern, Label: b.label}
			if b.exchange != nil {
				bind.Queue, bind.ToExchange = b.exchange.name, true
			}
			listed.Bindings = append(listed.Bindings, bind)
		}
		l.Exchanges = append(l.Exchanges, listed)
	}
	return l
}

// Adds reports whether a DeclareQueue, DeclareExchange or Bind would add something, and how many
// queues, exchanges or bindings there are. Servers need this for their limits. A binding doesn't
// count as new if there is one without a label, which it may replace. Like List, it is no command.
func (m *Machine) Adds(c Command) (adds bool, existing int) {
	switch c := c.(type) {
	case DeclareQueue:
		_, exists := m.queues.get(c.Queue)
		return !exists, m.queues.count()
	case DeclareExchange:
		_, exists := m.exchanges.get(c.Exchange)
		return !exists, m.exchanges.count()
	case Bind:
		x, ok := m.exchanges.get(c.Exchange)
		t, missing := m.target(c.Queue, c.ToExchange)
		if !ok || missing != nil {
			return true, m.bindings // earlier commands may still declare them
		}
		_, exists := x.search(c.Pattern, t.name(), c.Label)
		_, replaces := x.search(c.Pattern, t.name(), "")
		return !exists && !replaces, m.bindings
	}
	return false, 0
}

// Peeked is a message that stays in its queue. Its Attempt is the number of deliveries so far.
type Peeked struct {
	Delivery
	Leased bool
	Holder ConsumerID // of the lease
}

// Peek calls visit with copies of the messages of a queue, the oldest first, until it returns false.
// Like List, it is no command. It reports whether the queue exists.
func (m *Machine) Peek(queue string, visit func(Peeked) bool) bool {
	q, ok := m.queues.get(queue)
	if !ok {
		return false
	}
	for _, seg := range q.segments.list {
		if seg == nil {
			continue
		}
		seg.thaw()
		for msg := range seg.slots.messages() {
			d := decodeDelivery(&reader{rest: appendDelivery(nil, msg)})
			if !visit(Peeked{Delivery: d, Leased: msg.state == leased, Holder: msg.consumer}) {
				return true
			}
		}
	}
	return true
}

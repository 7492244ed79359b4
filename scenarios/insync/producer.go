package insync

import (
	"time"

	"quorumlab/node"
)

// ProducerConfig has the settings of a producer.
type ProducerConfig struct {
	ClientConfig
	Acks     Acks
	Numbered bool // records have the producer's name and a number, so that none is stored twice
	// DeliveryTimeout is how long the producer tries to send a record (delivery.timeout.ms).
	DeliveryTimeout time.Duration
	Value           func(number uint64) string // the contents of the record with a number: 1, 2, 3, ...
	More            func() bool                // reports whether there is another record to send
}

// ProducerEvents reports what a producer sees. All functions are required.
type ProducerEvents struct {
	Sent    func(value string)                   // a record was sent for the first time
	Stored  func(offset int64, offsetKnown bool) // it was acknowledged; told says whether the offset is known
	Refused func()                               // it was certainly not stored
	GaveUp  func()                               // it may be stored, now or later
}

// Producer sends one record after the other. It tries each until the outcome is known, or gives
// up.
type Producer struct {
	caller
	config      ProducerConfig
	events      ProducerEvents
	number      uint64
	sending     bool
	since       time.Duration // when the current record was first sent
	maybeStored bool          // an attempt without an answer may have stored it
}

// NewProducer makes a producer.
func NewProducer(env node.Env, config ProducerConfig, events ProducerEvents) *Producer {
	return &Producer{caller: caller{env: env, config: config.ClientConfig}, config: config, events: events}
}

// Start implements node.Handler.
func (p *Producer) Start() { p.scheduleNext() }

// Idle reports whether nothing is under way.
func (p *Producer) Idle() bool { return !p.sending }

// Timeout implements node.Handler. It is time for the next record, or an answer is overdue.
func (p *Producer) Timeout(node.Timer) {
	if p.sending && p.env.Now()-p.since < p.config.DeliveryTimeout {
		p.maybeStored = true
		p.next(0)
		p.try()
		return
	}
	if p.sending {
		p.sending = false
		p.events.GaveUp()
	}
	if !p.config.More() {
		return
	}
	p.number++
	p.sending = true
	p.maybeStored = false
	p.since = p.env.Now()
	p.events.Sent(p.config.Value(p.number))
	p.try()
}

// try sends the current record.
func (p *Producer) try() {
	p.attempt++
	m := Produce{Acks: p.config.Acks, Attempt: p.attempt, Value: p.config.Value(p.number)}
	if p.config.Numbered {
		m.Producer, m.Number = uint64(p.env.ID()), p.number
	}
	p.send(m)
	if p.config.Acks == AcksNone {
		p.done(func() { p.events.Stored(0, false) })
	}
}

// done ends the current record.
func (p *Producer) done(notify func()) {
	p.sending = false
	notify()
	p.scheduleNext()
}

// Receive implements node.Handler.
func (p *Producer) Receive(_ node.ID, m node.Message) {
	response, ok := m.(Produced)
	switch {
	case !ok:
	case !p.sending && response.Status == NotLeader: // sent without a request for an answer
		p.next(response.Leader)
	case !p.sending || response.Attempt != p.attempt:
		// The answer is late.
	case response.Status == OK:
		p.done(func() { p.events.Stored(response.Offset, true) })
	case response.Status == TooFew && !p.maybeStored:
		p.done(p.events.Refused)
	case response.Status == NotLeader, response.Status == Deposed:
		p.maybeStored = p.maybeStored || response.Status == Deposed
		p.next(response.Leader)
		if response.Leader != 0 {
			p.try()
		}
	}
}

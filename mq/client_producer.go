package mq

import (
	"errors"
	"time"

	"quorumlab/node"
	"quorumlab/rsm"
)

// ProducerConfig configures a producer.
type ProducerConfig struct {
	ClientConfig
	// Producer is the ID under which commands are numbered. The numbers ensure that
	// every command is applied only once, even if the producer crashes and returns with
	// the same ID. Zero means no numbers: then only the Session prevents repetitions,
	// as long as the producer runs.
	Producer ProducerID
	// Last is the number of the last command that an earlier run of this producer sent
	// without seeing its confirmation; zero means none. The messages of that command
	// must be published first, and nothing else before they are confirmed. They are
	// sent again with the same number, because only their content shows the service
	// whether it has already stored them. The number could also have been used by a
	// late copy of a refused command.
	Last uint64

	// The destination: an exchange and a key, or a partition of a log.
	Exchange, Key string
	Mandatory     bool
	TTL           time.Duration // of each message, see Publish
	Priority      uint8
	Log           string
	Partition     uint32

	// Batch is the maximum number of messages per command. Zero means one.
	Batch int
	// FullPause is how long to wait when a queue is full. Zero means 100 ms. If it is
	// negative, the producer doesn't try again, and reports the messages as refused.
	FullPause time.Duration
	Timer     node.Timer // used by the producer
}

// ProducerEvents contains the callbacks of a producer's owner. Any of them may be nil.
type ProducerEvents struct {
	// Sent reports that messages were sent for the first time, with this number.
	Sent func(n Number, messages [][]byte)
	// Confirmed reports that messages are stored and will not be lost.
	Confirmed func(n Number, messages [][]byte, c Confirmation)
	// Refused reports that messages were not stored. Their number is used again. They
	// will never be stored, with one exception: a copy from an earlier session may
	// arrive after the reason for the refusal has disappeared.
	Refused func(n Number, messages [][]byte, err error)
	// Resumed reports that a producer with an ID has found out which numbers an earlier
	// run has used, except for Last, and continues from there. Messages of the earlier
	// run that are published now are sent as one batch if they fit.
	Resumed func()
}

// Confirmation describes where the messages of a command were stored.
type Confirmation struct {
	Copies uint64 // number of queues that got the messages
	First  uint64 // in a log: the offset of the first message
	Repetition
}

// Producer sends messages to the service in the order in which they are published. It
// sends a batch after the previous one has been confirmed. It never gives up.
type Producer struct {
	env     node.Env
	config  ProducerConfig
	events  ProducerEvents
	session *Session

	highest  uint64   // the highest number in use
	ready    bool     // whether highest is known
	waiting  [][]byte // oldest first
	inFlight int      // number of messages in the current command
	sent     bool     // whether the current command has been sent with its number
	pausing  bool     // because a queue is full
}

// NewProducer returns a producer. Call Start before anything else.
func NewProducer(env node.Env, config ProducerConfig, events ProducerEvents) *Producer {
	config.Batch = min(max(config.Batch, 1), MaxBatch)
	if config.FullPause == 0 {
		config.FullPause = 100 * time.Millisecond
	}
	return &Producer{
		env: env, config: config, events: events,
		session: NewSession(env, config.ClientConfig, config.Timer),
	}
}

// Start starts the producer. It must be called once, before any other method.
func (p *Producer) Start() {
	if p.config.Producer == 0 {
		p.ready = true
		return
	}
	p.session.Ask(DescribeProducer{Producer: p.config.Producer})
}

// Publish sends a message. The message must not change afterwards.
func (p *Producer) Publish(message []byte) {
	p.waiting = append(p.waiting, message)
	p.sendNext()
}

// Receive handles a message from the network. It returns false if the message was not
// for this producer.
func (p *Producer) Receive(from node.ID, m node.Message) bool {
	r, ok := m.(rsm.Reply)
	if !ok {
		return false
	}
	response, ok := p.session.Receive(from, r)
	if !ok {
		return false
	}
	if !p.ready {
		p.resume(response)
	} else {
		p.handleResponse(response)
	}
	p.sendNext()
	return true
}

// Timeout handles an expired timer. It returns false if the timer doesn't belong to
// this producer.
func (p *Producer) Timeout(t node.Timer) bool {
	if t != p.config.Timer {
		return false
	}
	p.pausing = false
	p.session.Timeout()
	p.sendNext()
	return true
}

func (p *Producer) resume(response []byte) {
	state, err := DescribeProducer{}.Result(response)
	if err != nil {
		p.session.Ask(DescribeProducer{Producer: p.config.Producer})
		return
	}
	p.highest = state.Highest
	if p.config.Last > 0 {
		p.highest = min(p.highest, p.config.Last-1)
	}
	if p.events.Resumed != nil {
		p.events.Resumed()
	}
	p.ready = true
}

// sendNext sends the next messages unless a command is in progress.
func (p *Producer) sendNext() {
	if !p.ready || p.pausing || p.session.Busy() || len(p.waiting) == 0 {
		return
	}
	if p.inFlight == 0 {
		p.inFlight = min(len(p.waiting), p.config.Batch)
		p.sent = false
	}
	number, batch := p.number(), p.batch()
	p.session.Ask(p.command(number, batch))
	if !p.sent && p.events.Sent != nil {
		p.events.Sent(number, batch)
	}
	p.sent = true
}

func (p *Producer) batch() [][]byte { return p.waiting[:p.inFlight:p.inFlight] }

// number returns the number of the current command.
func (p *Producer) number() Number {
	if p.config.Producer == 0 {
		return Number{}
	}
	return Number{Producer: p.config.Producer, Sequence: p.highest + 1}
}

func (p *Producer) command(n Number, batch [][]byte) Command {
	if p.config.Log == "" {
		return Publish{
			Exchange: p.config.Exchange, Key: p.config.Key, Mandatory: p.config.Mandatory,
			TTL: p.config.TTL, Priority: p.config.Priority, Number: n, Messages: batch,
		}
	}
	records := make([]Record, len(batch))
	for i, body := range batch {
		records[i] = Record{Key: p.config.Key, Body: body}
	}
	return Append{Log: p.config.Log, Partition: p.config.Partition, Number: n, Records: records}
}

// handleResponse handles the answer to the current command.
func (p *Producer) handleResponse(response []byte) {
	value, repetition, err := readOnce(response)
	if errors.Is(err, ErrQueueFull) && p.config.FullPause > 0 {
		p.pausing = true
		p.env.SetTimer(p.config.Timer, p.config.FullPause)
		return
	}
	if errors.Is(err, ErrSequenceReused) {
		// A command from an earlier session or run has taken this number. The current
		// messages are not stored under it and never will be, so they take the next
		// number.
		p.highest++
		p.sent = false
		return
	}
	number, batch := p.number(), p.batch()
	p.waiting, p.inFlight = p.waiting[p.inFlight:], 0
	if err != nil {
		if p.events.Refused != nil {
			p.events.Refused(number, batch, err)
		}
		return
	}
	p.highest++
	if p.events.Confirmed == nil {
		return
	}
	c := Confirmation{Repetition: repetition}
	if p.config.Log == "" {
		c.Copies = value
	} else {
		c.First = value
	}
	p.events.Confirmed(number, batch, c)
}

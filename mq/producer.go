package mq

import (
	"encoding/binary"
	"time"

	"quorumlab/rsm"
)

// ProducerID identifies a producer that numbers its commands. Zero means none.
type ProducerID uint64

// Number is a producer's number for a command: 1, 2, 3, ... A command whose number has
// been used is not applied again, whatever session it comes from, and gets the same
// answer as before. The numbers of refused commands can be used again.
//
// Numbers without gaps preserve the order. If two commands are in progress and the
// second arrives first, it is refused. Producers that don't need this use the zero
// Number.
//
// A number belongs to one content. As long as its answer is kept, a command with the
// same number and different content is refused rather than treated as a repetition.
// This matters after a crash: the producer may ask for its highest number while a
// command from before the crash is still on its way, and then use the same number for a
// new command. The command that arrives first is applied, and the other is refused.
type Number struct {
	Producer ProducerID
	Sequence uint64
}

// Repetition tells whether a command with a Number was applied before.
type Repetition struct {
	Duplicate bool // it was applied before
	Forgotten bool // so long ago that its answer is no longer known
}

const (
	// producerWindow is the number of answers that are kept for each producer.
	producerWindow = 16
	// ProducerExpiry is the time without commands after which a producer is forgotten
	// (producer.id.expiration.ms in Kafka).
	ProducerExpiry = 24 * time.Hour
)

// producer is the stored state of a producer.
type producer struct {
	id        ProducerID
	highest   uint64 // all numbers up to this one have been used
	lastSeen  time.Duration
	responses [producerWindow]storedResponse // the answer to number n is at index n modulo the length
	newer     *producer                      // the producer that sent the next command
	older     *producer
}

// storedResponse is the stored answer to a command.
type storedResponse struct {
	value   uint64
	content uint64 // hash of the command
}

// producers is a set of producers, ordered by the time of their last command.
type producers struct {
	byID           map[ProducerID]*producer
	newest, oldest *producer
}

func (n Number) appendTo(b []byte) []byte {
	b = binary.AppendUvarint(b, uint64(n.Producer))
	return binary.AppendUvarint(b, n.Sequence)
}

func decodeNumber(r *reader) Number {
	return Number{Producer: ProducerID(r.number()), Sequence: r.number()}
}

// An answer to a numbered command contains one of these values and a number.
const (
	appliedNow byte = iota
	appliedBefore
	appliedLongAgo
)

// storedOnce is the most frequent answer to a Publish.
var storedOnce = []byte{0, appliedNow, 1}

func onceResponse(when byte, value uint64) []byte {
	if when == appliedNow && value == 1 {
		return storedOnce
	}
	return binary.AppendUvarint(append(make([]byte, 0, 12), 0, when), value)
}

func readOnce(response []byte) (value uint64, repetition Repetition, err error) {
	r, err := readResponse(response)
	if err != nil {
		return 0, Repetition{}, err
	}
	when, value := r.byte(), r.number()
	if when > appliedLongAgo {
		r.fail()
	}
	if err := r.finish(); err != nil {
		return 0, Repetition{}, err
	}
	return value, Repetition{Duplicate: when != appliedNow, Forgotten: when == appliedLongAgo}, nil
}

// once applies the command that Apply is handling, unless its number has already been
// used.
func (m *Machine) once(n Number, do func() (uint64, *Error)) ([]byte, *Error) {
	if n.Producer == 0 {
		value, err := do()
		if err != nil {
			return nil, err
		}
		return onceResponse(appliedNow, value), nil
	}
	var highest uint64
	content := rsm.HashBytes(0, m.command)
	p := m.producers.byID[n.Producer]
	if p != nil {
		highest = p.highest
	}
	switch {
	case n.Sequence == 0 || n.Sequence > highest+1:
		return nil, errorf(ErrSequenceGap, "sequence %d of producer %d: the next is %d", n.Sequence, n.Producer, highest+1)
	case n.Sequence <= highest:
		return p.repeat(n, content)
	}
	value, err := do()
	if err != nil {
		return nil, err
	}
	if p == nil {
		p = &producer{id: n.Producer}
	}
	p.highest = n.Sequence
	p.responses[n.Sequence%producerWindow] = storedResponse{value: value, content: content}
	m.producers.touch(p, m.clock.now)
	m.dueAt(m.producers.due())
	return onceResponse(appliedNow, value), nil
}

// repeat answers a command whose number has already been used.
func (p *producer) repeat(n Number, content uint64) ([]byte, *Error) {
	if n.Sequence+producerWindow <= p.highest {
		return onceResponse(appliedLongAgo, 0), nil
	}
	stored := p.responses[n.Sequence%producerWindow]
	if stored.content != content {
		return nil, errorf(ErrSequenceReused, "sequence %d of producer %d", n.Sequence, n.Producer)
	}
	return onceResponse(appliedBefore, stored.value), nil
}

// touch adds a producer, or moves it to the newest position.
func (p *producers) touch(x *producer, now time.Duration) {
	x.lastSeen = now
	if p.newest == x {
		return
	}
	if p.byID == nil {
		p.byID = make(map[ProducerID]*producer)
	}
	if p.byID[x.id] == x {
		p.unlink(x)
	}
	p.byID[x.id] = x
	x.older, x.newer = p.newest, nil
	if p.newest != nil {
		p.newest.newer = x
	} else {
		p.oldest = x
	}
	p.newest = x
}

// unlink removes a producer from the order.
func (p *producers) unlink(x *producer) {
	if x.older != nil {
		x.older.newer = x.newer
	} else {
		p.oldest = x.newer
	}
	if x.newer != nil {
		x.newer.older = x.older
	} else {
		p.newest = x.older
	}
}

// expire removes producers that have been silent for too long.
func (p *producers) expire(now time.Duration) {
	for x := p.oldest; x != nil && x.lastSeen+ProducerExpiry <= now; x = p.oldest {
		p.unlink(x)
		delete(p.byID, x.id)
	}
}

func (p *producers) due() time.Duration {
	if p.oldest == nil {
		return never
	}
	return p.oldest.lastSeen + ProducerExpiry
}

// DescribeProducer asks for the highest used number of a producer. A producer needs it
// after a crash, when it doesn't know what happened to its last command.
type DescribeProducer struct {
	question
	Producer ProducerID
}

// ProducerState is the answer.
type ProducerState struct {
	Highest uint64 // all numbers up to this one have been used; zero for an unknown producer
}

func (c DescribeProducer) kind() kind { return kindDescribeProducer }

func (c DescribeProducer) appendTo(b []byte) []byte {
	return binary.AppendUvarint(b, uint64(c.Producer))
}

// Result decodes the answer.
func (c DescribeProducer) Result(response []byte) (ProducerState, error) {
	r, err := readResponse(response)
	if err != nil {
		return ProducerState{}, err
	}
	return ProducerState{Highest: r.number()}, r.finish()
}

func (m *Machine) applyDescribeProducer(c DescribeProducer) ([]byte, *Error) {
	var highest uint64
	if p := m.producers.byID[c.Producer]; p != nil {
		highest = p.highest
	}
	return binary.AppendUvarint([]byte{0}, highest), nil
}

package reference

import (
	"reflect"
	"slices"
	"time"

	"quorumlab/mq"
)

type producer struct {
	id        mq.ProducerID
	lastSeen  time.Duration
	responses []any        // responses[i] is the result for sequence number i+1
	commands  []mq.Command // commands[i] is the command with sequence number i+1
}

func (m *Machine) producer(id mq.ProducerID) *producer {
	for _, p := range m.producers {
		if p.id == id {
			return p
		}
	}
	return nil
}

func (m *Machine) describeProducer(c mq.DescribeProducer) any {
	if p := m.producer(c.Producer); p != nil {
		return mq.ProducerState{Highest: uint64(len(p.responses))}
	}
	return mq.ProducerState{}
}

// once applies a command by calling do, unless its sequence number is a duplicate or out of order.
// zero is the result to use for a duplicate that is too old for its original result to be known.
func (m *Machine) once(n mq.Number, c mq.Command, zero any, do func() any) any {
	if n.Producer == 0 {
		return do()
	}
	p := m.producer(n.Producer)
	used := uint64(0)
	if p != nil {
		used = uint64(len(p.responses))
	}
	switch {
	case n.Sequence == 0 || n.Sequence > used+1:
		return mq.ErrSequenceGap
	case n.Sequence <= used:
		return p.repeat(n.Sequence, c, zero)
	}
	response := do()
	if _, rejected := response.(mq.Code); rejected {
		return response
	}
	if p == nil {
		p = &producer{id: n.Producer}
		m.producers = append(m.producers, p)
	}
	p.responses = append(p.responses, response)
	p.commands = append(p.commands, c)
	p.lastSeen = m.now
	return response
}

// content returns a copy of c in which empty bodies and properties are nil, so that reflect.DeepEqual
// can compare it.
func content(c mq.Command) mq.Command {
	nonEmpty := func(b []byte) []byte {
		if len(b) == 0 {
			return nil
		}
		return b
	}
	switch c := c.(type) {
	case mq.Publish:
		c.Messages, c.Properties = slices.Clone(c.Messages), nonEmpty(c.Properties)
		for i, body := range c.Messages {
			c.Messages[i] = nonEmpty(body)
		}
		return c
	case mq.Append:
		c.Records = slices.Clone(c.Records)
		for i, record := range c.Records {
			c.Records[i].Body = nonEmpty(record.Body)
		}
		return c
	}
	return c
}

func (p *producer) repeat(sequence uint64, c mq.Command, zero any) any {
	stored := p.responses[sequence-1]
	forgotten := sequence+16 <= uint64(len(p.responses))
	if forgotten {
		stored = zero
	}
	if !forgotten && !reflect.DeepEqual(content(p.commands[sequence-1]), content(c)) {
		return mq.ErrSequenceReused
	}
	_, published := stored.(mq.Published)
	repetition := mq.Repetition{Duplicate: true, Forgotten: forgotten}
	if published {
		return mq.Published{Copies: stored.(mq.Published).Copies, Repetition: repetition}
	}
	return mq.Appended{First: stored.(mq.Appended).First, Repetition: repetition}
}

package mqstory

import (
	"maps"
	"slices"
)

// AMQP returns a decoder for AMQP 0-9-1. It reports the event for a multi-frame message at the
// message's last frame.
func AMQP() Decoder { return &amqpDecoder{channels: map[uint64]*channel{}} }

type amqpDecoder struct {
	begun    bool // the protocol header has been decoded
	channels map[uint64]*channel
}

type channel struct {
	confirms    bool // publisher confirms or transactions are enabled
	rolledBack  bool // a rollback has occurred, so settled deliveries may be unsettled again
	published   uint64
	unconfirmed open
	unsettled   open
	consumers   map[string]Event // template for delivery events, keyed by consumer tag
	// the fields shared by the Delivered events that follow the latest basic.consume or basic.get
	template Event
	in, out  content
}

// content is a message whose frames are still being decoded.
type content struct {
	numbered
	missing uint64
	body    []byte
}

// The frame types and methods that the decoder handles (AMQP 0-9-1 §4.2.3). Methods are encoded as
// class<<16 | method.
const (
	methodFrame, headerFrame, bodyFrame = 1, 2, 3

	connectionClose = 10<<16 | 50
	channelOpen     = 20<<16 | 10
	channelClose    = 20<<16 | 40
	basicConsume    = 60<<16 | 20
	basicConsumeOk  = 60<<16 | 21
	basicPublish    = 60<<16 | 40
	basicReturn     = 60<<16 | 50
	basicDeliver    = 60<<16 | 60
	basicGet        = 60<<16 | 70
	basicGetOk      = 60<<16 | 71
	basicAck        = 60<<16 | 80
	basicReject     = 60<<16 | 90
	basicRecover    = 60<<16 | 110
	basicNack       = 60<<16 | 120
	confirmSelect   = 85<<16 | 10
	txSelect        = 90<<16 | 10
	txCommitOk      = 90<<16 | 21
	txRollbackOk    = 90<<16 | 31
)

func (d *amqpDecoder) Next(toBroker bool, data []byte) (int, []Event) {
	const headerBytes, overhead = 8, 8
	if len(data) < overhead {
		return 0, nil
	}
	if !d.begun || data[0] == 'A' { // a server responds to an invalid protocol header with its own header
		d.begun = true
		return headerBytes, nil
	}
	f := fields(data)
	kind, number, size := f.number(1), f.number(2), f.number(4)
	if uint64(len(data)) < size+overhead {
		return 0, nil
	}
	return int(size) + overhead, d.frame(toBroker, kind, number, f[:size])
}

func (d *amqpDecoder) frame(toBroker bool, kind, number uint64, f fields) []Event {
	ch := d.channels[number]
	if kind == methodFrame {
		switch method := f.number(4); {
		case method == connectionClose:
			defer clear(d.channels) // ignore any frames that are still in flight
			return d.End()
		case method == channelOpen:
			d.channels[number] = &channel{consumers: map[string]Event{}}
		case ch == nil:
		case method == channelClose:
			delete(d.channels, number)
			return ch.unsettled.resolve(Abandoned, 0, true)
		case toBroker:
			return ch.fromClient(method, f)
		default:
			return ch.fromBroker(method, f)
		}
	}
	if ch == nil || kind != headerFrame && kind != bodyFrame {
		return nil
	}
	m, waiting := &ch.out, &ch.unsettled
	if toBroker {
		m, waiting = &ch.in, &ch.unconfirmed
	}
	if kind == headerFrame {
		f.take(4)
		m.missing = f.number(8)
	} else {
		m.body, m.missing = append(m.body, f...), m.missing-uint64(len(f))
	}
	if m.missing > 0 || m.Step == 0 {
		return nil
	}
	complete := m.numbered
	complete.Body, *m = string(m.body), content{}
	if !complete.Unanswered && complete.Step != Returned {
		*waiting = append(*waiting, complete)
	}
	return []Event{complete.Event}
}

func (ch *channel) fromClient(method uint64, f fields) []Event {
	switch method {
	case confirmSelect, txSelect:
		ch.confirms = true
	case basicPublish:
		if ch.confirms {
			ch.published++
		}
		ch.in = content{numbered: numbered{ch.published, Event{Step: Published, Unanswered: !ch.confirms}}}
	case basicConsume:
		_, queue, tag, bits := f.take(2), f.text(1), f.text(1), f.number(1)
		ch.template = Event{Step: Delivered, Place: queue, Unanswered: bits&2 != 0}
		ch.consumers[tag] = ch.template
	case basicGet:
		_, queue, bits := f.take(2), f.text(1), f.number(1)
		ch.template = Event{Step: Delivered, Place: queue, Unanswered: bits&1 != 0}
	case basicRecover:
		return ch.unsettled.resolve(Requeued, 0, true)
	case basicAck, basicNack, basicReject:
		tag, bits, step := f.number(8), f.number(1), Acknowledged
		if method == basicReject { // basic.reject has the requeue flag in bit 0, whereas basic.nack has it in bit 1
			bits <<= 1
		}
		if method != basicAck {
			if bits&2 != 0 {
				step = Requeued
			} else {
				step = Rejected
			}
		}
		if multiple := bits&1 != 0; multiple && tag == 0 || slices.ContainsFunc(ch.unsettled, func(n numbered) bool { return n.number == tag }) {
			return ch.unsettled.resolve(step, tag, multiple)
		}
		if !ch.rolledBack {
			return []Event{{Step: UnknownTag, Offset: int64(tag)}}
		}
	}
	return nil
}

func (ch *channel) fromBroker(method uint64, f fields) []Event {
	switch method {
	case basicConsumeOk:
		if tag := f.text(1); ch.consumers[tag].Step == 0 { // the broker generated the consumer tag
			ch.consumers[tag] = ch.consumers[""]
		}
	case basicDeliver:
		consumer := ch.consumers[f.text(1)]
		ch.out = content{numbered: numbered{f.number(8), consumer}}
	case basicGetOk:
		ch.out = content{numbered: numbered{f.number(8), ch.template}}
	case basicReturn:
		ch.out = content{numbered: numbered{Event: Event{Step: Returned}}}
	case basicAck:
		return ch.unconfirmed.resolve(Confirmed, f.number(8), f.number(1)&1 != 0)
	case basicNack:
		return ch.unconfirmed.resolve(Refused, f.number(8), f.number(1)&1 != 0)
	case txCommitOk:
		return ch.unconfirmed.resolve(Confirmed, 0, true)
	case txRollbackOk:
		ch.unconfirmed, ch.rolledBack = nil, true
	}
	return nil
}

func (d *amqpDecoder) End() (events []Event) {
	for _, number := range slices.Sorted(maps.Keys(d.channels)) {
		events = append(events, d.channels[number].unsettled.resolve(Abandoned, 0, true)...)
	}
	return events
}

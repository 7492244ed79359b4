package mqstory

import "encoding/binary"

// MQTT returns a decoder for MQTT 3.1, 3.1.1 and 5. For QoS 2, it treats PUBREC as the confirmation
// or acknowledgement.
func MQTT() Decoder { return new(mqttDecoder) }

type mqttDecoder struct {
	version                uint64
	client                 string
	unconfirmed, unsettled open
}

// The packet types that the decoder handles (MQTT 5 §2.1.2).
const connect, publish, puback, pubrec = 1, 3, 4, 5

func (d *mqttDecoder) Next(toBroker bool, data []byte) (int, []Event) {
	if len(data) < 2 {
		return 0, nil
	}
	size, used := binary.Uvarint(data[1:])
	if used < 0 || used > 4 {
		return len(data), nil // invalid length; the server will reject the packet
	}
	if used == 0 || uint64(len(data)-1-used) < size {
		return 0, nil
	}
	length := 1 + used + int(size)
	return length, d.packet(toBroker, data[0], data[1+used:length])
}

func (d *mqttDecoder) packet(toBroker bool, first byte, f fields) []Event {
	switch first >> 4 {
	case connect:
		f.text(2) // skip the protocol name
		d.version = f.number(1)
		f.take(3) // skip the connect flags and keep-alive interval
		d.skipProperties(&f)
		d.client = f.text(2)
	case publish:
		qos := first >> 1 & 3
		_, id := f.text(2), f.number(2*int(min(qos, 1)))
		d.skipProperties(&f)
		e, waiting := Event{Step: Published, Body: string(f), Unanswered: qos == 0, Once: qos == 2}, &d.unconfirmed
		if !toBroker {
			e.Step = Delivered
			e.Place = d.client
			waiting = &d.unsettled
		}
		if qos > 0 {
			*waiting = append(*waiting, numbered{id, e})
		}
		return []Event{e}
	case puback, pubrec:
		switch id, failed := f.number(2), f.number(1) >= 0x80; {
		case toBroker && failed:
			return d.unsettled.resolve(Rejected, id, false)
		case toBroker:
			return d.unsettled.resolve(Acknowledged, id, false)
		case failed:
			return d.unconfirmed.resolve(Refused, id, false)
		default:
			return d.unconfirmed.resolve(Confirmed, id, false)
		}
	}
	return nil
}

func (d *mqttDecoder) skipProperties(f *fields) {
	if size, used := binary.Uvarint(*f); d.version == 5 && used > 0 {
		f.take(used + int(min(size, uint64(len(*f)))))
	}
}

func (d *mqttDecoder) End() []Event { return d.unsettled.resolve(Abandoned, 0, true) }

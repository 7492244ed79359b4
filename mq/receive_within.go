package mq

import (
	"encoding/binary"
	"math"
)

// ReceiveWithin is [Receive] for a server that has reserved memory for the answer. A message that
// doesn't fit stays in the queue, even if it is the first. Servers of release 0.4 don't know this
// command.
type ReceiveWithin struct {
	Receive
	Bytes int // of the answer; only the history of its last dead letter may exceed them
}

// deliveryOverhead is more than the length of the numbers in a delivery, or in the rest of an answer.
const deliveryOverhead = 64

// wantedBytes is the length of the number that follows the answer to the Receive.
const wantedBytes = 4

func (c ReceiveWithin) kind() kind { return kindReceiveWithin }

func (c ReceiveWithin) appendTo(b []byte) []byte {
	b = appendBool(c.Receive.appendTo(b), c.Remove)
	return binary.AppendUvarint(b, uint64(max(0, c.Bytes)))
}

func decodeReceiveWithin(r *reader) ReceiveWithin {
	c := ReceiveWithin{Receive: decodeReceive(r)}
	c.Remove = r.bool()
	c.Bytes = int(min(r.number(), math.MaxInt32))
	return c
}

// Result decodes the answer.
func (c ReceiveWithin) Result(response []byte) (Received, error) {
	received, _ := cutWanted(response)
	return c.Receive.Result(received)
}

// Wanted returns a value of Bytes for the messages that had no room in an answer, or zero if there
// were none. It is enough for at least the first of them.
func (ReceiveWithin) Wanted(response []byte) int {
	_, wanted := cutWanted(response)
	return wanted
}

func cutWanted(response []byte) (rest []byte, wanted int) {
	end := len(response) - wantedBytes
	if end < 1 || response[0] != 0 { // a refusal
		return response, 0
	}
	return response[:end], int(binary.LittleEndian.Uint32(response[end:]))
}

func (m *Machine) applyReceiveWithin(c ReceiveWithin) ([]byte, *Error) {
	q, err := m.checkReceive(c.Receive)
	if err != nil {
		return nil, err
	}
	response, full := m.deliver(c.Receive, q, c.Bytes)
	var wanted uint64
	if full {
		next := uint64(q.nextDeliveryBytes())
		all := next * min(q.ready, uint64(c.Max)) // the others are probably as long
		wanted = deliveryOverhead + max(next, min(all, MaxAnswerBytes))
	}
	return m.finishResponse(binary.LittleEndian.AppendUint32(response, uint32(wanted)), &m.scratch), nil
}

// nextDeliveryBytes returns the room that the oldest ready message needs. There must be one.
func (q *queue) nextDeliveryBytes() int {
	msg := q.segments.at(q.headPos())
	return deliveryOverhead + len(msg.key) + len(msg.exchange) + msg.content.Len()
}

package mq

import (
	"encoding/binary"
	"math"
)

// ReceiveWithin is like [Receive], but limits the size of the response, for servers that reserve
// memory for it in advance. A message that does not fit stays in the queue, even if that leaves the
// response empty.
type ReceiveWithin struct {
	Receive
	// Bytes is the maximum size of the response. Only the dead-letter history of the last message
	// may exceed this limit.
	Bytes int
}

// deliveryOverhead is an upper bound on the encoded size of the numeric fields in one delivery, and
// on the size of a response with no deliveries.
const deliveryOverhead = 64

// wantedBytes is the size of the field at the end of a ReceiveWithin response that reports how much
// space the undelivered messages need.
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

// Result decodes the response to the command.
func (c ReceiveWithin) Result(response []byte) (Received, error) {
	received, _ := cutWanted(response)
	return c.Receive.Result(received)
}

// Wanted returns the value of Bytes to use for fetching the messages that did not fit in response,
// or zero if everything fitted. The value is large enough for at least the first of those messages.
func (ReceiveWithin) Wanted(response []byte) int {
	_, wanted := cutWanted(response)
	return wanted
}

func cutWanted(response []byte) (rest []byte, wanted int) {
	end := len(response) - wantedBytes
	if end < 1 || response[0] != 0 { // error responses have no trailer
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
		// estimate the space for all requested messages from the size of the next one
		all := next * min(q.ready, uint64(c.Max))
		wanted = deliveryOverhead + max(next, min(all, MaxAnswerBytes))
	}
	return m.finishResponse(binary.LittleEndian.AppendUint32(response, uint32(wanted)), &m.scratch), nil
}

// nextDeliveryBytes returns the response space needed to deliver the message at the head of the
// queue, which must exist.
func (q *queue) nextDeliveryBytes() int {
	msg := q.segments.at(q.headPos())
	return deliveryOverhead + len(msg.key) + len(msg.exchange) + msg.content.Len()
}

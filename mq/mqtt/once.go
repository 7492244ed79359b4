package mqtt

import (
	"github.com/eclipse/paho.golang/packets"

	"quorumlab/mq"
)

// A message with QoS 2 gets the next number of the session's producer. The session stores that
// number with the packet identifier, and then publishes the message. After a crash, the
// producer's highest number in the queue tells which of these messages were stored.

// numbered is a message with QoS 2 that has no PUBREC yet.
type numbered struct {
	message
	sequence uint64
	outcome
}

// syncProducer forgets the packet identifiers of messages that the queue has not stored.
func (s *session) syncProducer() error {
	var producer mq.ProducerState
	s.do(query(mq.DescribeProducer{Producer: s.Producer}, &producer))
	if err := s.wait(); err != nil {
		return err
	}
	for id, sequence := range s.Received {
		if sequence > max(producer.Highest, s.Published) {
			delete(s.Received, id)
		} else if producer.Highest < s.Published { // the producer has expired, and its numbers begin again
			s.Received[id] = 0
		}
	}
	s.Sequence, s.Published = producer.Highest, producer.Highest
	return nil
}

// publishOnce publishes a message with QoS 2, unless it has come before.
func (c *connection) publishOnce(m message) {
	if _, again := c.Received[m.PacketID]; again {
		c.whenStored(func() {
			if _, stored := c.Received[m.PacketID]; stored {
				c.sendAck(2, m.PacketID, outcome{})
			}
		})
		return
	}
	if len(c.Received) >= maxReceived && c.codec == (version5{}) {
		c.end(packets.DisconnectReceiveMaximumExceeded)
		return
	}
	n := &numbered{message: m}
	c.publishNumbered(n)
	c.unacknowledged = append(c.unacknowledged, n)
	c.whenStored(func() {
		switch {
		case len(c.unacknowledged) == 0 || c.unacknowledged[0] != n: // republish has answered
		case n.err != nil:
			c.republish()
		default:
			c.unacknowledged[0] = nil
			c.unacknowledged = c.unacknowledged[1:]
			c.Published = n.sequence
			c.sendAck(2, n.PacketID, n.outcome)
		}
	})
}

func (c *connection) publishNumbered(n *numbered) {
	c.Sequence++
	n.sequence, n.outcome = c.Sequence, outcome{}
	c.do(c.update(change{Received: map[uint16]*uint64{n.PacketID: new(n.sequence)}}))
	c.do(c.publication(n.message, n.sequence, &n.outcome)...)
}

// republish answers the messages from a refused one on. Its number is still free, so the queue has
// refused the later ones too. They get new numbers, one at a time.
func (c *connection) republish() {
	rest := c.unacknowledged
	c.unacknowledged = nil
	if c.wait() != nil {
		return
	}
	for _, n := range rest {
		if n.err != nil {
			delete(c.Received, n.PacketID)
		}
	}
	if c.syncProducer() != nil {
		return
	}
	c.do(c.checkpoint())
	for _, n := range rest {
		if n.err != nil {
			c.publishNumbered(n)
			if c.wait() != nil {
				return
			}
		}
		if n.err != nil {
			c.Sequence--
			c.do(c.update(change{Received: map[uint16]*uint64{n.PacketID: nil}}))
		}
		c.Published = c.Sequence
		c.sendAck(2, n.PacketID, n.outcome)
		if c.hasEnded() {
			return
		}
	}
}

// release forgets a packet identifier with QoS 2, so that the client can use it again.
func (c *connection) release(id uint16) {
	response := &packets.Pubcomp{PacketID: id}
	if _, known := c.Received[id]; known {
		c.do(c.update(change{Received: map[uint16]*uint64{id: nil}}))
	} else {
		response.ReasonCode = packets.PubcompPacketIdentifierNotFound
	}
	c.sendWhenStored(response)
}

package mqtt

import (
	"github.com/eclipse/paho.golang/packets"

	"quorumlab/mq"
)

// Each incoming QoS 2 message is assigned the next sequence number of the session's producer. The
// session stores that number with the packet identifier before it publishes the message. After a
// crash, the producer's highest sequence number in the queue shows which of these messages were
// stored.

// numbered is an incoming QoS 2 message for which no PUBREC has been sent yet.
type numbered struct {
	message
	sequence uint64
	outcome
}

// syncProducer reconciles the session with the producer's state in the queue, discarding the packet
// identifiers of messages that were never stored.
func (s *session) syncProducer() error {
	var producer mq.ProducerState
	s.do(query(mq.DescribeProducer{Producer: s.Producer}, &producer))
	if err := s.wait(); err != nil {
		return err
	}
	for id, sequence := range s.Received {
		if sequence > max(producer.Highest, s.Published) {
			delete(s.Received, id)
		} else if producer.Highest < s.Published { // the producer has expired, so its sequence numbers start over
			s.Received[id] = 0
		}
	}
	s.Sequence, s.Published = producer.Highest, producer.Highest
	return nil
}

// publishOnce publishes a QoS 2 message, unless it is a duplicate.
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
		case len(c.unacknowledged) == 0 || c.unacknowledged[0] != n: // republish has already sent the PUBREC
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

// republish handles the pending QoS 2 messages after the queue has rejected the first of them. The
// rejection leaves a gap in the sequence numbers, so the queue has rejected the later messages too.
// They are renumbered and published again one at a time.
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

// release handles PUBREL by discarding a QoS 2 packet identifier, so that the client can reuse it.
func (c *connection) release(id uint16) {
	response := &packets.Pubcomp{PacketID: id}
	if _, known := c.Received[id]; known {
		c.do(c.update(change{Received: map[uint16]*uint64{id: nil}}))
	} else {
		response.ReasonCode = packets.PubcompPacketIdentifierNotFound
	}
	c.sendWhenStored(response)
}

package mqtt

import (
	"sync"

	"github.com/eclipse/paho.golang/packets"

	"quorumlab/mq"
)

// MQTT has no packet that blocks a publisher. A server withholds its acknowledgements instead, and
// must still answer all other packets (MQTT 5 §4.9). So publishes wait here while the queue is short of
// memory or disk space. If too many wait, the connection isn't read, and TCP stops the client.

// Limits of the packets that wait.
const (
	maxHeldPackets = 1000
	maxHeldBytes   = 256 << 10
)

// held are the packets of a connection that wait.
type held struct {
	mu      sync.Mutex
	packets []arrival
	bytes   int
	passed  chan struct{} // closed when all have been passed on; nil if none wait
}

// hold keeps a packet if it has to wait, and later calls pass with it. It returns when the next packet
// may be read.
func (c *connection) hold(a arrival, pass func(arrival)) (kept bool) {
	_, publishes := a.Packet.(*packets.Publish)
	_, disconnects := a.Packet.(*packets.Disconnect)
	_, changed := c.gateway.Blocked()
	blocked := changed != nil
	mustWait := publishes && blocked && !a.deletesRetained() // deleting a retained message may free memory
	h := &c.held
	h.mu.Lock()
	mustKeepOrder := (publishes || disconnects) && h.passed != nil // earlier packets are waiting
	if !mustWait && !mustKeepOrder {
		h.mu.Unlock()
		return false
	}
	if h.passed == nil {
		h.passed = make(chan struct{})
		c.share.In.SetBlocked(true)
		go c.passHeld(pass)
	}
	h.packets, h.bytes = append(h.packets, a), h.bytes+a.length
	passed, full := h.passed, len(h.packets) >= maxHeldPackets || h.bytes >= maxHeldBytes || !c.share.In.Plenty()
	h.mu.Unlock()
	if a.deletesRetained() {
		c.deleteEarly(a.Packet.(*packets.Publish))
	}
	if full || disconnects { // the end of the connection must not overtake a DISCONNECT
		<-passed
	}
	return true
}

// maxDeletion is the length of the longest packet that may delete a retained message while publishers
// are blocked. Subscribers get it too, so it must not carry much.
const maxDeletion = 1 << 10

// deletesRetained reports whether the packet may be what ends a lack of memory.
func (a arrival) deletesRetained() bool {
	p, ok := a.Packet.(*packets.Publish)
	return ok && p.Retain && len(p.Payload) == 0 && a.length <= maxDeletion
}

// deleteEarly deletes a retained message for a packet that waits behind others. The packet does so
// again in its turn, so the result is the same.
func (c *connection) deleteEarly(p *packets.Publish) {
	repeated := p.QoS == 2 && p.Duplicate // it may have had its effect long ago
	if topic := p.Topic; validTopic(topic) && !repeated {
		c.inbox.add(func() { c.do(must(mq.SetValue{Name: retainedPrefix + topic})) })
	}
}

// awaitUnblocked returns false if the connection ends while publishers are blocked.
func (c *connection) awaitUnblocked() bool {
	for _, changed := c.gateway.Blocked(); changed != nil; _, changed = c.gateway.Blocked() {
		select {
		case <-changed:
		case <-c.ended:
			return false
		}
	}
	return true
}

// passHeld passes the packets on when publishers are no longer blocked.
func (c *connection) passHeld(pass func(arrival)) {
	unblocked := c.awaitUnblocked() // otherwise, none of them was acknowledged
	h := &c.held
	h.mu.Lock()
	defer h.mu.Unlock()
	c.share.In.SetBlocked(false)
	for _, a := range h.packets {
		if unblocked {
			pass(a)
		}
	}
	close(h.passed)
	h.packets = nil
	h.bytes = 0
	h.passed = nil
}

package mqsim

import (
	"sync"
	"time"

	"quorumlab/internal/server"
	"quorumlab/internal/server/mqstory"
	"quorumlab/node"
	"quorumlab/programs"
	"quorumlab/sim"
)

// wire follows the messages of a run, as a packet sniffer would. So the programs need no changes, and may use
// any client library. It reads each connection from the program's side, and therefore also sees what a program
// has sent in vain.
//
// This file turns the simulator's TCP segments into steps of messages. journal.go keeps those steps.
type wire struct {
	hosts []string
	// onEntry and onOutcome are for the picture. The first gets each new entry of the journal. The second gets a
	// step that a program has sent, once it is known whether that has reached the broker.
	onEntry   func(*entry)
	onOutcome func(*entry)

	mu          sync.Mutex // the simulator writes the fields below, and the broker and the checks read them
	now         time.Duration
	connections []*connection
	byEnd       map[uint64]*connection // by the number of the program's end

	journal      []*entry
	messages     map[string]*message  // by body
	held         map[node.ID][]*entry // the deliveries that a program has not settled, the oldest first
	abandoned    map[node.ID]*entry   // the oldest one that it held when a connection ended
	syncsUnclear map[node.ID]bool     // it is not known which delivery a sync of the program is for
	crashes      map[node.ID]int
	crashNoted   map[node.ID]bool // the journal has the program's next crash already, as a crash point

	brokerCrashedAt time.Duration // when all its servers last crashed together
}

func newWire(hosts []string) *wire {
	return &wire{
		hosts:        hosts,
		onEntry:      func(*entry) {},
		onOutcome:    func(*entry) {},
		byEnd:        map[uint64]*connection{},
		messages:     map[string]*message{},
		held:         map[node.ID][]*entry{},
		abandoned:    map[node.ID]*entry{},
		syncsUnclear: map[node.ID]bool{},
		crashes:      map[node.ID]int{},
		crashNoted:   map[node.ID]bool{},
	}
}

// connection is a TCP connection between a program and the broker. Each direction is a stream of numbered
// segments, which the network may lose or repeat.
type connection struct {
	program node.ID
	broker  node.ID
	decoder mqstory.Decoder
	closed  bool // by the program

	// From the program to the broker:
	sent     uint64   // the number of segments
	partSent []byte   // the beginning of an incomplete frame
	inFlight []*entry // they count as lost until they arrive

	// From the broker to the program:
	responses    [][]byte // the segments that the broker has sent
	received     uint64   // how many of them have reached the program
	partReceived []byte   // the beginning of an incomplete frame
}

// decoders has the protocol of each port of the broker.
var decoders = map[uint16]func() mqstory.Decoder{
	uint16(server.AMQP.Port):  mqstory.AMQP,
	uint16(server.MQTT.Port):  mqstory.MQTT,
	uint16(server.Kafka.Port): mqstory.Kafka,
}

// isClient reports whether a machine is the one that calls System.Request.
func (w *wire) isClient(id node.ID) bool { return int(id) > len(w.hosts) }

// hostName returns what reports call a machine.
func (w *wire) hostName(id node.ID) string {
	if w.isClient(id) {
		return "Request"
	}
	return w.hosts[id-1]
}

func (w *wire) isBroker(id node.ID) bool { return isBroker(w.hostName(id)) }

// Observe implements sim.Observer.
func (w *wire) Observe(e *sim.Event) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.now = e.At
	switch e.Kind {
	case sim.Sent:
		w.observeSegment(e)
	case sim.Synced:
		w.observeSync(e.Machine)
	case sim.Noted:
		w.observeNote(e.Machine, e.Note)
	case sim.FaultBegan:
		w.observeFault(e.Note.(sim.Fault))
	case sim.Crashed, sim.Exited:
		w.observeCrash(e)
	}
}

// otherEnd returns the opposite end of a connection. In package programs, their numbers differ in the last bit.
func otherEnd(end uint64) uint64 { return end ^ 1 }

// connectionOf returns the connection of a segment that goes to an end, or nil if the wire doesn't follow it.
func (w *wire) connectionOf(to uint64) (c *connection, toBroker bool) {
	if c := w.byEnd[to]; c != nil {
		return c, false
	}
	return w.byEnd[otherEnd(to)], true
}

// observeSegment handles what a machine sends. That a segment has arrived shows only in its Ack, because a
// machine may get it while its program is down.
func (w *wire) observeSegment(e *sim.Event) {
	switch segment := e.Message.(type) {
	case programs.Connect:
		w.observeConnect(e.Machine, e.Peer, segment)
	case programs.Data:
		w.observeData(segment)
	case programs.Ack:
		w.observeAck(segment)
	case programs.Reset:
		w.observeReset(segment)
	}
}

func (w *wire) observeConnect(from, to node.ID, segment programs.Connect) {
	newDecoder := decoders[segment.Port]
	if newDecoder == nil || w.isBroker(from) || !w.isBroker(to) {
		return
	}
	programsEnd := otherEnd(segment.To)
	if w.byEnd[programsEnd] != nil {
		return // a retransmission
	}
	c := &connection{program: from, broker: to, decoder: newDecoder()}
	w.connections = append(w.connections, c)
	w.byEnd[programsEnd] = c
}

// observeData handles the next segment of a stream, and ignores retransmissions.
func (w *wire) observeData(segment programs.Data) {
	c, toBroker := w.connectionOf(segment.To)
	if c == nil {
		return
	}
	if !toBroker {
		if segment.Number == uint64(len(c.responses)) {
			c.responses = append(c.responses, segment.Bytes)
		}
		return
	}
	if segment.Number != c.sent || c.closed {
		return
	}
	c.sent++
	c.partSent = append(c.partSent, segment.Bytes...)
	c.partSent = w.decodeFrames(c, toBroker, c.partSent)
	if segment.Last {
		w.closeConnection(c)
	}
}

func (w *wire) observeAck(segment programs.Ack) {
	c, toBroker := w.connectionOf(segment.To)
	switch {
	case c == nil:
	case !toBroker:
		w.markArrived(c, segment.Next)
	case !c.closed:
		w.receiveResponses(c, segment.Next)
	}
}

func (w *wire) observeReset(segment programs.Reset) {
	c, toBroker := w.connectionOf(segment.To)
	switch {
	case c == nil:
	case toBroker:
		w.closeConnection(c)
	default:
		w.markLost(c)
	}
}

// receiveResponses decodes the broker's segments before a number.
func (w *wire) receiveResponses(c *connection, end uint64) {
	const toBroker = false
	end = min(end, uint64(len(c.responses)))
	for c.received < end {
		c.partReceived = append(c.partReceived, c.responses[c.received]...)
		c.partReceived = w.decodeFrames(c, toBroker, c.partReceived)
		c.received++
	}
}

// decodeFrames adds the steps in all complete frames to the journal, and returns the remaining bytes.
func (w *wire) decodeFrames(c *connection, toBroker bool, data []byte) (rest []byte) {
	for {
		length, events := c.decoder.Next(toBroker, data)
		if length == 0 {
			return data
		}
		data = data[length:]
		for _, event := range events {
			e := &entry{Event: event, machine: c.program}
			switch {
			case e.Step == mqstory.Abandoned:
				e.Lost = false // the deliveries of a closed channel are gone, whatever happens to the frame
			case toBroker:
				e.Lost = true // until its Ack
				e.segment = c.sent - 1
				c.inFlight = append(c.inFlight, e)
			default:
				e.Lost = c.closed
			}
			w.addStep(e)
		}
	}
}

// markArrived notes that the broker has got the program's segments before a number.
func (w *wire) markArrived(c *connection, end uint64) {
	for len(c.inFlight) > 0 && c.inFlight[0].segment < end {
		e := c.inFlight[0]
		c.inFlight = c.inFlight[1:]
		e.Lost = false
		w.onOutcome(e)
	}
}

// markLost notes that the broker will get nothing more on a connection.
func (w *wire) markLost(c *connection) {
	for _, e := range c.inFlight {
		w.onOutcome(e)
	}
	c.inFlight = nil
}

// closeConnection ends a connection for its program. What the broker has sent meanwhile is lost.
func (w *wire) closeConnection(c *connection) {
	if c.closed {
		return
	}
	c.closed = true
	abandoned := c.decoder.End()
	if len(abandoned) > 0 && len(w.held[c.program]) > 0 {
		w.abandoned[c.program] = w.held[c.program][0] // the program may still be working on it
	}
	w.receiveResponses(c, uint64(len(c.responses)))
	for _, event := range abandoned {
		w.addStep(&entry{Event: event, machine: c.program})
	}
}

// endConnectionsOf ends the connections of a machine that has crashed.
func (w *wire) endConnectionsOf(id node.ID) {
	for _, c := range w.connections {
		switch id {
		case c.broker:
			w.markLost(c)
		case c.program:
			w.closeConnection(c)
		}
	}
}

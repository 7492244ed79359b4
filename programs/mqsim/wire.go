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

// wire traces a run's messages by decoding network traffic, like a packet sniffer, so programs need
// no changes and can use any client library. It observes each connection from the program's side,
// and therefore also sees data that a program sent but that never arrived.
//
// This file decodes the simulator's TCP segments into protocol steps, and journal.go records them.
type wire struct {
	hosts []string
	// onEntry and onOutcome are callbacks that build the diagram in the HTML report. onEntry
	// receives each event as it is recorded. onOutcome receives each publish, acknowledgement or
	// similar frame that a program has sent, once we know whether the frame reached the broker.
	onEntry   func(*entry)
	onOutcome func(*entry)

	mu          sync.Mutex // guards the fields below, which the simulator writes and the broker and checks read
	now         time.Duration
	connections []*connection
	byEnd       map[uint64]*connection // keyed by the ID of the program's endpoint

	journal      []*entry
	messages     map[string]*message  // keyed by message body
	held         map[node.ID][]*entry // each program's unsettled deliveries, oldest first
	abandoned    map[node.ID]*entry   // oldest delivery that each program held when a connection closed
	syncsUnclear map[node.ID]bool     // the program's syncs cannot be attributed to specific deliveries
	crashes      map[node.ID]int
	crashNoted   map[node.ID]bool // the program's next crash is already in the journal, as a crash point

	brokerCrashedAt time.Duration // time at which all of the broker's servers last crashed together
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

// connection tracks a TCP connection between a program and the broker. Each direction is a stream
// of numbered segments, which may be lost or retransmitted.
type connection struct {
	program node.ID
	broker  node.ID
	decoder mqstory.Decoder
	closed  bool // the program has closed its end

	// Traffic from the program to the broker.
	sent     uint64   // number of segments sent
	partSent []byte   // buffered bytes of an incomplete frame
	inFlight []*entry // steps that are considered lost until they are acknowledged

	// Traffic from the broker to the program.
	responses    [][]byte // segments sent by the broker
	received     uint64   // number of segments that have reached the program
	partReceived []byte   // buffered bytes of an incomplete frame
}

// decoders maps each broker port to the constructor of its protocol decoder.
var decoders = map[uint16]func() mqstory.Decoder{
	uint16(server.AMQP.Port):  mqstory.AMQP,
	uint16(server.MQTT.Port):  mqstory.MQTT,
	uint16(server.Kafka.Port): mqstory.Kafka,
}

// isClient reports whether id is the client machine, which calls System.Request.
func (w *wire) isClient(id node.ID) bool { return int(id) > len(w.hosts) }

// hostName returns a machine's name as it appears in reports.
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

// otherEnd returns the ID of the opposite endpoint of a connection. In package programs, the two
// IDs differ only in the lowest bit.
func otherEnd(end uint64) uint64 { return end ^ 1 }

// connectionOf returns the connection and direction of a TCP segment addressed to the given
// endpoint. The connection is nil if it is not one of the tracked connections between a program and
// the broker.
func (w *wire) connectionOf(to uint64) (c *connection, toBroker bool) {
	if c := w.byEnd[to]; c != nil {
		return c, false
	}
	return w.byEnd[otherEnd(to)], true
}

// observeSegment handles a segment when a machine sends it. Only an Ack proves that a segment has
// arrived, because a machine may receive the segment while its program is down.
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
		return // ignore a retransmission
	}
	c := &connection{program: from, broker: to, decoder: newDecoder()}
	w.connections = append(w.connections, c)
	w.byEnd[programsEnd] = c
}

// observeData handles the next data segment of a stream. It ignores retransmissions.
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

// receiveResponses decodes the broker's segments whose sequence numbers are below end.
func (w *wire) receiveResponses(c *connection, end uint64) {
	const toBroker = false
	end = min(end, uint64(len(c.responses)))
	for c.received < end {
		c.partReceived = append(c.partReceived, c.responses[c.received]...)
		c.partReceived = w.decodeFrames(c, toBroker, c.partReceived)
		c.received++
	}
}

// decodeFrames decodes all complete protocol frames in data, records the events that they
// represent, such as publishes and acknowledgements, and returns the remaining bytes.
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
				e.Lost = false // closing a channel abandons its deliveries even if the frame is lost
			case toBroker:
				e.Lost = true // assume that the step is lost until its segment is acknowledged
				e.segment = c.sent - 1
				c.inFlight = append(c.inFlight, e)
			default:
				e.Lost = c.closed
			}
			w.addStep(e)
		}
	}
}

// markArrived records that the broker has received the program's segments with sequence numbers
// below end.
func (w *wire) markArrived(c *connection, end uint64) {
	for len(c.inFlight) > 0 && c.inFlight[0].segment < end {
		e := c.inFlight[0]
		c.inFlight = c.inFlight[1:]
		e.Lost = false
		w.onOutcome(e)
	}
}

// markLost records that the frames that a program has in flight on a connection will never reach
// the broker.
func (w *wire) markLost(c *connection) {
	for _, e := range c.inFlight {
		w.onOutcome(e)
	}
	c.inFlight = nil
}

// closeConnection records that the program's end of a connection has closed. Responses that the
// program has not yet received are marked as lost.
func (w *wire) closeConnection(c *connection) {
	if c.closed {
		return
	}
	c.closed = true
	abandoned := c.decoder.End()
	if len(abandoned) > 0 && len(w.held[c.program]) > 0 {
		w.abandoned[c.program] = w.held[c.program][0] // the program may still be processing this delivery
	}
	w.receiveResponses(c, uint64(len(c.responses)))
	for _, event := range abandoned {
		w.addStep(&entry{Event: event, machine: c.program})
	}
}

// endConnectionsOf ends all connections of a machine that has crashed.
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

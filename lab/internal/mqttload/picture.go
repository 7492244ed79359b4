package mqttload

import (
	"fmt"
	"slices"

	"quorumlab/internal/queue/mqtt"
	"quorumlab/internal/simulation/picture"
	"quorumlab/lab/workload"
	"quorumlab/node"
	"quorumlab/sim"
)

// narrator adds a step to the diagram for each packet. It infers the session state on each side
// from the packets (MQTT 5.0 §4.3).
type narrator struct {
	*driver
	board      *picture.Board
	playground *playground // nil outside the playground
	payloads   map[flow]string
	stored     map[node.ID]map[flow]bool
	shown      map[string]int // number of processed messages already shown for each subscriber
	// expired reports whether the current handler call was triggered by a timer, and reconnected
	// lists the clients for which the diagram has shown a new connection during that call.
	expired     bool
	reconnected []node.ID
}

// topic is the name shown in the diagram for the broker's only topic.
const topic = "door"

// flow identifies a handshake by its client and packet identifier.
type flow struct {
	client node.ID
	packet uint16
}

// Narrate implements picture.Narrated.
func (d *driver) Narrate(b *picture.Board) picture.Narrator {
	n := newNarrator(d, b, nil)
	b.Say(picture.Step{Text: "The clients are connected, and nothing is stored yet."})
	return n
}

func newNarrator(d *driver, b *picture.Board, p *playground) *narrator {
	n := &narrator{driver: d, board: b, playground: p, payloads: make(map[flow]string), stored: make(map[node.ID]map[flow]bool), shown: make(map[string]int)}
	b.Ladder = true
	b.Machine(workload.ClientID(1), picture.Box{Title: "Publisher C1", Shape: picture.Process, Empty: "nothing stored"})
	b.Machine(d.Servers[0], picture.Box{Title: "Broker S1", Note: "topic “" + topic + "”", Shape: picture.Process, Column: 1, Empty: "nothing stored"})
	n.showClients()
	return n
}

func (n *narrator) showClients() {
	parts := []picture.Part{picture.Link{From: "C1", To: "S1"}}
	for number := 2; number <= len(n.Loads); number++ {
		if s, subscribed := n.subscriptions[number]; subscribed {
			id := workload.ClientID(number)
			n.board.Machine(id, picture.Box{Title: "Subscriber " + sim.Name(id), Note: fmt.Sprint("QoS ", s.level), Shape: picture.Process, Column: 2, Empty: "nothing stored"})
			parts = append(parts, picture.Link{From: "S1", To: sim.Name(id)})
		}
	}
	if n.playground != nil {
		parts = append(parts, n.playground.offers()...)
	}
	n.board.Show("clients", parts...)
}

func packetName(m node.Message) string {
	name, _ := packetOf(m)
	return name
}

// packetOf returns a packet's type name and packet identifier, or zero values if m is not an MQTT
// packet.
func packetOf(m node.Message) (string, uint16) {
	switch m := m.(type) {
	case mqtt.Publish:
		return "PUBLISH", m.Packet
	case mqtt.Puback:
		return "PUBACK", m.Packet
	case mqtt.Pubrec:
		return "PUBREC", m.Packet
	case mqtt.Pubrel:
		return "PUBREL", m.Packet
	case mqtt.Pubcomp:
		return "PUBCOMP", m.Packet
	}
	return "", 0
}

// store updates the diagram to show that a machine keeps a message or packet ID, described by what,
// until the MQTT packet named by until arrives. If what is empty, it removes the item instead. It
// reports whether the machine already had state for this handshake.
func (n *narrator) store(id node.ID, f flow, what, until string) (before bool) {
	if n.stored[id] == nil {
		n.stored[id] = make(map[flow]bool)
	}
	before = n.stored[id][f]
	group := fmt.Sprint("stored ", id, f)
	if what == "" {
		delete(n.stored[id], f)
		n.board.Show(group)
		return before
	}
	n.stored[id][f] = true
	if id != f.client {
		until = sim.Name(f.client) + "'s " + until
	}
	n.board.Show(group, picture.Item{Box: sim.Name(id), Message: n.payloads[f], Place: int64(f.packet), Note: what + " until " + until})
	return before
}

// Observe implements picture.Narrator.
func (n *narrator) Observe(e *sim.Event) {
	if e.Kind == sim.Crashed && n.playground == nil {
		for f := range n.stored[e.Machine] {
			n.store(e.Machine, f, "", "")
		}
	}
	if e.Kind == sim.Expired || e.Kind == sim.Delivered {
		n.expired = e.Kind == sim.Expired
		n.reconnected = nil
	}
	name, packet := packetOf(e.Message)
	if name == "" {
		return
	}
	f := flow{max(e.Machine, e.Peer), packet}
	p, publishes := e.Message.(mqtt.Publish)
	step := picture.Via("", n.payloads[f], sim.Name(e.Machine), sim.Name(e.Peer)).As(name)
	if publishes {
		step.Message = p.Payload
	}
	if p.Dup {
		step.Label += " (DUP)"
	}
	if e.Kind == sim.Delivered {
		step.Route[0], step.Route[1] = step.Route[1], step.Route[0]
	}
	lost := e.Kind == sim.Dropped || e.Kind == sim.Delivered && n.playground != nil && n.playground.losing[loss{f.client, name}]
	switch {
	case lost && publishes && p.QoS == 0:
		step.Kind = picture.Lost
		n.board.Say(step.Says("The connection drops before the PUBLISH reaches %s. With QoS 0, there is no copy of %s to resend.", step.To(), p.Payload))
	case lost:
		step.Kind = picture.Dropped
		n.board.Say(step.Says("The connection drops before the %s for %s reaches %s.", name, step.Message, step.To()))
	case e.Kind == sim.Delivered:
		n.board.Say(n.arrived(e.Machine, f, e.Message, step))
	case publishes && !p.Dup:
		n.sent(e.Machine, f, p)
	case publishes || name == "PUBREL" && n.expired:
		n.reconnect(f.client, step, name)
	}
}

// reconnect narrates a new connection before a retransmission. MQTT 5.0 §4.4 allows retransmission
// only after reconnecting, so the sender's retry timer represents a reconnection.
func (n *narrator) reconnect(client node.ID, repeated picture.Step, packet string) {
	if slices.Contains(n.reconnected, client) {
		return
	}
	n.reconnected = append(n.reconnected, client)
	step := picture.Via("", repeated.Message, sim.Name(client), sim.Name(n.Servers[0])).As("new connection")
	n.board.Say(step.Says("%s reconnects and resumes its session. Only now may %s resend the %s.", sim.Name(client), repeated.From(), packet))
}

// sent narrates the first transmission of a PUBLISH, by either the publisher or the broker.
func (n *narrator) sent(id node.ID, f flow, p mqtt.Publish) {
	copied := "keeps no copy"
	if p.QoS > 0 {
		copied, n.payloads[f] = fmt.Sprint("keeps a copy with packet ID ", p.Packet), p.Payload
		n.store(id, f, "copy", map[mqtt.QoS]string{1: "PUBACK", 2: "PUBREC"}[p.QoS])
	}
	if name := sim.Name(id); id == f.client {
		n.board.Say(picture.Via(picture.Published, p.Payload, name).Says("%s publishes %s to topic “%s” with QoS %d, and %s.", name, p.Payload, topic, p.QoS, copied))
	} else {
		n.board.Say(picture.Via(picture.Stored, p.Payload, name).Says("%s forwards %s to %s with QoS %d, and %s.", name, p.Payload, sim.Name(f.client), p.QoS, copied))
	}
}

// arrived updates the diagram when a machine receives a packet, and returns the step that narrates
// it.
func (n *narrator) arrived(id node.ID, f flow, m node.Message, step picture.Step) picture.Step {
	name := sim.Name(id)
	switch m := m.(type) {
	case mqtt.Publish:
		if m.QoS == 2 && n.store(id, f, "ID", "PUBREL") {
			return step.Says("%s recognises the packet ID of %s as a duplicate, so it only resends PUBREC.", name, m.Payload)
		}
		if id == f.client {
			step.Kind = picture.Delivered
		}
		switch {
		case m.QoS == 0:
			return step.Says("%s receives %s and sends no acknowledgement.", name, m.Payload)
		case m.QoS == 1 && m.Dup:
			return step.Says("%s receives %s in a retransmitted PUBLISH, and cannot tell whether it is a duplicate.", name, m.Payload)
		case m.QoS == 1:
			return step.Says("%s receives %s and responds with PUBACK.", name, m.Payload)
		}
		return step.Says("%s receives %s, stores its packet ID, and responds with PUBREC.", name, m.Payload)
	case mqtt.Pubrec:
		if n.stored[id][f] {
			n.store(id, f, "ID", "PUBCOMP")
			return step.Says("%s receives PUBREC, so it keeps only the packet ID of %s and responds with PUBREL.", name, step.Message)
		}
	case mqtt.Pubrel:
		n.store(id, f, "", "")
		return step.Says("PUBREL confirms that %s will not be resent, so %s releases the packet ID and responds with PUBCOMP.", step.Message, name)
	default:
		if n.store(id, f, "", "") {
			step.Kind = picture.Acknowledged
			return step.Says("%s receives %s and discards its state for %s, which completes the handshake.", name, step.Label, step.Message)
		}
	}
	return step.Says("%s receives another %s for %s, whose handshake is already complete.", name, step.Label, step.Message)
}

// Look implements picture.Narrator.
func (n *narrator) Look(id node.ID, _ node.Handler) {
	if n.playground != nil {
		n.showClients()
	}
	for name := sim.Name(id); n.shown[name] < len(n.got[name]); n.shown[name]++ {
		n.board.Process(name, name, n.got[name][n.shown[name]])
	}
}

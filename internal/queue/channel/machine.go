package channel

import (
	"cmp"
	"slices"
	"time"

	"quorumlab/mq"
	"quorumlab/node"
	"quorumlab/rsm"
)

// Queue is what a [Machine] reads of an mq.Machine.
type Queue interface {
	rsm.Stamper
	Read(command []byte) []byte
	Now() time.Duration
	Due() (at time.Duration, ok bool)
}

// Replica is the server that a [Machine] belongs to.
type Replica struct {
	// Leads reports whether this server sends the pushes. It does no harm if several do.
	Leads func() bool
	Send  func(to node.ID, m node.Message)
	// Leased and Blocked report the moments that no client may see, in the time of the queue. Only the
	// leader calls them.
	Leased  func(queue string, r mq.Received)
	Blocked func(c mq.Command, waited time.Duration)
}

// Machine is a state machine that adds channels to a message queue. Commands other than frames pass through.
type Machine struct {
	rsm.StateMachine       // gets all commands; it may check them on their way to the queue
	queue            Queue // the same machine, without those checks
	heartbeat        time.Duration
	replica          Replica

	endpoints []*endpoint // sorted by client
	turns     uint64      // the number of deliveries so far

	// Not part of the state:
	stamp        []byte            // of the current command
	announced    time.Duration     // the last expiry for which a consumer was woken
	statsQueries map[string][]byte // the encoded mq.Statistics of each queue, which every command needs
}

// endpoint is the service's end of a channel.
type endpoint struct {
	client, channel uint64
	lastHeard       time.Duration

	applied  uint64    // the number of commands that are answered
	accepted uint64    // the number of commands that have arrived, without gaps
	waiting  []arrival // the commands after those that are answered
	blocked  uint64    // the commands up to this number have waited for room in a queue
	acked    uint64    // the number of events that the client has
	events   []event   // the later ones

	consumer mq.Receive // whose Max is the credit
	turn     uint64     // of its last delivery
	cursors  cursors

	fresh int // how many of the events the current command has added; not part of the state
}

// arrival is a command that waits for its turn.
type arrival struct {
	command
	at time.Duration
}

// missedHeartbeats is the number after which a consumer gets no more messages, until it is heard again.
const missedHeartbeats = 3

// NewMachine wraps a state machine. All replicas and clients need the same time between heartbeats.
func NewMachine(inner rsm.StateMachine, queue Queue, heartbeat time.Duration, replica Replica) rsm.StateMachine {
	m := &Machine{StateMachine: inner, queue: queue, heartbeat: heartbeat, replica: replica, statsQueries: make(map[string][]byte)}
	if stored, ok := inner.(storable); ok {
		return storedMachine{m, stored}
	}
	return m
}

// Stamp implements rsm.Stamper.
func (m *Machine) Stamp(command []byte, term uint64, now time.Duration) []byte {
	return m.queue.Stamp(command, term, now)
}

var malformed = []byte{byte(mq.ErrMalformed)}

// Apply implements rsm.StateMachine.
func (m *Machine) Apply(command []byte) (response []byte) {
	if len(command) < stampBytes {
		return m.StateMachine.Apply(command)
	}
	m.stamp = append(m.stamp[:0], command[:stampBytes]...)
	if isFrame(command) {
		response = m.applyFrame(slices.Clone(command))
	} else {
		response = m.StateMachine.Apply(command)
		m.drain()
	}
	m.push()
	return response
}

// applyFrame returns the update for the client that has sent a frame.
func (m *Machine) applyFrame(encoded []byte) []byte {
	f, ok := decodeFrame(encoded)
	if !ok {
		return malformed
	}
	e := m.endpointFor(f)
	if e.channel != f.channel || f.accepted > e.accepted || f.received > e.acked+uint64(len(e.events)) {
		return update{channel: f.channel, broken: true}.encode()
	}
	if f.received > e.acked {
		e.events = slices.Delete(e.events, 0, int(f.received-e.acked))
		e.acked = f.received
	}
	m.accept(e, f)
	m.drain()
	if f.repeat {
		e.fresh = len(e.events)
	}
	return e.takeUpdate().encode()
}

// tick only lets time pass.
var tick = encode(mq.Batch{})

func encode(c mq.Command) []byte { return mq.Encode(c)[stampBytes:] }

func decode(encoded []byte) mq.Command {
	c, _ := mq.Decode(append(make([]byte, stampBytes, stampBytes+len(encoded)), encoded...))
	return c
}

// applyInner gives the queue a command with the timestamp of the current one.
func (m *Machine) applyInner(encoded []byte) []byte {
	return m.StateMachine.Apply(slices.Concat(m.stamp, encoded)) // the reference keeps its commands
}

// endpointFor returns the end of the newest channel of a frame's client.
func (m *Machine) endpointFor(f frame) *endpoint {
	i, found := slices.BinarySearchFunc(m.endpoints, f.client, func(e *endpoint, client uint64) int { return cmp.Compare(e.client, client) })
	if !found {
		m.endpoints = slices.Insert(m.endpoints, i, nil)
	}
	if !found || m.endpoints[i].channel < f.channel {
		m.endpoints[i] = &endpoint{client: f.client, channel: f.channel}
	}
	return m.endpoints[i]
}

func (e *endpoint) emit(command uint64, response []byte) {
	e.events = append(e.events, event{command, response})
	e.fresh++
}

// takeUpdate returns the events that the current command has added.
func (e *endpoint) takeUpdate() update {
	old := len(e.events) - e.fresh
	e.fresh = 0
	return update{channel: e.channel, accepted: e.accepted, first: e.acked + uint64(old), events: e.events[old:]}
}

// push sends the new events of the clients that get no reply.
func (m *Machine) push() {
	leads := m.replica.Leads()
	for _, e := range m.endpoints {
		if e.fresh > 0 && leads {
			m.replica.Send(node.ID(e.client), Push{e.takeUpdate().encode()})
		}
		e.fresh = 0
	}
	if leads {
		m.announceExpiry()
	}
}

// announceExpiry asks a waiting consumer for a heartbeat at the moment when a lease ends. The queue's time
// advances only with commands, so the message would otherwise wait for the next regular heartbeat.
func (m *Machine) announceExpiry() {
	due, ok := m.queue.Due()
	wake := due - m.queue.Now()
	if !ok || due == m.announced || wake <= 0 || wake > 2*m.heartbeat {
		return
	}
	var latest *endpoint
	for _, e := range m.endpoints {
		if m.canReceive(e) && (latest == nil || e.lastHeard > latest.lastHeard) {
			latest = e
		}
	}
	if latest != nil {
		m.announced = due
		u := latest.takeUpdate()
		u.wake = wake
		m.replica.Send(node.ID(latest.client), Push{u.encode()})
	}
}

// String summarises the queues, for observers.
func (m *Machine) String() string {
	if s, ok := m.StateMachine.(interface{ String() string }); ok {
		return s.String()
	}
	return ""
}

// DescribeCommand implements rsm.CommandDescriber.
func (m *Machine) DescribeCommand(command []byte) string {
	return Describer{m.queue}.DescribeCommand(command)
}

// Describer describes the commands in the log of a queue. The queue itself doesn't know the frames among them.
type Describer struct{ Queue Queue }

// DescribeCommand implements rsm.CommandDescriber. It names the first command of a frame.
func (d Describer) DescribeCommand(command []byte) string {
	if isFrame(command) {
		f, _ := decodeFrame(command)
		switch {
		case len(f.commands) == 0 || f.commands[0].action == heartbeat:
			return "Heartbeat"
		case f.commands[0].action == grant || f.commands[0].action == follow:
			return "Credit"
		case f.commands[0].action == unfollow:
			return "Join"
		}
		command = append(make([]byte, stampBytes), f.commands[0].encoded...)
	}
	if queue, ok := d.Queue.(rsm.CommandDescriber); ok {
		return queue.DescribeCommand(command)
	}
	return ""
}

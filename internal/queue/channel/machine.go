package channel

import (
	"cmp"
	"slices"
	"time"

	"quorumlab/mq"
	"quorumlab/node"
	"quorumlab/rsm"
)

// Queue is the subset of mq.Machine's methods that a [Machine] calls directly.
type Queue interface {
	rsm.Stamper
	Read(command []byte) []byte
	Now() time.Duration
	Due() (at time.Duration, ok bool)
}

// Replica connects a [Machine] to the server that runs it.
type Replica struct {
	// Leads reports whether this server is the leader and should send pushes. It is harmless if
	// multiple servers do so.
	Leads func() bool
	Send  func(to node.ID, m node.Message)
	// Leased and Blocked report events that clients may not be able to observe: messages being
	// leased, and a command having waited for queue space. Times are on the state machine's clock.
	// Only the leader calls these functions.
	Leased  func(queue string, r mq.Received)
	Blocked func(c mq.Command, waited time.Duration)
}

// Machine is a state machine that adds channels to a message queue. Commands other than frames are
// passed through unchanged.
type Machine struct {
	rsm.StateMachine       // receives all commands, and may check them before they reach the queue
	queue            Queue // the underlying queue, without those checks
	heartbeat        time.Duration
	replica          Replica

	endpoints []*endpoint // sorted by client ID
	turns     uint64      // number of deliveries so far

	// The remaining fields are not part of the replicated state.
	stamp        []byte            // timestamp of the current command
	announced    time.Duration     // last expiry time for which a heartbeat was requested
	statsQueries map[string][]byte // cached encoding of each queue's mq.Statistics query, which runs for every command
}

// endpoint is the service's side of a channel.
type endpoint struct {
	client, channel uint64
	lastHeard       time.Duration

	applied  uint64    // number of commands that have been applied
	accepted uint64    // number of commands received without gaps
	waiting  []arrival // commands that have not been applied yet
	blocked  uint64    // commands up to this number have been delayed by a full queue
	acked    uint64    // number of events that the client has acknowledged
	events   []event   // unacknowledged events

	consumer mq.Receive // Max is the consumer's remaining credit
	turn     uint64     // value of Machine.turns at this consumer's last delivery, used for round-robin order
	cursors  cursors

	fresh int // number of events added by the current command; not replicated
}

// arrival is a command that is waiting to be applied, and the time at which it arrived.
type arrival struct {
	command
	at time.Duration
}

// missedHeartbeats is the number of heartbeat intervals of silence after which we stop delivering
// to a consumer, until we hear from it again.
const missedHeartbeats = 3

// NewMachine wraps a state machine to add channel support. All replicas and clients must use the
// same heartbeat interval.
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

// applyFrame applies a client's frame and returns the encoded update to send in reply.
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

// tick is an empty command that only advances the queue's clock.
var tick = encode(mq.Batch{})

func encode(c mq.Command) []byte { return mq.Encode(c)[stampBytes:] }

func decode(encoded []byte) mq.Command {
	c, _ := mq.Decode(append(make([]byte, stampBytes, stampBytes+len(encoded)), encoded...))
	return c
}

// applyInner applies a command to the wrapped machine, using the current command's timestamp.
func (m *Machine) applyInner(encoded []byte) []byte {
	// Concat makes a copy, which is needed because the checker's reference model retains commands
	return m.StateMachine.Apply(slices.Concat(m.stamp, encoded))
}

// endpointFor returns the service's state for the newest channel of the client that sent f. If f
// opens a newer channel, a fresh endpoint replaces the old one.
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

// takeUpdate returns an update for the client that contains the responses and deliveries produced
// by the current command, and marks them as sent.
func (e *endpoint) takeUpdate() update {
	old := len(e.events) - e.fresh
	e.fresh = 0
	return update{channel: e.channel, accepted: e.accepted, first: e.acked + uint64(old), events: e.events[old:]}
}

// push sends new events to the clients that will not receive them in the reply to the current
// command.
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

// announceExpiry asks a waiting consumer to send a heartbeat when the next lease expires. The
// queue's clock advances only when a command is applied, so redelivery would otherwise have to wait
// for the next regular heartbeat.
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

// String returns the wrapped machine's summary of its queues.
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

// Describer describes the commands in a queue's replicated log, including frames, which the queue
// itself does not recognise.
type Describer struct{ Queue Queue }

// DescribeCommand implements rsm.CommandDescriber. A frame is described by its first command.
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

package mq

import (
	"encoding/binary"
	"math"
	"slices"
	"time"
	"unicode/utf8"

	"quorumlab/internal/queue/topics"
)

// Machine is the state machine of the message queue. It implements rsm.StateMachine and
// rsm.Stamper.
//
// The first byte of an answer is zero if the command was applied, and otherwise the
// code of the refusal. A refused command has no effect, except that time advances as
// with every valid command.
type Machine struct {
	clock     clock
	queues    named[*queue]
	logs      named[*log]
	exchanges named[*exchange]
	values    named[*storedValue]
	producers producers
	topics    topics.Machine

	gateways    []gateway // sorted by ID
	lastGateway GatewayID // the highest ID that was ever in use

	generation uint64 // the highest of any group
	// nextPos is the lowest place of messages in future queues. It ensures that a
	// lease from a deleted queue is never valid in a new queue with the same name.
	nextPos uint64

	// Not part of the state:
	due     time.Duration // nothing expires before this time
	agenda  agenda
	onReady func(queue string) // see Notify; nil if unused
	unsaved int                // see Unsaved
	// observe is the function of Follow, or nil.
	observe func(Movement)
	// The bindings to each target, and the number of all bindings.
	sources  map[target]*ordered[source]
	bindings int
	// The contents that PublishValue has made since the last snapshot, by the name of the value.
	valueContents map[string]valueContents
	// Memory for Apply, reused for the next command.
	command   []byte // without the timestamp
	reader    reader
	targets   []target
	scratch   []byte
	writer    pieceWriter
	responses []byte   // of a Batch
	fenced    []byte   // the answers of a Fenced
	depth     int      // the number of commands that contain the current one
	keys      []string // of a Publish

	// The latest command of each frequent kind, see decodeOnce.
	publish     Publish
	receive     Receive
	acknowledge Acknowledge
	leased      []*message // of the latest command that ends or extends leases

	hashedHead []byte // a buffer, because the lab may call Hash after each command
}

// never is later than the end of time.
const never = time.Duration(math.MaxInt64)

// New returns a state machine without queues.
func New() *Machine {
	m := &Machine{nextPos: 1, due: never}
	m.topics.Env = (*topicsEnv)(m)
	return m
}

// Limits for commands.
const (
	MaxMessageBytes  = 16 << 20  // of a message's body, and of a record's key and body together
	MaxPropertyBytes = 256 << 10 // of a message's properties
	MaxBatch         = 1000      // messages in one publish, deliveries in one receive, leases in one settlement
	MaxNameBytes     = 255       // of a name or a key
)

// doneResponse is the answer to a command without a result.
var doneResponse = []byte{0}

// Apply implements rsm.StateMachine.
func (m *Machine) Apply(command []byte) []byte {
	s, rest, ok := cutStamp(command)
	c := m.decodeOnce(rest)
	if !ok || c == nil {
		return errorResponse(&Error{Code: ErrMalformed})
	}
	if outage := m.clock.advance(s); outage > 0 {
		m.discountOutage(outage)
	}
	if m.clock.now >= m.due {
		m.expire()
	}
	return m.execute(c)
}

// execute applies a command, or refuses it if it is nil because it was malformed.
func (m *Machine) execute(c Command) []byte {
	if c == nil {
		return errorResponse(&Error{Code: ErrMalformed})
	}
	response, err := m.apply(c)
	if err != nil {
		return errorResponse(err)
	}
	return response
}

// Read implements rsm.StateMachine. It doesn't advance time: a lease that has expired
// since the last command remains valid until the next one.
func (m *Machine) Read(command []byte) []byte {
	_, rest, ok := cutStamp(command)
	c := m.decode(rest)
	if !ok || c == nil || !c.ReadOnly() {
		return errorResponse(&Error{Code: ErrMalformed})
	}
	return m.execute(c)
}

// decodeOnce is decode for a command that is forgotten when it has been applied. The frequent
// ones reuse the memory of earlier ones.
func (m *Machine) decodeOnce(rest []byte) Command {
	if len(rest) == 0 {
		return nil
	}
	var c Command
	m.reader.begin(rest[1:])
	switch kind(rest[0]) {
	case kindPublish:
		m.publish, c = Publish{}, &m.publish
		m.publish.decode(&m.reader)
	case kindPublishMore:
		m.publish, c = decodePublishMore(&m.reader), &m.publish
	case kindReceive:
		m.receive, c = decodeReceive(&m.reader), &m.receive
	case kindAcknowledge:
		m.acknowledge, c = Acknowledge(decodeSettle(&m.reader)), &m.acknowledge
	default:
		return m.decode(rest)
	}
	if !m.reader.done() {
		return nil
	}
	m.command = rest
	return c
}

func (m *Machine) decode(rest []byte) Command {
	if len(rest) == 0 {
		return nil
	}
	m.command = rest
	m.reader.begin(rest[1:])
	c := decodeKind(kind(rest[0]), &m.reader)
	if !m.reader.done() {
		return nil
	}
	return c
}

// Stamp implements rsm.Stamper.
func (m *Machine) Stamp(command []byte, term uint64, now time.Duration) []byte {
	if len(command) < stampBytes {
		return command // malformed
	}
	stamped := slices.Clone(command)
	stamp{term: term, now: now}.put(stamped)
	return stamped
}

// Now returns the time of the state machine.
func (m *Machine) Now() time.Duration { return m.clock.now }

// expire ends everything that is due: first gateways, then in the queues, sorted by name,
// then unused queues, then in the logs and the topics.
func (m *Machine) expire() {
	m.expireGateways()
	m.expireQueues()
	for _, l := range m.logs.sorted {
		l.expire(m)
	}
	m.producers.expire(m.clock.now)
	m.topics.Expire()
	m.due = min(m.producers.due(), m.topics.Due())
	for _, g := range m.gateways {
		m.dueAt(g.deadline)
	}
	m.dueAt(m.agenda.due())
	for _, l := range m.logs.sorted {
		m.dueAt(l.due())
	}
}

// dueAt schedules a call of expire.
func (m *Machine) dueAt(t time.Duration) { m.due = min(m.due, t) }

// executeNested is answer for a command within another one. The result is valid until the next command.
func (m *Machine) executeNested(c Command) []byte {
	m.depth++
	response := m.execute(c)
	m.depth--
	return response
}

// maxReusedBytes is the length above which an answer has memory of its own.
const maxReusedBytes = 2 * MaxBatchAnswer

// appendResponse is appendBytes for a result of executeNested. It builds the whole in the memory of a long part,
// or each replica would need three copies of a long message to deliver it.
func appendResponse(whole, part []byte) []byte {
	if len(part) <= maxReusedBytes {
		return appendBytes(whole, part)
	}
	return slices.Insert(part, 0, binary.AppendUvarint(whole, uint64(len(part)))...)
}

// finishResponse returns an answer that was built in reused memory. A rare long one keeps that memory.
// A part of another answer needs no copy, because that takes it before the next command.
func (m *Machine) finishResponse(response []byte, reused *[]byte) []byte {
	if cap(response) > maxReusedBytes {
		*reused = nil
		return response
	}
	*reused = response
	if m.depth > 0 {
		return response
	}
	return slices.Clone(response)
}

// keptBufferBytes is how much of the reused memory for answers outlasts a snapshot.
const keptBufferBytes = 512 << 10

// freeBuffers drops the reused memory that long answers have left. A server takes snapshots when it
// is low on memory, and this memory could otherwise keep its publishers blocked for ever.
func (m *Machine) freeBuffers() {
	for _, reused := range []*[]byte{&m.responses, &m.fenced, &m.scratch} {
		if cap(*reused) > keptBufferBytes {
			*reused = nil
		}
	}
}

func errorResponse(err *Error) []byte { return append([]byte{byte(err.Code)}, err.Detail...) }

// readResponse returns a reader for the result of a command that was applied. If the
// command was refused, the error is an *Error.
func readResponse(response []byte) (reader, error) {
	switch {
	case len(response) == 0:
		return reader{}, errorf(ErrMalformed, "empty answer")
	case response[0] == 0:
		return reader{rest: response[1:]}, nil
	case Code(response[0]) > lastCode:
		return reader{}, errorf(ErrMalformed, "answer of unknown code %d", response[0])
	}
	return reader{}, &Error{Code: Code(response[0]), Detail: string(response[1:])}
}

// readDone decodes the answer to a command without a result.
func readDone(response []byte) error {
	r, err := readResponse(response)
	if err != nil {
		return err
	}
	return r.finish()
}

// finish returns an error if the answer is too long or too short.
func (r *reader) finish() error {
	if !r.done() {
		return errorf(ErrMalformed, "answer of wrong length")
	}
	return nil
}

// checkName returns an error if a name is invalid.
func checkName(field, name string) *Error {
	if name == "" || len(name) > MaxNameBytes || !utf8.ValidString(name) {
		return errorf(ErrBadName, "%s %q: must be UTF-8 of 1 to %d bytes", field, name, MaxNameBytes)
	}
	return nil
}

// checkDuration returns an error if an option is out of range.
func checkDuration(field string, d, limit time.Duration) *Error {
	if d < 0 || d > limit {
		return errorf(ErrBadOption, "%s %v: must be 0 to %v", field, d, limit)
	}
	return nil
}

package channel

import (
	"errors"
	"slices"
	"time"

	"quorumlab/internal/consensus/blob"
	"quorumlab/mq"
	"quorumlab/rsm"
)

// A snapshot consists of the length-prefixed channel state, followed by the wrapped machine's
// snapshot.

// Snapshot implements rsm.StateMachine.
func (m *Machine) Snapshot() []byte { return rsm.Pieces(m.SnapshotPieces()).Whole() }

// SnapshotPieces implements rsm.Piecewise.
func (m *Machine) SnapshotPieces() [][]byte {
	if p, ok := m.StateMachine.(rsm.Piecewise); ok {
		return append([][]byte{m.encodeChannels()}, p.SnapshotPieces()...)
	}
	return [][]byte{m.encodeChannels(), m.StateMachine.Snapshot()}
}

// Restore implements rsm.StateMachine.
func (m *Machine) Restore(snapshot []byte) error {
	return m.restore(blob.Of(snapshot), func(rest blob.List) error { return m.StateMachine.Restore(rest.Whole()) })
}

var errSnapshot = errors.New("snapshot: malformed channel state")

// restore decodes the channel state and passes the rest of the snapshot to inner.
func (m *Machine) restore(snapshot blob.List, inner func(blob.List) error) error {
	var encoded []byte
	rest, ok := snapshot.Cut(func(prefix []byte) (int, bool) {
		d := rsm.NewDecoder(prefix)
		encoded = slices.Clone(d.Bytes())
		return len(d.Rest()), !d.Failed()
	})
	if !ok {
		return errSnapshot
	}
	d := rsm.NewDecoder(encoded)
	turns := d.Number()
	var endpoints []*endpoint
	for d.More() {
		endpoints = append(endpoints, decodeEnd(d))
	}
	if !d.Done() {
		return errSnapshot
	}
	if err := inner(rest); err != nil {
		return err
	}
	m.turns = turns
	m.endpoints = endpoints
	return nil
}

func (m *Machine) encodeChannels() []byte {
	b := appendNumbers(nil, m.turns)
	for _, e := range m.endpoints {
		b = e.appendTo(b)
	}
	return appendBytes(nil, b)
}

func (e *endpoint) appendTo(b []byte) []byte {
	b = appendNumbers(b, e.client, e.channel, uint64(e.lastHeard), e.applied, e.accepted, e.blocked, e.acked, e.turn)
	b = appendBytes(b, encode(e.consumer))
	b = appendNumbers(b, uint64(len(e.cursors)))
	for _, c := range e.cursors {
		b = appendBytes(b, encode(c))
	}
	b = appendNumbers(b, uint64(len(e.waiting)))
	for _, a := range e.waiting {
		b = appendNumbers(a.appendTo(b), uint64(a.at))
	}
	b = appendNumbers(b, uint64(len(e.events)))
	for _, one := range e.events {
		b = one.appendTo(b)
	}
	return b
}

func decodeEnd(d *rsm.Decoder) *endpoint {
	e := &endpoint{
		client: d.Number(), channel: d.Number(), lastHeard: time.Duration(d.Number()),
		applied: d.Number(), accepted: d.Number(), blocked: d.Number(), acked: d.Number(), turn: d.Number(),
	}
	e.consumer, _ = decode(d.Bytes()).(mq.Receive)
	for n := d.Number(); n > 0 && !d.Failed(); n-- {
		c, _ := decode(d.Bytes()).(mq.Fetch)
		e.cursors = append(e.cursors, c)
	}
	for n := d.Number(); n > 0 && !d.Failed(); n-- {
		e.waiting = append(e.waiting, arrival{decodeCommand(d), time.Duration(d.Number())})
	}
	for n := d.Number(); n > 0 && !d.Failed(); n-- {
		e.events = append(e.events, decodeEvent(d))
	}
	if e.accepted-e.applied > uint64(len(e.waiting)) {
		d.Fail()
	}
	return e
}

// storable is implemented by state machines that can keep their data in snapshot files instead of
// in memory.
type storable interface {
	SnapshotBlobs() blob.List
	RestoreBlobs(blob.List) error
}

// storedMachine is a Machine that implements storable by delegating to the wrapped machine.
type storedMachine struct {
	*Machine
	inner storable
}

func (m storedMachine) SnapshotBlobs() blob.List {
	return append(blob.List{blob.New(m.encodeChannels())}, m.inner.SnapshotBlobs()...)
}

func (m storedMachine) RestoreBlobs(snapshot blob.List) error {
	return m.restore(snapshot, m.inner.RestoreBlobs)
}

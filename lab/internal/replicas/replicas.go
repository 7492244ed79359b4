// Package replicas compares the state machines of a cluster with each other, and with a reference.
package replicas

import (
	"encoding/binary"
	"errors"
	"fmt"
	"time"

	"quorumlab/internal/blob"
	"quorumlab/lab/workload"
	"quorumlab/node"
	"quorumlab/rsm"
)

// Checker checks that all replicas apply the same commands with the same answers, and have the
// same state after each. It only looks at state machines, and knows nothing about the protocol.
type Checker struct {
	every     uint64 // number of commands between comparisons of whole states; zero means never
	reference workload.Reference
	after     []outcome // the outcome after 1, 2, 3, ... commands, as first seen
	violation *node.Violation
}

// New returns a checker that also compares whole states after every so many commands.
func New(reference workload.Reference, every uint64) *Checker {
	return &Checker{reference: reference, every: every}
}

// outcome has hashes of the last command, its answer, and everything so far.
type outcome struct{ last, result, all uint64 }

// StateEquality is the invariant that replicas have the same state after the same number of
// commands.
const StateEquality = "State Equality"

// RightAnswer is the invariant that commands get the right answers.
const RightAnswer = "Right Answer"

// Check implements lab.Invariants.
func (c *Checker) Check(node.ID, node.Handler) error { return c.CheckAll() }

// CheckAll implements lab.Invariants.
func (c *Checker) CheckAll() error {
	if c.violation != nil {
		return c.violation
	}
	return nil
}

// compare takes the outcome after a number of commands on one replica.
func (c *Checker) compare(commands uint64, o outcome, command []byte) {
	switch {
	case commands == uint64(len(c.after))+1:
		c.after = append(c.after, o)
	case commands > uint64(len(c.after)):
		c.violation = &node.Violation{Invariant: StateEquality, Detail: fmt.Sprintf("a replica has applied %d commands, and the others %d", commands, len(c.after))}
	case c.after[commands-1] != o && c.violation == nil:
		c.violation = &node.Violation{Invariant: StateEquality, Detail: fmt.Sprintf(
			"two replicas differ after %d commands: %s; here it is %s", commands, o.differsIn(c.after[commands-1]), c.reference.Describe(command))}
	}
}

// differsIn describes the first difference.
func (o outcome) differsIn(other outcome) string {
	switch {
	case o.last != other.last:
		return "the last command differs"
	case o.result != other.result:
		return "the last command got a different answer"
	}
	return "the last command and its answer are equal, but the states differ, or differed before"
}

// recordWrongResult records a wrong answer, if it is the first.
func (c *Checker) recordWrongResult(wrong error) {
	if wrong != nil && c.violation == nil {
		c.violation = &node.Violation{Invariant: RightAnswer, Detail: wrong.Error()}
	}
}

// Wrap wraps the state machine of a replica.
func (c *Checker) Wrap(inner rsm.StateMachine) rsm.StateMachine {
	m := &comparedMachine{StateMachine: inner, replicas: c}
	if s, ok := inner.(storable); ok {
		return storedMachine{stampedMachine{m, s}, s}
	}
	if s, ok := inner.(rsm.Stamper); ok {
		return stampedMachine{m, s}
	}
	return m
}

// comparedMachine reports every command to the checker. Its snapshots include the number of
// commands.
type comparedMachine struct {
	rsm.StateMachine
	replicas *Checker
	commands uint64
	hash     uint64 // of all commands and answers
}

// Unwrapped returns the machine without the comparison.
func (m *comparedMachine) Unwrapped() rsm.StateMachine { return m.StateMachine }

// stampedMachine is a comparedMachine that depends on time.
type stampedMachine struct {
	*comparedMachine
	rsm.Stamper
}

// Apply implements rsm.StateMachine.
func (m *comparedMachine) Apply(command []byte) []byte {
	result := m.StateMachine.Apply(command)
	m.commands++
	m.hash = rsm.HashBytes(rsm.HashBytes(m.hash, command), result)
	if h, ok := m.StateMachine.(interface{ Hash() uint64 }); ok && m.replicas.every > 0 && m.commands%m.replicas.every == 0 {
		m.hash = rsm.HashWord(m.hash, h.Hash())
	}
	// Hash may read the disk, and an error there ends the process. So the reference gets the command
	// only now, when the outcome is sure to be recorded. Otherwise it would get it from the next replica too.
	if m.commands == uint64(len(m.replicas.after))+1 {
		m.replicas.recordWrongResult(m.replicas.reference.Apply(command, result))
	}
	m.replicas.compare(m.commands, outcome{rsm.HashBytes(0, command), rsm.HashBytes(0, result), m.hash}, command)
	return result
}

// Read implements rsm.StateMachine. Only the answers of the most advanced replica are checked.
func (m *comparedMachine) Read(command []byte) []byte {
	result := m.StateMachine.Read(command)
	if m.commands == uint64(len(m.replicas.after)) {
		m.replicas.recordWrongResult(m.replicas.reference.Read(command, result))
	}
	return result
}

// comparedPrefix is the length of the counters before a snapshot.
const comparedPrefix = 16

func (m *comparedMachine) prefix() []byte {
	return binary.LittleEndian.AppendUint64(binary.LittleEndian.AppendUint64(nil, m.commands), m.hash)
}

// Snapshot implements rsm.StateMachine.
func (m *comparedMachine) Snapshot() []byte { return rsm.Pieces(m.SnapshotPieces()).Whole() }

// SnapshotPieces implements rsm.Piecewise.
func (m *comparedMachine) SnapshotPieces() [][]byte {
	prefix := m.prefix()
	if p, ok := m.StateMachine.(rsm.Piecewise); ok {
		return append([][]byte{prefix}, p.SnapshotPieces()...)
	}
	return [][]byte{prefix, m.StateMachine.Snapshot()}
}

// Restore implements rsm.StateMachine.
func (m *comparedMachine) Restore(snapshot []byte) error {
	return m.restore(blob.Of(snapshot), func(rest blob.List) error { return m.StateMachine.Restore(rest.Whole()) })
}

// restore reads the counters, and passes the rest of a snapshot to inner.
func (m *comparedMachine) restore(snapshot blob.List, inner func(blob.List) error) error {
	rest, ok := snapshot.Cut(func(b []byte) (int, bool) { return len(b) - comparedPrefix, len(b) >= comparedPrefix })
	if !ok {
		return errors.New("snapshot: ends in the middle")
	}
	if err := inner(rest); err != nil {
		return err
	}
	prefix := snapshot.Slice(0, comparedPrefix)
	m.commands, m.hash = binary.LittleEndian.Uint64(prefix), binary.LittleEndian.Uint64(prefix[8:])
	return nil
}

// storable is a state machine that can live in the files of its snapshot: the queue.
type storable interface {
	rsm.Stamper
	SnapshotBlobs() blob.List
	RestoreBlobs(blob.List) error
}

// storedMachine is a comparedMachine that is storable.
type storedMachine struct {
	stampedMachine
	inner storable
}

func (m storedMachine) SnapshotBlobs() blob.List {
	return append(blob.List{blob.New(m.prefix())}, m.inner.SnapshotBlobs()...)
}

func (m storedMachine) RestoreBlobs(snapshot blob.List) error {
	err := m.restore(snapshot, m.inner.RestoreBlobs)
	if err != nil && m.replicas.violation == nil { // the server would take it for damage, which others repair
		m.replicas.violation = &node.Violation{Invariant: StateEquality, Detail: "a replica can't restore a snapshot: " + err.Error()}
	}
	return err
}

// Stamp implements rsm.Stamper.
func (m stampedMachine) Stamp(command []byte, term uint64, now time.Duration) []byte {
	return m.Stamper.Stamp(command, term, now)
}

package lab

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"time"

	"quorumlab/lab/internal/builtin"
	"quorumlab/lab/workload"
	"quorumlab/linearizability"
	"quorumlab/rsm"
)

// Workload defines the operations that clients issue and how their history is checked. Its main
// fields are Name; Machine, which creates the replicated state machine; Model, the specification
// that the linearizability checker uses; and Client, which generates operations. See
// [workload.Workload] for the Driver, Drain, Promises, Reference and HashEvery fields.
type Workload = workload.Workload

// Operations generates a client's next operation. Its underlying type is func(r *rand.Rand, number
// int) Invocation.
type Operations = workload.Operations

// Invocation describes one client operation. Its Command and ReadOnly fields are sent to the
// service. The linearizability checker uses its Key and Input fields, and the response as decoded
// by its Output function. See [workload.Invocation].
type Invocation = workload.Invocation

// Load specifies how many operations a client machine issues, and when. Its fields are:
//
//	Sessions int            number of closed-loop sessions, which wait for each response
//	Think    time.Duration  mean delay between a response and the session's next request
//	Rate     float64        operations per second of an open-loop client, if Sessions is zero
//	Calls    []Call         operations at fixed times; overrides the other fields
type Load = workload.Load

// Call schedules an operation at a fixed time. Its At field is the virtual time, and its Number
// field selects the operation from the sequence that the client generates.
type Call = workload.Call

// Operation extends [linearizability.Operation] with virtual times (Made, Called and Ended), the
// client that issued it (Machine), and its position in that client's sequence (Number). See
// [workload.Operation].
type Operation = workload.Operation

// Invariants checks the internal state of a cluster's servers. Its methods are:
//
//	Check(id node.ID, server node.Handler) error  called after every call to a server's handler
//	CheckAll() error                              called at the end of a run
type Invariants = workload.Invariants

// historyTimeout limits the real time spent searching for a linearization. If it expires, the
// verdict is unknown. The built-in scenarios need far less time.
const historyTimeout = 60 * time.Second

// KeyValueWorkload returns a workload that reads and writes random keys in a store with the given
// number of keys. Half of the operations are reads. If compareAndSet is true, about a quarter of
// the writes are compare-and-set operations that expect the last value that the client saw.
// Histories without compare-and-set can be checked quickly, no matter how many outcomes are
// unknown.
func KeyValueWorkload(keys int, compareAndSet bool) Workload {
	return markedAs(builtin.KeyValue, Workload{
		Name:    "key-value store",
		Machine: func() rsm.StateMachine { return rsm.NewKeyValue() },
		Model:   linearizability.KeyValue(),
		Client:  func() Operations { return keyValueOperations(keys, compareAndSet) },
	})
}

func keyValueOperations(keys int, compareAndSet bool) Operations {
	used := make(map[int]*clientKey)
	return func(r *rand.Rand, number int) Invocation {
		i := r.IntN(keys)
		if used[i] == nil {
			used[i] = newClientKey("k" + strconv.Itoa(i))
		}
		key, choice := used[i], r.IntN(8)
		if choice < 4 {
			return key.read
		}
		value := "v" + strconv.Itoa(number)
		if choice < 7 || !key.known || !compareAndSet {
			return key.write(value)
		}
		return key.swap(value)
	}
}

// clientKey generates one client's operations on a single key.
type clientKey struct {
	name  string
	read  Invocation // cached, because all reads of the key are identical
	seen  string     // the last value that the client read or wrote
	known bool       // whether seen is valid
}

func newClientKey(name string) *clientKey {
	k := &clientKey{name: name}
	k.read = Invocation{Key: name, Input: linearizability.Read{}, Command: rsm.Get(name), ReadOnly: true, Output: k.decodeRead}
	return k
}

func (k *clientKey) see(value string) { k.seen, k.known = value, true }

func (k *clientKey) decodeRead(result []byte) (any, error) {
	answer, err := rsm.DecodeKeyValueResult(result)
	if err != nil || !answer.Found {
		return nil, err
	}
	k.see(answer.Value)
	return answer.Value, nil
}

func (k *clientKey) write(value string) Invocation {
	output := func(result []byte) (any, error) {
		_, err := rsm.DecodeKeyValueResult(result)
		k.see(value)
		return nil, err
	}
	return Invocation{Key: k.name, Input: linearizability.Write{Value: value}, Command: rsm.Put(k.name, value), Output: output}
}

func (k *clientKey) swap(value string) Invocation {
	output := func(result []byte) (any, error) {
		answer, err := rsm.DecodeKeyValueResult(result)
		if answer.Swapped {
			k.see(value)
		}
		return answer.Swapped, err
	}
	input := linearizability.CompareAndSwap{Old: k.seen, New: value}
	return Invocation{Key: k.name, Input: input, Command: rsm.CompareAndSet(k.name, k.seen, value), Output: output}
}

// CounterWorkload returns a workload that increments or reads a shared counter with equal
// probability.
func CounterWorkload() Workload {
	return markedAs(builtin.Counter, Workload{
		Name:    "counter",
		Machine: func() rsm.StateMachine { return rsm.NewCounter() },
		Model:   linearizability.Counter(),
		Client: func() Operations {
			return func(r *rand.Rand, number int) Invocation {
				if r.IntN(2) == 0 {
					return readCounter("")
				}
				return Invocation{Input: linearizability.Add{Delta: 1}, Command: rsm.Add(1), Output: decodeCounter}
			}
		},
	})
}

func readCounter(key string) Invocation {
	return Invocation{Key: key, Input: linearizability.Read{}, Command: rsm.ReadCounter(), ReadOnly: true, Output: decodeCounter}
}

func decodeCounter(result []byte) (any, error) {
	answer, err := rsm.DecodeCounterResult(result)
	return answer.Value, err
}

func validateLoad(l Load) error {
	switch {
	case l.Sessions < 0 || l.Sessions > 1000:
		return fmt.Errorf("sessions: %d is not between 0 and 1000", l.Sessions)
	case l.Think < 0:
		return fmt.Errorf("think: %v is negative", l.Think)
	case l.Think > 365*24*time.Hour:
		return fmt.Errorf("think: %v is more than a year", l.Think)
	case !(l.Rate >= 0 && l.Rate <= 10_000):
		return fmt.Errorf("rate: %v is not between 0 and 10000", l.Rate)
	case !slices.IsSortedFunc(l.Calls, func(a, b Call) int { return cmp.Compare(a.At, b.At) }):
		return errors.New("calls: not sorted by time")
	}
	for i, c := range l.Calls {
		if c.At < 0 || c.Number < 1 || c.Number > 1<<30 {
			return fmt.Errorf("calls: call %d has number %d and time %v; want a positive number and a non-negative time",
				i+1, c.Number, c.At)
		}
	}
	return nil
}

// inPieces wraps a state machine so that it returns its snapshots in pieces. This tests how
// protocols handle piecewise snapshots without requiring a large state machine.
type inPieces struct {
	rsm.StateMachine
	last [][]byte
}

// pieceBytes is the size of a snapshot piece. It is deliberately small, so that many snapshots span
// multiple files.
const pieceBytes = 16

// SnapshotPieces implements rsm.Piecewise. Unchanged pieces share memory with the previous
// snapshot.
func (p *inPieces) SnapshotPieces() [][]byte {
	whole := slices.Clone(p.StateMachine.Snapshot())
	pieces := make([][]byte, 0, len(whole)/pieceBytes+1)
	for piece := range slices.Chunk(whole, pieceBytes) {
		if i := len(pieces); i < len(p.last) && bytes.Equal(p.last[i], piece) {
			piece = p.last[i]
		}
		pieces = append(pieces, piece)
	}
	p.last = pieces
	return pieces
}

// String implements fmt.Stringer.
func (p *inPieces) String() string {
	if s, ok := p.StateMachine.(fmt.Stringer); ok {
		return s.String()
	}
	return ""
}

// DescribeCommand implements rsm.CommandDescriber.
func (p *inPieces) DescribeCommand(command []byte) string {
	if d, ok := p.StateMachine.(rsm.CommandDescriber); ok {
		return d.DescribeCommand(command)
	}
	return ""
}

// linearizable is the name of the invariant that the client history must satisfy.
const linearizable = "Linearizability"

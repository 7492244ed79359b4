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

// Workload is what clients ask of the service, and how their history is checked. It has a Name, the Machine
// that the servers replicate, its Model for the checker, and a Client that makes operations. [workload.Workload]
// also explains Driver, Drain, Promises, Reference and HashEvery.
type Workload = workload.Workload

// Operations makes a client's next operation. It is a func(r *rand.Rand, number int) Invocation.
type Operations = workload.Operations

// Invocation is an operation. The service gets its Command, which may be ReadOnly. The checker gets its Key,
// its Input, and the answer as the function Output decodes it. See [workload.Invocation].
type Invocation = workload.Invocation

// Load is how many operations a client machine makes, and when. Its fields are:
//
//	Sessions int            sessions that each wait for an answer before they call again
//	Think    time.Duration  their mean pause after an answer
//	Rate     float64        without Sessions: operations per second, which don't wait for answers
//	Calls    []Call         operations at given times, instead of the other fields
type Load = workload.Load

// Call is an operation at a given time. Its fields are the time At, and the Number of the operation among
// those that the client draws.
type Call = workload.Call

// Operation is a [linearizability.Operation] with more fields: the virtual times at which it was Made, Called
// and Ended, the client's Machine, and its Number there. See [workload.Operation].
type Operation = workload.Operation

// Invariants checks the inside of a cluster. Its methods are:
//
//	Check(id node.ID, server node.Handler) error  after each call of a server's handler
//	CheckAll() error                              at the end of a run
type Invariants = workload.Invariants

// historyTimeout bounds the search for a linearization. Scenarios of the catalogue need far
// less. If it expires, the verdict is unknown.
const historyTimeout = 60 * time.Second

// KeyValueWorkload reads and writes keys at random. Half of the operations are reads. With
// compareAndSet, every fourth write is a compare-and-set that expects the value that the client
// saw last. Histories without compare-and-set are checked quickly, however many outcomes are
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

// clientKey makes the operations of one client on one key.
type clientKey struct {
	name  string
	read  Invocation // all reads are the same
	seen  string     // the value that the client read or wrote last
	known bool       // whether there is one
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

// CounterWorkload increments and reads a counter, equally often.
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
		return errors.New("calls: not in the order of their times")
	}
	for i, c := range l.Calls {
		if c.At < 0 || c.Number < 1 || c.Number > 1<<30 {
			return fmt.Errorf("calls: call %d has number %d and time %v; want a positive number, and a time that is not negative", i+1, c.Number, c.At)
		}
	}
	return nil
}

// inPieces is a state machine that returns its snapshots in pieces. It tests how protocols handle
// pieces with machines too small to need them.
type inPieces struct {
	rsm.StateMachine
	last [][]byte
}

// pieceBytes is the length of a piece. It is so short that many snapshots need several files.
const pieceBytes = 16

// SnapshotPieces implements rsm.Piecewise. Unchanged pieces share their memory.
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

// linearizable is the invariant that the clients' answers are checked for.
const linearizable = "Linearizability"

package programs

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"

	"quorumlab/lab"
	"quorumlab/linearizability"
	"quorumlab/rsm"
)

// Operation is a request that a client performs. Package linearizability defines the Input types,
// such as Read and Write, and the result that each type expects.
type Operation struct {
	Key   string
	Input linearizability.Input
}

func (o Operation) String() string { return fmt.Sprintf("%v of %q", o.Input, o.Key) }

// NoEffect wraps an error to indicate that the operation definitely had no effect and never will,
// which allows the client to retry it. After any other error, the outcome of the operation is
// unknown.
func NoEffect(err error) error { return noEffect{err} }

type noEffect struct{ error }

func (e noEffect) Unwrap() error { return e.error }

// adapted returns a copy of the workload that encodes its commands as lines of a history file. The
// process that runs the programs decodes these lines, and encodes its responses in the same format.
func adapted(w lab.Workload) lab.Workload {
	client := w.Client
	w.Client = func() lab.Operations {
		next := client()
		return func(r *rand.Rand, number int) lab.Invocation {
			i := next(r, number)
			o := Operation{i.Key, i.Input}
			i.Command = o.command()
			i.Output = func(result []byte) (any, error) {
				op, err := readLine(result)
				return op.Output, err
			}
			return i
		}
	}
	w.Machine = func() rsm.StateMachine { return nil }
	return w
}

// command returns the encoding of the operation that is sent to a client machine.
func (o Operation) command() []byte { return o.line(linearizability.OutcomeUnknown, nil) }

// line encodes the operation and its outcome as a line of a history file.
func (o Operation) line(outcome linearizability.Outcome, output any) []byte {
	var b bytes.Buffer
	err := linearizability.WriteHistory(&b, linearizability.History{{
		Key: o.Key, Input: o.Input, Output: output, Outcome: outcome, Call: 1, Return: 2,
	}})
	if err != nil {
		panic(fmt.Sprintf("programs: operation %v returned the invalid result %v: %v", o, output, err))
	}
	return b.Bytes()
}

// lineBuffer is reused for every call to readLine. ReadHistory is designed for whole files, and
// would otherwise allocate a new buffer of this size for each line.
var lineBuffer = struct {
	sync.Mutex
	*bufio.Reader
}{Reader: bufio.NewReaderSize(nil, 1<<16)}

// readLine decodes an operation that was encoded by Operation.line.
func readLine(line []byte) (linearizability.Operation, error) {
	lineBuffer.Lock()
	defer lineBuffer.Unlock()
	lineBuffer.Reset(bytes.NewReader(line))
	h, err := linearizability.ReadHistory(lineBuffer.Reader)
	if err == nil && len(h) != 1 {
		err = errors.New("want exactly one operation")
	}
	if err != nil {
		return linearizability.Operation{}, err
	}
	return h[0], nil
}

// Package workloads implements the built-in key-value, counter and transaction workloads. Package
// lab documents them for users.
package workloads

import (
	"bytes"
	"math/rand/v2"
	"strconv"

	"quorumlab/internal/text/names"
	"quorumlab/lab/workload"
	"quorumlab/linearizability"
	"quorumlab/rsm"
)

// KeyValue returns a workload that reads and writes random keys in an rsm.KeyValue store.
func KeyValue(keys int, compareAndSet bool) workload.Workload {
	return workload.Workload{
		Name:    "key-value store",
		Machine: func() rsm.StateMachine { return rsm.NewKeyValue() },
		Model:   linearizability.KeyValue(),
		Client:  func() workload.Operations { return KeyValueOperations(keys, compareAndSet) },
	}
}

// KeyValueOperations returns the generator for one client of the KeyValue workload.
func KeyValueOperations(keys int, compareAndSet bool) workload.Operations {
	used := make(map[int]*clientKey)
	return func(r *rand.Rand, number int) workload.Invocation {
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

// ReadKey returns an operation that reads one key.
func ReadKey(key string) workload.Invocation { return newClientKey(key).read }

// clientKey generates one client's operations on a single key.
type clientKey struct {
	name  string
	read  workload.Invocation // cached, because all reads of the key are identical
	seen  string              // the last value that the client read or wrote
	known bool                // whether seen is valid
}

func newClientKey(name string) *clientKey {
	k := &clientKey{name: name}
	k.read = workload.Invocation{Key: name, Input: linearizability.Read{}, Command: rsm.Get(name), ReadOnly: true, Output: k.decodeRead}
	return k
}

func (k *clientKey) see(value string) { k.seen, k.known = value, true }

func (k *clientKey) decodeRead(result []byte) (any, error) {
	answer, err := rsm.DecodeKeyValueResult(result)
	if err != nil || !answer.Found {
		return nil, err
	}
	k.see(answer.Value)
	return names.EscapeBinary(answer.Value), nil // a script may have written any bytes
}

func (k *clientKey) write(value string) workload.Invocation {
	output := func(result []byte) (any, error) {
		_, err := rsm.DecodeKeyValueResult(result)
		k.see(value)
		return nil, err
	}
	return workload.Invocation{Key: k.name, Input: linearizability.Write{Value: value}, Command: rsm.Put(k.name, value), Output: output}
}

func (k *clientKey) swap(value string) workload.Invocation {
	output := func(result []byte) (any, error) {
		answer, err := rsm.DecodeKeyValueResult(result)
		if answer.Swapped {
			k.see(value)
		}
		return answer.Swapped, err
	}
	input := linearizability.CompareAndSwap{Old: k.seen, New: value}
	return workload.Invocation{Key: k.name, Input: input, Command: rsm.CompareAndSet(k.name, k.seen, value), Output: output}
}

// Counter returns a workload that increments or reads a shared counter.
func Counter() workload.Workload {
	return workload.Workload{
		Name:    "counter",
		Machine: func() rsm.StateMachine { return rsm.NewCounter() },
		Model:   linearizability.Counter(),
		Client: func() workload.Operations {
			return func(r *rand.Rand, number int) workload.Invocation {
				if r.IntN(2) == 0 {
					return readCounter("")
				}
				return workload.Invocation{Input: linearizability.Add{Delta: 1}, Command: rsm.Add(1), Output: decodeCounter}
			}
		},
	}
}

func readCounter(key string) workload.Invocation {
	return workload.Invocation{Key: key, Input: linearizability.Read{}, Command: rsm.ReadCounter(), ReadOnly: true, Output: decodeCounter}
}

func decodeCounter(result []byte) (any, error) {
	answer, err := rsm.DecodeCounterResult(result)
	return answer.Value, err
}

// ReadFor returns a function that constructs a read of any key, if write is a write to one of
// the state machines in package rsm. Otherwise, it returns nil.
func ReadFor(write workload.Invocation) func(key string) workload.Invocation {
	switch input := write.Input.(type) {
	case linearizability.Write:
		if value, ok := input.Value.(string); ok && bytes.Equal(write.Command, rsm.Put(write.Key, value)) {
			return ReadKey
		}
	case linearizability.Add:
		if bytes.Equal(write.Command, rsm.Add(input.Delta)) {
			return readCounter
		}
	}
	return nil
}

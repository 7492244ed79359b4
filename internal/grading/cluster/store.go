package cluster

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"

	"quorumlab/lab"
	"quorumlab/linearizability"
	"quorumlab/node"
	"quorumlab/rsm"
	"quorumlab/sim"
)

// store is the replicated state machine, a simple key-value store. Its commands are plain text so
// that logs are readable: "x=3" is a write and "x" is a read.
type store struct {
	applied []string // every command applied so far
	values  map[string]string
	judge   *checker // nil if applied commands are not checked
	owner   string   // name of the server that owns this replica
}

func newStore() rsm.StateMachine { return &store{values: make(map[string]string)} }

// follow configures s to report each command that it applies to the checker, and returns s.
func (c *checker) follow(id node.ID, s *store) *store {
	s.judge, s.owner = c, sim.Name(id)
	return s
}

// Apply implements rsm.StateMachine.
func (s *store) Apply(command []byte) []byte {
	if s.judge != nil {
		s.judge.apply(s.owner, s.applied, string(command))
	}
	s.applied = append(s.applied, string(command))
	s.set(string(command))
	return s.Read(command)
}

func (s *store) set(command string) {
	if name, value, write := strings.Cut(command, "="); write {
		s.values[name] = value
	}
}

// Read implements rsm.StateMachine.
func (s *store) Read(command []byte) []byte { return []byte(s.values[string(command)]) }

func (s *store) String() string {
	var all []string
	for _, name := range slices.Sorted(maps.Keys(s.values)) {
		all = append(all, name+"="+s.values[name])
	}
	return strings.Join(all, " ")
}

// Snapshot implements rsm.StateMachine. The snapshot contains every applied command, so that the
// checker can detect a command that is applied again after a restore.
func (s *store) Snapshot() []byte { return []byte("store " + strings.Join(s.applied, " ")) }

// Restore implements rsm.StateMachine.
func (s *store) Restore(snapshot []byte) error {
	words := strings.Fields(string(snapshot))
	if len(words) == 0 || words[0] != "store" {
		return fmt.Errorf("invalid snapshot %.40q; pass the data that Snapshot returned", snapshot)
	}
	s.applied = words[1:]
	clear(s.values)
	for _, command := range s.applied {
		s.set(command)
	}
	return nil
}

// workload returns a client workload that reads and writes two keys, or only writes them if
// writesOnly is true. Every written value is unique.
func workload(writesOnly bool) lab.Workload {
	return lab.Workload{
		Name: "variables", Machine: newStore, Model: linearizability.KeyValue(),
		Client: func() lab.Operations {
			return func(r *rand.Rand, number int) lab.Invocation {
				name := [...]string{"x", "y"}[r.IntN(2)]
				if r.IntN(2) == 0 && !writesOnly {
					return lab.Invocation{Key: name, Input: linearizability.Read{}, Command: []byte(name), ReadOnly: true,
						Output: func(result []byte) (any, error) {
							if len(result) == 0 {
								return nil, nil
							}
							return string(result), nil
						}}
				}
				value := fmt.Sprint(number)
				return lab.Invocation{Key: name, Input: linearizability.Write{Value: value}, Command: []byte(name + "=" + value),
					Output: func([]byte) (any, error) { return nil, nil }}
			}
		},
	}
}

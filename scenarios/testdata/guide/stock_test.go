package mine

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"testing"

	"quorumlab/lab"
	"quorumlab/rsm"
)

// stock counts the items in a warehouse.
type stock struct{ items int }

func (s *stock) Apply(command []byte) []byte {
	switch string(command) {
	case "add":
		s.items++
	case "take":
		if s.items == 0 {
			return []byte("sold out")
		}
		s.items--
	}
	return s.Read(command) // reads can go through the log too
}

func (s *stock) Read([]byte) []byte     { return fmt.Append(nil, s.items) }
func (s *stock) Snapshot() []byte       { return fmt.Append(nil, s.items) }
func (s *stock) Restore(b []byte) error { return json.Unmarshal(b, &s.items) }

func nextCommand(r *rand.Rand, _ int) lab.Invocation {
	command := []string{"add", "take", "count"}[r.IntN(3)]
	return lab.Invocation{Command: []byte(command), ReadOnly: command == "count"}
}

var warehouse = lab.Workload{
	Machine: func() rsm.StateMachine { return new(stock) },
	Client:  func() lab.Operations { return nextCommand },
}

func TestStock(t *testing.T) {
	lab.Test(t, lab.Scenario{Workload: warehouse, Seeds: 20})
}

// forgetful's snapshots are always "{}", because package json skips unexported fields.
type forgetful struct{ stock }

func (f *forgetful) Snapshot() []byte {
	b, _ := json.Marshal(f)
	return b
}

func (f *forgetful) Restore(b []byte) error { return json.Unmarshal(b, f) }

func TestForgetful(t *testing.T) {
	w := warehouse
	w.Machine = func() rsm.StateMachine { return new(forgetful) }
	lab.Test(t, lab.Scenario{Workload: w, Seeds: 20})
}

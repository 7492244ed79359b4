package lab

import (
	"slices"
	"strings"

	"quorumlab/linearizability"
	"quorumlab/node"
	"quorumlab/sim"
)

// controlFor returns the control for the runs of a protocol, or nil. Services with their own
// clients, and workloads without a state machine, cannot run on other protocols.
func (s Scenario) controlFor(f Replay, p Protocol) *control {
	if s.control != nil {
		return s.control
	}
	if of := f.scenarioFrom(s); p.Scenario != "" || of.Workload.Machine == nil || of.Workload.Machine() == nil {
		return nil
	}
	other := Raft
	if p.Name == Raft.Name {
		other = Paxos
	}
	// The control gets the same faults and membership changes as the protocol.
	other.Reconfigures, other.Repairs, other.Guarantees = false, false, p.Promises()
	return &control{other.Family, func(f Replay) (bool, error) {
		f.Schedule = p.translated(f.Schedule)
		return f.Passes(s, other), nil
	}}
}

// translated replaces the protocol's message types in a schedule with those of Raft and Paxos.
// Otherwise such faults would not affect the control.
func (p Protocol) translated(schedule sim.Schedule) sim.Schedule {
	return withTypes(schedule, func(own string) string {
		first, _, _ := strings.Cut(own, "+")
		for purpose, types := range p.purposes {
			if first != "" && slices.Contains(strings.Split(types, "+"), first) {
				return messagesFor(node.Purpose(purpose))
			}
		}
		if at := slices.Index(p.Messages, first); at >= 0 {
			return filtered[at%betweenServers]
		}
		return own
	})
}

// Passes reports whether a protocol passes the replay.
func (f Replay) Passes(base Scenario, p Protocol) bool {
	return f.Run(base, p).Verdict == linearizability.VerdictOK
}

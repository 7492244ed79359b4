package setup

import (
	"slices"

	"quorumlab/lab"
)

// ForSeed returns the concrete scenario that the given seed runs. It returns s itself unless s.Vary
// generates a different scenario for each seed.
func ForSeed(s lab.Scenario, seed uint64) lab.Scenario {
	if s.Vary == nil {
		return s
	}
	one := s.Vary(seed)
	for _, f := range s.Schedule {
		if !slices.Contains(one.Schedule, f) {
			one.Schedule = append(slices.Clip(one.Schedule), f)
		}
	}
	return one
}

// WithQuorumOf returns s with WriteQuorum set to the quorum size that protocol p uses if
// FlexibleQuorums is enabled.
func WithQuorumOf(p lab.Protocol, s lab.Scenario) lab.Scenario {
	if s.Settings.FlexibleQuorums && s.Settings.WriteQuorum == 0 && p.Family == lab.Paxos.Family {
		s.Settings.WriteQuorum = max(1, s.Servers/2)
	}
	return s
}

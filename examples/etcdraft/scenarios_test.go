package etcdraft_test

import (
	"testing"

	"quorumlab/examples/etcdraft"
	"quorumlab/lab"
)

// TestScenarios runs etcd-io/raft in every built-in scenario. To run a single scenario with one
// seed and generate its figures, use:
//
//	go test -run TestScenarios/leader-crash -seed 7 -artifacts
//
// To run more seeds, pass -seeds; see lab.Test.
func TestScenarios(t *testing.T) {
	for _, s := range lab.Catalogue() {
		t.Run(s.Name, func(t *testing.T) {
			s.Protocols = []lab.Protocol{etcdraft.Protocol()}
			switch {
			case testing.Short():
				s = s.WithSeeds(1)
			case s.Name == "swarm":
				s = s.WithSeeds(25)
			default:
				s = s.WithSeeds(5)
			}
			lab.Test(t, s)
		})
	}
}

package etcdraft_test

import (
	"testing"

	"quorumlab/examples/etcdraft"
	"quorumlab/lab"
	"quorumlab/scenarios/comparison"
)

// TestWhy checks that a study can break down etcd's latency without protocol-specific support, even
// though the adapter has only one message type and measures its timeout in ticks.
func TestWhy(t *testing.T) {
	s, err := lab.Scenario{}.With("latency=10ms", "sync=3ms", "clients=1", "read-share=0", "duration=4s", "faults=crash,start=2s,target=leader")
	if err != nil {
		t.Fatal(err)
	}
	etcd := etcdraft.Protocol()
	results := comparison.Test(t, comparison.Study{
		Scenario:  s,
		Protocols: []lab.Protocol{lab.Raft, etcd},
		Measure:   []comparison.Measure{comparison.P50, comparison.LongestGap},
		Seeds:     50,
		Why:       true,
	})
	for _, c := range []struct {
		measure   comparison.Measure
		part      string
		low, high float64
	}{
		{comparison.P50, "network", 39.99, 40.01},
		{comparison.P50, "disk", 2.99, 3.01},
		{comparison.LongestGap, "noticing the failure", 100, 300},
		{comparison.LongestGap, "successful election", 40, 60}, // two round trips: pre-vote and vote
		{comparison.LongestGap, "unassigned", 0, 0},
	} {
		if got := results.Part(etcd, c.measure, c.part).Value; got < c.low || got > c.high {
			t.Errorf("%s of %v is %v ms, want %v to %v", c.part, c.measure, got, c.low, c.high)
		}
	}
}

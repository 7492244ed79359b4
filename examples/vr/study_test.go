package vr_test

import (
	"math"
	"strings"
	"testing"

	"quorumlab/lab"
	"quorumlab/scenarios/comparison"
)

// TestWhy checks that a study can break down this protocol's latency without protocol-specific
// support, even though the protocol does not write to disk and measures its timeout in ticks.
func TestWhy(t *testing.T) {
	onlySlow(t)
	s, err := lab.Scenario{}.With("latency=2ms", "sync=3ms", "clients=1", "read-share=0", "duration=3s", "faults=crash,start=2s,target=leader")
	if err != nil {
		t.Fatal(err)
	}
	results := comparison.Test(t, comparison.Study{
		Scenario:  s,
		Protocols: []lab.Protocol{lab.Raft, protocol},
		Measure:   []comparison.Measure{comparison.P50, comparison.LongestGap},
		Why:       true,
		Seeds:     20,
	})
	if want := "Raft spends 3 ms on disk syncs"; !strings.Contains(strings.ReplaceAll(results.String(), "\n", " "), want) {
		t.Errorf("the results do not contain %q", want)
	}
	if got := results.Part(protocol, comparison.P50, "network").Value; math.Abs(got-4*2) > 1e-6 {
		t.Errorf("an operation spends %v ms in the network, want four messages of 2 ms", got)
	}
	if got := results.Part(protocol, comparison.LongestGap, "noticing the failure"); got.Low < 100 {
		t.Errorf("failure detection takes %v ms, want at least five ticks", got)
	}
}

package abd_test

import (
	"regexp"
	"strings"
	"testing"

	"quorumlab/lab"
	"quorumlab/scenarios/comparison"
)

// TestWhy checks the latency breakdown. Each operation has two phases, so its latency consists
// entirely of six sequential message delays.
func TestWhy(t *testing.T) {
	onlySlow(t)
	s, err := lab.Scenario{Servers: 3, Server: right, Workload: workload, Guarantees: lab.Guarantees{NoLeader: true}}.With("clients=1", "duration=3s")
	if err != nil {
		t.Fatal(err)
	}
	results := comparison.Test(t, comparison.Study{
		Scenario: s,
		Vary:     comparison.Vary("latency", "1ms", "5ms"),
		Measure:  []comparison.Measure{comparison.P50, comparison.LongestGap, comparison.Throughput},
		Seeds:    5,
		Why:      true,
	})
	text := strings.ReplaceAll(results.String(), "\n", " ")
	if !strings.Contains(text, "30 ms instead of 6 ms on network delays") || regexp.MustCompile("unassigned|unattributed").MatchString(text) {
		t.Error("want six message delays that each grow by 4 ms, and no unassigned time")
	}
}

package lab

import (
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"quorumlab/internal/testing/testflags"
	"quorumlab/sim"
)

// TestSeedSelection runs a scenario that fails with every seed under each go test flag that suppresses subtests.
func TestSeedSelection(t *testing.T) {
	testflags.OnlySlow(t)
	if inChild() {
		down := sim.Between(500*time.Millisecond, time.Second)
		Test(t, Scenario{
			Seeds: 5, Protocols: []Protocol{Raft}, Duration: 2 * time.Second, Clients: []Load{{Rate: 10}},
			Schedule: sim.Schedule{sim.Crash{Span: down, Target: sim.Leader}},
			Expect:   []Expectation{LeaderStays(down)},
		})
		return
	}
	seedSubtest := regexp.MustCompile(`--- FAIL: \S+/scenario/(\d+) `)
	for flags, want := range map[string]string{
		"-for 1m":                "1 2 3",
		"-for 1m -test.failfast": "1",
		"-for 1m -test.failfast -test.run SEEDS/^7$":                   "7",
		"-for 50ms -test.run SEEDS/^1$":                                "1",
		"-for 50ms -test.skip SEEDS/^[^2]|SEEDS/..":                    "2",
		"-test.run SEEDS/^(1|2|4|5)$":                                  "1 2 4 5",
		"-test.run TestOther1/raft|TestOther2/raft|SEEDS":              "1 2 3",
		"-test.run TestOther1/raft/scenario/1|SEEDS":                   "1 2 3",
		"-test.run TestOther1|SEEDS/4":                                 "4",
		"-test.skip TestOther1/raft|TestOther2/raft|TestOther3/[/]/x/": "1 2 3",
	} {
		arguments := strings.Fields(strings.ReplaceAll(flags, "SEEDS", t.Name()+"/raft/scenario"))
		// The timeout only bounds a search that never ends, and has to leave room for -for and reportTime.
		out := runChild(t, append(arguments, "-shrink=false", "-test.timeout=130s")...)
		var failed []string
		for _, match := range seedSubtest.FindAllStringSubmatch(out, -1) {
			failed = append(failed, match[1])
		}
		assert.Equal(t, want, strings.Join(failed, " "), "%s:\n%s", flags, out)
		if flags == "-for 1m -test.failfast" {
			assert.NotContains(t, out, "-for:", "the search must not start after a failure")
		}
	}
}

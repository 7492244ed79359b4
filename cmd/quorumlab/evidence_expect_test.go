package main

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"quorumlab/internal/testing/testflags"
	"quorumlab/lab"
	"quorumlab/sim"
)

func TestExpectationsAtEachEntryPoint(t *testing.T) {
	testflags.OnlySlow(t)
	later := sim.Between(2*time.Second, 3*time.Second)
	cases := map[string]struct {
		expect lab.Expectation
		want   string // empty if the subtest must pass
	}{
		"met":      {lab.LeaderCount(later, sim.Followers, 1), ""},
		"broken":   {lab.LeaderCount(later, sim.Leader, 1), "expected 1 leader among the leader between 2 s and 3 s, but there was no leader among"},
		"untested": {lab.LeaderCount(later, sim.Minority, 0), "was not checked"},
		"own":      {lab.Check("no crash", func(t *lab.CheckT, r *lab.Result) { assert.Zero(t, r.Stats.Crashes) }), `expected "no crash", but`},
	}
	subtests := make(map[string]func(*testing.T))
	for _, entry := range entryPoints {
		if entry.isCommand || entry.name == "Explore" {
			continue
		}
		for name, c := range cases {
			s := lightScenario(lab.Raft)
			s.SafetyOnly = true // expectations must be checked even with SafetyOnly
			s.Schedule = sim.Schedule{sim.Crash{Span: sim.Between(time.Second, 3*time.Second), Target: sim.Leader}}
			s.Expect = []lab.Expectation{c.expect}
			subtests[entry.name+"/"+name] = func(t *testing.T) { entry.test(t, usableBy(entry, s)) }
		}
	}
	for name, got := range runInSubprocess(t, subtests) {
		entry, kind, _ := strings.Cut(name, "/")
		assert.Equal(t, cases[kind].want == "", got.passed, "%s: %s", name, got.output)
		if entry != "merge" { // merge lists only the kinds of failure, without details
			assert.Contains(t, strings.ToLower(got.output), cases[kind].want, name)
		}
	}
}

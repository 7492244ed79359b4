package lab_test

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"

	"quorumlab/internal/testing/testflags"
	"quorumlab/lab"
	"quorumlab/node"
	"quorumlab/sim"
)

// secondLeader is an invariant that ends a run when a second server becomes the leader.
type secondLeader struct{ first node.ID }

func (l *secondLeader) Check(id node.ID, h node.Handler) error {
	switch {
	case h.(node.StatusReporter).Status().Role != node.LeaderRole:
	case l.first == 0:
		l.first = id
	case l.first != id:
		return &node.Violation{Invariant: "One Leader", Detail: "the leader changed"}
	}
	return nil
}

func (l *secondLeader) CheckAll() error { return nil }

func TestWantViolationRequiresFaultsToTakeEffect(t *testing.T) {
	testflags.OnlySlow(t)
	crash := sim.Crash{Span: seconds(1, 2), Target: sim.Leader}
	wanting := func(p lab.Protocol, faults ...sim.Fault) lab.Scenario {
		s := withSchedule(append(faults, crash)...)
		s.Protocols, s.Seeds = []lab.Protocol{p}, 3
		s.Expect, s.WantViolation = []lab.Expectation{lab.LeaderStays(seconds(0.9, 2))}, "LeaderStays"
		return s
	}
	stopping := func(faults ...sim.Fault) lab.Scenario {
		s := wanting(lab.Raft, faults...)
		s.Expect, s.WantViolation = nil, "One Leader"
		s.Invariants = func() lab.Invariants { return new(secondLeader) }
		return s
	}
	rare := func(seeds int) lab.Scenario {
		s := wanting(lab.Raft, sim.Filter{Span: seconds(0.6, 0.8), Types: "Request", Drop: 0.02})
		s.Seeds = seeds
		return s
	}
	script := func(t *testing.T, s lab.Scenario) {
		s.Clients = nil
		s.RunScript(t, func(_ *testing.T, cluster *lab.Script) {
			for cluster.Now() < 900*milli {
				cluster.Put("x", "1")
				cluster.Wait(50 * milli)
			}
		})
	}
	unsent := func(span sim.Span) sim.Fault { return sim.Filter{Span: span, Types: "catch-up", Drop: 1} }
	transfer := sim.Transfer{Instant: sim.At(600 * milli), Target: sim.Follower}
	blocking := sim.Filter{Span: seconds(0.5, 2.8), Types: "TransferLeadership", Drop: 1}
	const missed, both, onlyTest = "never took effect", "test script", "test"
	cases := map[string]struct {
		scenario lab.Scenario
		entries  string
		want     string
	}{
		"unsent messages":      {wanting(lab.Raft, unsent(seconds(0.5, 0.8))), both, missed},
		"endless fault":        {wanting(lab.Raft, unsent(seconds(2.5, 0))), both, missed},
		"unsupported transfer": {wanting(textbookRaft, transfer), onlyTest, missed},
		"after the run":        {wanting(lab.Raft, sim.Pause{Span: seconds(70, 71), Target: "S1"}), both, "no verdict"},
		"blocked transfer":     {wanting(lab.Raft, transfer, blocking), onlyTest, ""},
		"rare, in one seed":    {rare(1), both, missed},
		"rare":                 {rare(100), both, ""},
		"ended before":         {stopping(unsent(seconds(0.5, 0.8))), both, missed},
		"cut short":            {stopping(unsent(seconds(0.5, 2.5))), onlyTest, ""},
		"never begun":          {stopping(unsent(seconds(2.5, 2.8))), onlyTest, ""},
		"script continues":     {stopping(unsent(seconds(0.5, 2.5))), "script", missed},
		"unread corruption":    {stopping(sim.BitRot{Instant: sim.At(600 * milli), Target: sim.Leader, Settled: true}), both, ""},
	}
	tests := make(map[string]func(*testing.T))
	for name, c := range cases {
		for entry, run := range map[string]func(*testing.T, lab.Scenario){"test": lab.Test, "script": script} {
			if strings.Contains(c.entries, entry) {
				tests[entry+": "+name] = func(t *testing.T) { run(t, c.scenario) }
			}
		}
	}
	outputs, passed := verdictsOf(t, tests)
	for test, output := range outputs {
		_, name, _ := strings.Cut(test, ": ")
		assert.Equal(t, cases[name].want == "", passed[test], "%s: %s", test, output)
		assert.Contains(t, output, cases[name].want, test)
		assert.Contains(t, output, "This violation is expected", test)
	}
}

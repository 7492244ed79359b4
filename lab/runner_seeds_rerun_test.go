package lab

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"quorumlab/internal/testing/subprocess"
	"quorumlab/internal/testing/testflags"
	"quorumlab/sim"
)

// runFailingSeed performs a test in which only seed 495 fails.
func runFailingSeed(t *testing.T, kind string) {
	s := Scenario{Protocols: []Protocol{Raft}, Servers: 3, Duration: time.Second}
	s.Expect = []Expectation{Check("a harmless seed", func(t *CheckT, r *Result) { assert.NotEqualValues(t, 495, r.Seed, "the seed ran") })}
	script := func(_ *testing.T, cluster *Script) { cluster.Put("x", "1") }
	switch kind {
	case "swarm":
		Test(t, s)
	case "schedule":
		s.Schedule, s.Seeds = sim.Schedule{}, 3
		Test(t, s)
	case "one seed":
		s.Name, s.Faults, s.Seeds = "a name", func(*rand.Rand, int) sim.Schedule { return nil }, 1
		Test(t, s)
	case "violation":
		s.Schedule, s.Seeds, s.WantViolation = sim.Schedule{}, 3, "Linearizability"
		Test(t, s)
	case "script":
		s.RunScript(t, script)
	case "script with seeds":
		s.WithSeeds(3).RunScript(t, script)
	}
}

func TestRerunBySubtestNameRunsTheSeed(t *testing.T) {
	if subprocess.IsChild() {
		runFailingSeed(t, subprocess.Input())
		return
	}
	testflags.OnlySlow(t)
	for _, c := range []struct{ kind, subtest, flag, want string }{
		{"swarm", "raft/swarm/495", "", "the seed ran"},
		{"swarm", "raft/more/495", "", "the seed ran"},
		{"swarm", "raft/more/495", "-test.short", "the seed ran"},
		{"schedule", "raft/scenario/495", "", "the seed ran"},
		{"schedule", "raft/scenario/495", "-seeds=5", "the seed ran"},
		{"schedule", "raft/scenario/494", "", ""},
		{"one seed", "raft/a_name/495", "", "the seed ran"},
		{"violation", "raft/scenario/495", "", "failed instead: a harmless seed"},
		{"script", "raft/495", "", "the seed ran"},
		{"script", "/495", "", "the seed ran"},
		{"schedule", "//495", "", "the seed ran"},
		{"schedule", "//494", "", ""},
		{"swarm", "//495", "-test.short", "the seed ran"},
		{"swarm", "//494", "", ""},
		{"script with seeds", "raft/495", "", "the seed ran"},
	} {
		child := subprocess.Test{Name: t.Name() + "/" + c.subtest, Input: c.kind, Flags: strings.Fields("-shrink=false " + c.flag)}
		if strings.HasPrefix(c.subtest, "/") { // an empty level must not be anchored
			child.Flags = append(child.Flags, "-test.run="+child.Name)
		}
		output, err := child.Run(t)
		about := fmt.Sprint(c, output)
		assert.Equal(t, c.want != "", err != nil, about)
		assert.Contains(t, output, c.want, about)
	}
}

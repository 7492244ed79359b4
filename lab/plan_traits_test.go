package lab_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/lab"
	"quorumlab/sim"
)

// PowerCut is the example in docs/reference/plugins.md.
type PowerCut struct{ sim.Crash }

func (PowerCut) Label() string { return "power cut" }

func (f PowerCut) Traits() sim.Traits { return sim.TraitsOf(f.Crash) }

// undeclared is a fault of a user that declares no traits.
type undeclared struct{ sim.Crash }

func TestOwnFaultDeclaresTraits(t *testing.T) {
	s, err := lab.ByName("steady")
	require.NoError(t, err)
	s.Servers, s.Duration = 3, time.Second
	p := lab.Raft
	p.Guarantees.MaxDown = 1
	all := sim.Crash{Span: sim.Between(400*time.Millisecond, 500*time.Millisecond), Target: sim.All}

	r := lab.Run(s.WithFaults(sim.Schedule{PowerCut{all}}), p, 1)
	assert.EqualValues(t, 1, r.Stats.Crashes)
	assert.Equal(t, "power cut", r.Faults[0].Label())

	r = lab.Run(s.WithFaults(sim.Schedule{undeclared{all}}), p, 1)
	assert.EqualValues(t, 3, r.Stats.Crashes, "it doesn't inherit the traits of a crash")
}

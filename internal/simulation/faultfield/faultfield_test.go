package faultfield_test

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"quorumlab/internal/simulation/faultfield"
	"quorumlab/sim"
)

type firewall struct{ sim.Filter }

func (firewall) Label() string { return "firewall" }

func (f firewall) Traits() sim.Traits { return sim.TraitsOf(f.Filter) }

type powerCut struct{ sim.Crash }

func TestEditsPreserveTypeOfCustomFault(t *testing.T) {
	span := sim.Between(time.Second, 2*time.Second)
	f := firewall{sim.Filter{Types: "vote"}}
	assert.Equal(t, firewall{sim.Filter{Span: span, Types: "vote"}}, faultfield.WithSpan(f, span))
	assert.Equal(t, firewall{sim.Filter{Types: "VOTE"}}, faultfield.ReplaceTypes(f, strings.ToUpper))
	assert.Equal(t, powerCut{sim.Crash{Target: "S2"}}, faultfield.WithVictims(powerCut{}, "S2"))
	assert.Equal(t, sim.Flapping{Partition: sim.Partition{Side: "S2"}}, faultfield.WithVictims(sim.Flapping{}, "S2"))
	assert.Equal(t, sim.Description{Action: "firewall", Time: "throughout the run", Short: "firewall", Long: "firewall"}, sim.Describe(f))

	filter, ok := faultfield.As[sim.Filter](f)
	assert.True(t, ok)
	assert.Equal(t, f.Filter, filter)
	_, ok = faultfield.As[sim.Instant](f)
	assert.False(t, ok)
}

func TestMessageTypesAreReadFromFault(t *testing.T) {
	for _, f := range []sim.Fault{sim.Filter{Types: "A"}, sim.OneMessage{Types: "A"}, sim.Restart{Types: "A"}, sim.BareQuorums{Types: "A"}} {
		assert.Equal(t, "A", faultfield.Types(f), f.Kind())
	}
	assert.Empty(t, faultfield.Types(sim.Crash{}))
}

func TestEditsDoNotModifyOriginalThroughPointers(t *testing.T) {
	type outage struct{ *sim.Crash }
	type nested struct{ outage }
	crash := &sim.Crash{Target: sim.Leader}
	span := sim.Between(time.Second, 2*time.Second)
	for _, f := range []sim.Fault{outage{crash}, nested{outage{crash}}} {
		assert.Equal(t, sim.Target("S2"), sim.TargetOf(faultfield.WithVictims(f, "S2")))
		edited, _ := faultfield.As[sim.Span](faultfield.WithSpan(f, span))
		assert.Equal(t, span, edited)
		assert.Equal(t, sim.Crash{Target: sim.Leader}, *crash)
	}
}

func TestEditsOfPointers(t *testing.T) {
	type outage struct{ sim.Crash }
	original := sim.Crash{Target: sim.Leader}
	span := sim.Between(time.Second, 2*time.Second)
	want := sim.Crash{Span: span, Target: sim.Leader}

	builtIn, custom := new(original), &outage{original}
	assert.Equal(t, want, faultfield.WithSpan(builtIn, span))
	assert.Equal(t, &outage{want}, faultfield.WithSpan(custom, span))
	assert.Equal(t, original, *builtIn)
	assert.Equal(t, original, custom.Crash)
	assert.True(t, faultfield.IsBuiltIn(builtIn))
	assert.False(t, faultfield.IsBuiltIn(custom))
}

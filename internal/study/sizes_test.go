package study

import (
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/examples/textbookraft"
	"quorumlab/internal/measure/watch"
	"quorumlab/internal/narrative/setup"
	"quorumlab/lab"
	"quorumlab/sim"
)

func TestStudyThatNeedsSizesRejectsUnsizedMessages(t *testing.T) {
	const limit, limited = "bandwidth,start=0s,bytesPerSecond=1000000", "limits the bandwidth"
	short := scenario(t, "steady", "duration=1s")
	changed := func(s lab.Scenario, change func(*lab.Scenario)) lab.Scenario {
		change(&s)
		return s
	}
	limitLinks := func(s *lab.Scenario) { s.World.Network.Bandwidth = 1e6 }
	chargeBytes := func(s *lab.Scenario) { s.World.CPU.PerByte = time.Nanosecond }
	generateLimit := func(s *lab.Scenario) {
		s.Faults = func(*rand.Rand, int) sim.Schedule { return sim.Schedule{sim.Bandwidth{BytesPerSecond: 1e6}} }
	}
	bandwidths := VaryFunc("bandwidth", func(s *lab.Scenario, b int64) { s.World.Network.Bandwidth = b }, 0, 1e6)
	for name, c := range map[string]struct {
		study Study
		why   string
	}{
		"metric":          {Study{Scenario: short, Measure: []Measure{p50, Bytes}}, "measures bytes"},
		"network":         {Study{Scenario: changed(short, limitLinks)}, limited},
		"CPU":             {Study{Scenario: changed(short, chargeBytes)}, "charges CPU time per byte"},
		"fault":           {Study{Scenario: scenario(t, "steady", "duration=1s", "faults="+limit)}, limited},
		"generated fault": {Study{Scenario: changed(short, generateLimit)}, limited},
		"varied fault":    {Study{Scenario: short, Vary: Vary("faults", "none", limit)}, limited},
		"varied network":  {Study{Scenario: short, Vary: bandwidths}, limited},
		"per seed":        {Study{Scenario: lab.Scenario{Vary: func(uint64) lab.Scenario { return changed(short, limitLinks) }}}, limited},
		"swarm field":     {Study{Scenario: scenario(t, "swarm", "bandwidth=1048576")}, limited},
		"swarm fault":     {Study{Scenario: scenario(t, "swarm", "faults="+limit)}, limited},
		"swarm's faults":  {Study{Scenario: scenario(t, "swarm", "lowBandwidth=200ms/100ms")}, limited},
		"varied swarm":    {Study{Scenario: scenario(t, "swarm"), Vary: bandwidths}, limited},
	} {
		t.Run(name, func(t *testing.T) {
			c.study.Protocols, c.study.Seeds = []lab.Protocol{textbookraft.Protocol}, 3
			_, err := Run(t.Context(), c.study, 1, nil)
			require.ErrorContains(t, err, "the study "+c.why+", but Textbook Raft sends messages of unknown size")
			assert.Regexp(t, `add the method Size\(\) int to .*textbookraft\.AppendEntries`, err.Error())
		})
	}
}

func TestErrorForBuiltInMessagesAsksForNoMethod(t *testing.T) {
	for _, name := range []string{"insync-simple", "mqtt-swarm"} {
		_, err := Run(t.Context(), Study{Scenario: scenario(t, name, "faults=bandwidth,start=0s,bytesPerSecond=1000000"), Seeds: 3}, 1, nil)
		require.ErrorContains(t, err, "sends built-in messages of unknown size", name)
		assert.NotContains(t, err.Error(), "add the method", name)
	}
}

func TestBandwidthAdviceMentionsSizes(t *testing.T) {
	for _, p := range []lab.Protocol{lab.Raft, textbookraft.Protocol} {
		s := onOneProtocol(t, "steady servers=3 clients=1 duration=600ms value-size=1000", Mean)
		s.Protocols = []lab.Protocol{p}
		assert.Equal(t, p.Family != lab.Raft.Family, strings.Contains(measured(t, s).Summary(), "Size()"), p.Family)
	}
}

func TestSwarmsRandomBandwidthNeedsNoSizes(t *testing.T) {
	for _, s := range []lab.Scenario{scenario(t, "swarm"), scenario(t, "swarm", "bandwidth=0"), scenario(t, "queue-swarm")} {
		plan, err := New(Study{Scenario: s})
		require.NoError(t, err)
		limited, at := 0, plan.positions[0]
		for seed := range uint64(100) {
			assert.Empty(t, plan.whyNeedsSizes(at, seed), "%s, seed %d", s.Name, seed)
			if limitsBandwidth(setup.ForSeed(at.scenario, seed), seed) {
				limited++
			}
		}
		assert.Positive(t, limited)
	}
}

func TestRaftAndPaxosReportEverySize(t *testing.T) {
	for _, name := range []string{"leader-crash", "queue-simple", "log-simple"} {
		for _, p := range lab.Protocols() {
			var unsized watch.Unsized
			lab.Observe(scenario(t, name), p, 1, func(w *sim.World) { unsized = watch.ObserveUnsized(w) })
			assert.Empty(t, unsized, "%s on %s", name, p.Name)
		}
	}
}

func TestSavedBytesOfUnsizedMessagesAreWithheld(t *testing.T) {
	saved := &outcome{values: []float64{257}, details: details{Unsized: true}}
	runs := []*outcome{saved, saved, saved}
	assert.Equal(t, "unknown message sizes", estimate(runs, Bytes, 0).String())
	assert.Equal(t, 257.0, estimate(runs, Messages, 0).Value)
}

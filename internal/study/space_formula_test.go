package study

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/narrative/setup"
	"quorumlab/internal/testing/testflags"
	"quorumlab/internal/text/digits"
	"quorumlab/lab"
	"quorumlab/sim"
)

// latencyFormula returns the latency of an uncontended write, in milliseconds.
func latencyFormula(s lab.Scenario) float64 {
	latency, _ := s.World.Network.Latency.Typical()
	sync, _ := s.World.Disk.Sync.Typical()
	switch {
	case s.Servers == 1 || s.Settings.WriteQuorum == 1:
		return digits.Milliseconds(2*latency + sync)
	case s.Settings.NoParallelWrite:
		return digits.Milliseconds(4*latency + 2*sync)
	}
	return digits.Milliseconds(4*latency + sync)
}

// With constant delays, the measured latency matches the formula for any network latency, regardless
// of the other settings.
func TestLatencyMatchesFormula(t *testing.T) {
	testflags.OnlySlow(t)
	var generated []string
	for _, latency := range []time.Duration{ms, 20 * ms, 75 * ms, 300 * ms} {
		common := fmt.Sprintf("steady latency=%v sync=1ms clients=1 think=0s read-share=0 election-timeout=%v ", latency, 150*ms+5*latency)
		for _, setting := range scenario(t, "steady").Settable() {
			switch setting.Name {
			case "latency", "election-timeout", "duration", "terms": // the test sets these itself
			case "loss", "cpu", "clients", "rate", "faults", "regions": // the formula has no term for these
			case "election-spread":
				// Raft splits its votes repeatedly if the spread is shorter than the latency (§5.6), and
				// the formula requires a leader.
				for _, value := range setting.Examples {
					spread, err := time.ParseDuration(value)
					require.NoError(t, err)
					generated = append(generated, fmt.Sprintf("%selection-spread=%v", common, spread+5*latency))
				}
			default:
				for _, value := range setting.Examples {
					generated = append(generated, common+setting.Name+"="+value)
				}
			}
		}
	}
	concurrent := []string{
		"steady latency=75ms sync=0s rate=100 duration=10s",
		"steady latency=75ms sync=0s rate=100 duration=10s client-timeout=100ms",
		"steady latency=300ms sync=0s rate=20",
		"steady latency=1s sync=0s rate=5 election-timeout=5s",
	}
	for _, line := range append(concurrent, sampleOf(12, generated)...) {
		t.Run(line, func(t *testing.T) {
			s := Study{Scenario: mustShorten(t, line), Measure: []Measure{p50, Mean}, Seeds: 3}
			table := measured(t, s)
			for _, p := range table.plan.study.Protocols {
				assert.InEpsilon(t, latencyFormula(s.Scenario), table.At(p, p50).Value, 1e-9, p.Name)
				assert.InEpsilon(t, latencyFormula(s.Scenario), table.At(p, Mean).Value, 1e-9, p.Name)
			}
		})
	}
}

// The expected values follow from the descriptions of the settings.
func TestSettingsBehaveAsDocumented(t *testing.T) {
	testflags.OnlySlow(t)
	const busy = "steady clients=16 think=0s read-share=0 duration=3s "
	const reading = "steady latency=75ms sync=1ms election-timeout=1s clients=1 read-share=1 "
	for _, c := range []struct {
		line    string
		measure Measure
		want    float64
	}{
		{busy + "sync=10ms batching=off", Throughput, 100},
		{busy + "sync=10ms batching=off", Messages, 8},
		{busy + "latency=5ms sync=0s batching=off pipelining=off", Throughput, 100},
		{busy + "latency=5ms sync=0s batching=off", Throughput, 16 / 0.020},
		{"steady latency=10ms sync=0s rate=500 pipelining=off", Mean, 40 + 20/2},
		{"steady latency=10ms sync=0s rate=500 additions=off", Mean, 40 + 20/2},
		{reading + "reads=quorum", p50, 300},
		{reading + "reads=lease", p50, 150},
		{"lossy loss=0 latency=1ms sync=1ms clients=1 duration=8s", Availability, 100},
		{"leader-crash election-timeout=5s clients=1 think=1s", Elections, 2},
	} {
		table := measured(t, Study{Scenario: mustShorten(t, c.line), Measure: []Measure{c.measure}, Seeds: 3})
		for _, p := range lab.Protocols() {
			assert.InEpsilon(t, c.want, table.At(p, c.measure).Value, 0.02, "%s of %s in %s", c.measure, p.Name, c.line)
		}
	}
}

// scaledCrash returns a scenario in which the leader crashes, with all times multiplied by a factor.
func scaledCrash(t *testing.T, factor time.Duration, setting string) lab.Scenario {
	// The crash is late enough for slow elections to finish. Without a leader, it would affect a random
	// server.
	crash := sim.Crash{Span: sim.Between(5*time.Second*factor, 6*time.Second*factor), Target: sim.Leader}
	s := withFaults(lab.Scenario{Servers: 3, Settle: factor * time.Second}, crash)
	s.Clients = []lab.Load{{Sessions: 2, Think: 50 * ms * factor}, {Rate: 20 / float64(factor)}}
	settings := []string{"latency=2ms", "sync=1ms", "election-timeout=150ms", "duration=7s", setting}
	for i, one := range settings {
		name, value, _ := strings.Cut(one, "=")
		known, _ := setup.Lookup(name)
		_, number, _ := known.Parse(value)
		if d, err := time.ParseDuration(value); err == nil && d > 0 {
			settings[i] = fmt.Sprint(name, "=", d*factor)
		} else if strings.HasSuffix(known.Label, "per second") {
			settings[i] = fmt.Sprint(name, "=", number/float64(factor))
		}
	}
	s, err := s.With(settings...)
	require.NoError(t, err)
	return s
}

// If every configured duration is multiplied by ten, every measured duration must be too. A hard-coded
// duration would break this property.
func TestMetricsScaleWithConfiguredDurations(t *testing.T) {
	testflags.OnlySlow(t)
	const factor = 10
	var generated []string
	for _, setting := range scenario(t, "steady").Settable() {
		for _, one := range wideRange(setting) {
			if !slices.Contains([]string{"terms", "faults", "regions"}, setting.Name) && !strings.Contains(one, "(") {
				generated = append(generated, one)
			}
		}
	}
	for _, setting := range append(sampleOf(6, generated), "loss=0.1", "servers=1") {
		t.Run(setting, func(t *testing.T) {
			measure := func(factor time.Duration) []Row {
				s := scaledCrash(t, factor, setting)
				measures := measuresFor(s)
				measures[indexOf(measures, Availability)] = AvailabilityWith(factor * 100 * ms)
				return measuredWith(t, Study{Scenario: s, Seeds: 4}, measures).Rows
			}
			slow := measure(factor)
			for i, row := range measure(1) {
				scale := 1.0
				if row.Measure.unit == "ms" {
					scale = factor
				} else if strings.HasSuffix(row.Measure.unit, "/s") {
					scale = 1.0 / factor
				}
				for p, want := range row.Estimates {
					got := slow[i].Estimates[p].Value / scale
					// Both studies use the same seeds, so they differ only by rounding errors, which are far smaller
					// than the confidence interval.
					if got != want.Value && !(math.IsNaN(got) && math.IsNaN(want.Value)) {
						assert.InEpsilon(t, want.Value, got, 0.02, "%s of protocol %d", row.Measure, p+1)
					}
				}
			}
		})
	}
}

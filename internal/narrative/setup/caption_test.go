package setup

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/measure/served"
	"quorumlab/lab"
	"quorumlab/sim"
)

func with(t *testing.T, settings ...string) lab.Scenario {
	s, err := lab.Scenario{}.With(settings...)
	require.NoError(t, err)
	return s.WithDefaults()
}

func TestCaption(t *testing.T) {
	one := func(settings ...string) []lab.Scenario { return []lab.Scenario{with(t, settings...)} }
	slowCPU := lab.Scenario{Settings: lab.Settings{NoPreVote: true, Reads: lab.ReadLease}}
	slowCPU.World.CPU.PerMessage = sim.Constant(20 * time.Microsecond)
	for want, f := range map[string]Figure{
		"3 servers":                    {Scenarios: one()},
		"Raft, 3 servers, runs of 1 s": {Subject: "Raft", Scenarios: one(), Length: "runs of 1 s"},
		"3 servers, one-way network latency of about 1 ms":                   {Scenarios: one(), ShowsLatency: true},
		"3 servers, one-way network latency of 5 ms":                         {Scenarios: one("latency=2ms", "latency=5ms"), ShowsLatency: true},
		"3 servers, election timeout of 150–300 ms":                          {Scenarios: one(), ShowsFailover: true},
		"5 servers, 1.5 % message loss, protocol extensions off":             {Scenarios: one("loss=0.015", "servers=5", "additions=off")},
		"3 servers, CPU time per message of 20 µs, lease reads, PreVote off": {Scenarios: []lab.Scenario{slowCPU.WithDefaults()}},
		"Random configuration, 3 servers":                                    {Scenarios: []lab.Scenario{slowCPU.WithDefaults()}, IsRandom: true},
		"10 requests per second, batching off": {Scenarios: []lab.Scenario{
			with(t, "rate=10", "batching=off", "servers=3", "sync=1ms"), with(t, "rate=10", "batching=off", "servers=5", "sync=2ms"),
		}},
	} {
		f.Seeds = "seed 1"
		assert.Equal(t, want+". Seed 1.", Caption(f))
	}
}

// Captions differ unless the values of a setting are the same.
func TestCaptionStatesEverySetting(t *testing.T) {
	checked := 0
	for _, setting := range (lab.Scenario{}).Settable() {
		if slices.Contains([]string{"faults", "duration", served.ScaleSetting}, setting.Name) {
			continue
		}
		captions := make(map[string]string)
		for _, value := range setting.Examples {
			if s, err := (lab.Scenario{}).With(setting.Name + "=" + value); err == nil {
				caption := Caption(Figure{Scenarios: []lab.Scenario{s.WithDefaults()}, Seeds: "seed 1"})
				assert.NotContains(t, captions, caption, "%s=%s", setting.Name, value)
				captions[caption] = value
				checked++
			}
		}
	}
	assert.Greater(t, checked, 40)
}

func TestEveryPhraseBelongsToSetting(t *testing.T) {
	for name := range phrases {
		_, isKnown := Lookup(name)
		assert.True(t, isKnown, name)
	}
}

func TestBriefFaultsStatesEachFaultOnce(t *testing.T) {
	const crash = "crash,start=2s,target=S1;"
	for schedules, want := range map[string]string{
		crash + "pause,start=1s,target=S2|" + crash + "pause,start=3s,target=S2":           "crash of S1, from 2 s on; pause of S2, at varying times",
		crash + "disturbance,start=1s,loss=0.1|" + crash + "disturbance,start=1s,loss=0.2": "crash of S1, from 2 s on; message loss (varied), from 1 s on",
		crash + "pause,start=1s,target=S2|crash,start=2s,target=S1":                        "crash of S1, from 2 s on; in some runs, pause of S2, from 1 s on",
		"pause,start=1s,target=S1|pause,start=2s,target=S2":                                "in some runs, pause of S1, from 1 s on; in some, pause of S2, from 2 s on",
	} {
		var samples []Sample
		for schedule := range strings.SplitSeq(schedules, "|") {
			var faults sim.Schedule
			for text := range strings.SplitSeq(schedule, ";") {
				f, err := sim.ParseFault(text)
				require.NoError(t, err)
				faults = append(faults, f)
			}
			samples = append(samples, Sample{faults})
		}
		assert.Equal(t, "Faults: "+want+".", BriefFaults(samples...))
	}
}

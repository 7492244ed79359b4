package lab

import (
	"bytes"
	"encoding/json"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/testing/testflags"
	"quorumlab/linearizability"
	"quorumlab/sim"
)

func namedWith(t *testing.T, name string, settings ...string) Scenario {
	t.Helper()
	s, err := ByName(name)
	require.NoError(t, err)
	s, err = s.With(settings...)
	require.NoError(t, err)
	return s
}

// Each setting must affect the run, and must be preserved in both replay files and links.
func TestEachSettingAffectsRunAndIsSaved(t *testing.T) {
	testflags.OnlySlow(t)
	for _, setting := range AllSettings() {
		t.Run(setting.Name, func(t *testing.T) {
			name, common := "leader-crash", []string{"duration=3s"}
			switch {
			case setting.Name == duringSetting.Name:
				t.Skip("this setting does not affect the run; see TestMeasureDuringAppliesOnlyToStudies")
			case setting.Name == "queue-limit":
				name, common = "queue-simple", []string{"duration=1.5s", "publish-rate=60"}
			case setting.Name == "overflow":
				name, common = "queue-simple", []string{"duration=1.5s", "publish-rate=60", "queue-limit=2"}
			case setting.needs == needsLog || setting.needs == needsInSync:
				name, common = "insync-simple", []string{"duration=1s", "faults=crash,start=300ms,end=600ms,target=followers"}
			case setting.needs == needsQueue:
				name, common = "queue-slow-consumer", []string{"duration=1.5s", "publish-rate=30"}
			case setting.Name == "backoff": // takes effect only after failed elections
				common = []string{"duration=3s", "latency=200ms", "pre-vote=off"}
			case setting.Name == "snapshot-keep": // takes effect only if a server lags by a few commands
				common = []string{"duration=1s", "snapshot-every=10", "faults=crash,start=500ms,end=600ms,target=follower"}
			case setting.Name == "batching": // takes effect only if requests arrive together
				common = []string{"duration=500ms", "cpu=1ms"}
			}
			p := suitableProtocol(namedWith(t, name), 0)
			if setting.Name == "write-quorum" || setting.Name == "terms" {
				p = Paxos
			}
			run := func(value string) *Result {
				return Run(namedWith(t, name, append(slices.Clip(common), setting.Name+"="+value)...), p, 1)
			}
			first, second := run(setting.Examples[0]), run(setting.Examples[1])
			require.Equal(t, linearizability.VerdictOK, first.Verdict, "%v %v", first.Violation, first.Err)
			assert.NotEqual(t, first.Fingerprint, second.Fingerprint)
			assert.Contains(t, second.Link(), setting.Name+"="+setting.Examples[1])

			file, err := json.Marshal(second.Freeze())
			require.NoError(t, err)
			replay, err := ReadReplay(bytes.NewReader(file))
			require.NoError(t, err)
			assert.Equal(t, second.Fingerprint, replay.Run(namedWith(t, name), p).Fingerprint)
		})
	}
}

// No setting may make a correct protocol fail, in any scenario.
func TestSettingsCauseNoFalseViolations(t *testing.T) {
	testflags.OnlySlow(t)
	for i, base := range slices.Concat(Catalogue(), unlisted(), ServiceScenarios(), ServicePlaygrounds()) {
		t.Run(base.Name, func(t *testing.T) {
			t.Parallel()
			p := suitableProtocol(base, i)
			if Run(base, p, 1).Verdict != linearizability.VerdictOK {
				return // this scenario demonstrates a bug
			}
			for j, setting := range base.Settable() {
				if (i+j)%3 != 0 && setting.Name != "servers" { // test only a third of the settings, to save time
					continue
				}
				value := setting.Name + "=" + setting.Examples[(i+j)%len(setting.Examples)]
				if s, err := base.With(value); err == nil {
					p := p
					if s.Suits(p) != nil {
						p = Paxos
					}
					r := Run(s, p, 1)
					if value == "deduplication=off" && r.Failure == (Class{Outside, linearizable}) {
						continue // this setting exists to demonstrate the violation
					}
					assert.Equal(t, linearizability.VerdictOK, r.Verdict, "%s on %s: %v %v", value, p.Name, r.Violation, r.Err)
				}
			}
		})
	}
}

func suitableProtocol(s Scenario, turn int) Protocol {
	suitable := slices.DeleteFunc(slices.Concat(Protocols(), Services()), func(p Protocol) bool { return s.Suits(p) != nil })
	return suitable[turn%len(suitable)]
}

func TestOverloadIsNotReportedAsViolation(t *testing.T) {
	testflags.OnlySlow(t)
	r := Run(namedWith(t, "steady", "latency=2s", "duration=6s", "terms=own", "rate=10"), Raft, 1)
	assert.Equal(t, linearizability.VerdictOK, r.Verdict, r.Violation)
	assert.Contains(t, r.Summary().TooSlow, "received no response")

	r = Run(namedWith(t, "leader-crash", "latency=2ms"), Alone, 1)
	assert.Equal(t, Outside, r.Failure.Judge, "incorrect responses must still be violations")
}

func TestRollingRestartIsExtendedForLargerCluster(t *testing.T) {
	s := namedWith(t, "rolling-restart", "servers=9")
	due, _ := s.values().limits().DueBy(s.faultsOf(1))
	assert.Greater(t, s.Duration, due)
}

func TestSwarmsAcceptFieldsAsSettings(t *testing.T) {
	for _, name := range []string{"swarm", "queue-swarm", "kafka-swarm"} {
		s, err := namedWith(t, name, "servers=4").With("loss=0.01")
		require.NoError(t, err)
		assert.Equal(t, 4, s.shownFor(7).Servers, name)
		assert.Equal(t, " --set loss=0.01 --set servers=4", s.flags)
	}
}

func TestSwarmsAcceptPercentages(t *testing.T) {
	var c Swarm
	require.NoError(t, c.Set("loss", "7%"))
	assert.Equal(t, 0.07, c.Loss)
	assert.ErrorContains(t, c.Set("loss", "150%"), `loss: invalid value "150%"`)
	assert.ErrorContains(t, c.Set("servers", "100%"), `servers: invalid value "100%"`)
}

func TestInvalidSettings(t *testing.T) {
	for line, want := range map[string]string{
		"steady servers":                   "not of the form",
		"steady servers=16":                "between 1 and 15",
		"steady loss=5":                    "a percentage such as 5%",
		"steady loss=NaN":                  "loss: ",
		"steady heartbeat=150ms":           "less than the election-timeout",
		"steady reads=lease additions=off": "only with pre-vote=on",
		"steady rate=100 clients=3":        "cannot be combined with clients",
		"steady rate=10000 duration=1h":    "use a lower rate",
		"queue-steady rate=5":              "set publish-rate",
		"queue-playground consumers=2":     "no queue with publishers",
		"queue-consumer-crash consumers=1": "faults require more machines",
		"duels servers=7":                  "provides its own servers",
		"kafka-swarm clients=2":            "has fixed clients",
		"swarm ElectionTimeout=1s":         `unknown setting "ElectionTimeout"`,
	} {
		words := strings.Fields(line)
		_, err := namedWith(t, words[0]).With(words[1:]...)
		assert.ErrorContains(t, err, want, line)
	}
}

// A later value must replace an earlier one, because a study may vary a setting that its scenario
// has already set.
func TestLaterSettingOverridesEarlier(t *testing.T) {
	testflags.OnlySlow(t)
	for _, setting := range AllSettings() {
		t.Run(setting.Name, func(t *testing.T) {
			if setting.Name == duringSetting.Name {
				t.Skip("this setting does not affect the run")
			}
			suits := func(s Scenario) bool { return setting.suits(s.draft(0)) == nil && s.Vary == nil }
			all := append([]Scenario{mustFind("leader-crash"), queueSimple()}, namedScenarios()...)
			base, err := all[slices.IndexFunc(all, suits)].With("duration=1.1s")
			require.NoError(t, err)
			if setting.Name == "overflow" {
				base, err = base.With("queue-limit=1")
				require.NoError(t, err)
			}
			run := func(values ...string) uint64 {
				s := base
				for _, value := range values {
					s, err = s.With(setting.Name + "=" + value)
					require.NoError(t, err)
				}
				r, err := Measure(s, suitableProtocol(s, 1), 1, func(*sim.World) {})
				require.NoError(t, err)
				return r.Fingerprint
			}
			a, b := setting.Examples[0], setting.Examples[1]
			assert.Equal(t, run(b), run(a, b))
			assert.Equal(t, run(a), run(b, a))
		})
	}
}

// The MQTT broker and its clients do not persist their sessions, so a restart would look like a
// protocol bug.
func TestMQTTSwarmRejectsCrashFaults(t *testing.T) {
	_, err := mqttSwarm().With("faults=crash,start=1s,end=2s,target=S1")
	assert.ErrorContains(t, err, "use pause or partition")
	_, err = mqttSwarm().With("faults=pause,start=1s,end=2s,target=S1")
	assert.NoError(t, err)
}

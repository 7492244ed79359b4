package meaning_test

import (
	"fmt"
	"reflect"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/draw/recording"
	"quorumlab/internal/study"
	"quorumlab/internal/testing/testflags"
	"quorumlab/internal/tools/lookup"
	"quorumlab/lab"
	"quorumlab/linearizability"
	"quorumlab/mq"
	"quorumlab/sim"
)

// meaning summarises a run's events and checks, neither of which may depend on how the scenario was
// written.
type meaning struct {
	Fingerprint uint64
	Duration    time.Duration
	Verdict     linearizability.Verdict
	Failure     lab.Class
	TooSlow     bool
	Resumed     int
	Invariants  int
	Err         string
}

func meaningOf(r *lab.Result) meaning {
	if r.Err != nil {
		return meaning{Err: r.Err.Error()}
	}
	e := r.Evidence()
	return meaning{r.Fingerprint, r.Scenario.Duration, r.Verdict, r.Failure, r.TooSlow != "", e.Resumed, len(e.Invariants), ""}
}

// runOf runs s on Paxos, because Paxos supports every option.
func runOf(s lab.Scenario) meaning {
	return meaningOf(lab.Run(s.WithChecker(linearizability.CheckerFast), lab.Paxos, 1))
}

func TestScenarioNameDoesNotAffectRun(t *testing.T) {
	testflags.OnlySlow(t)
	forBases(t, func(t *testing.T, s lab.Scenario) {
		edits := append(sampled(settingEdits(s)), settingEdit("loss=0"))
		forEdits(t, s, edits, func(t *testing.T, e edit, edited lab.Scenario) {
			renamed := s
			renamed.Name = []string{"mine", "duels", "leader-crash"}[len(e.name)%3]
			renamed, err := e.apply(renamed)
			require.NoError(t, err)
			assert.Equal(t, runOf(edited), runOf(renamed))
		})
	})
}

func TestExplicitDefaultsDoNotAffectRun(t *testing.T) {
	testflags.OnlySlow(t)
	common := "servers=3 duration=2s latency=lognormal(1ms,0.3) sync=lognormal(1ms,0.5) cpu=0s loss=0 regions=none leader=any " +
		"election-timeout=150ms election-spread=150ms heartbeat=50ms reads=log write-quorum=majority batching=on pipelining=on pre-vote=on check-quorum=on " +
		"snapshot-every=0 snapshot-keep=0 backoff=on reorder-buffer=on early-requests=off additions=on terms=equal faults=" + sim.FaultText(shortCrash)
	own := map[string]string{
		"key-value": "clients=2 think=40ms client-backoff=0s deduplication=on",
		"queue":     "publish-rate=15 consumers=1 work-time=10ms work-distribution=exponential prefetch=1 lease=800ms push=on burst=0",
	}
	// These settings have no value that is equivalent to leaving them unset.
	without := []string{"rate", "read-share", "value-size", "client-timeout", "retries", "queue-limit", "overflow"}
	for name, settings := range own {
		s := bases(t)[name]
		var edits []edit
		for setting := range strings.FieldsSeq(common + " " + settings) {
			edits = append(edits, settingEdit(setting))
		}
		for _, setting := range s.Settable() {
			isRestated := slices.ContainsFunc(edits, func(e edit) bool { return e.things[0] == setting.Name })
			assert.True(t, isRestated || slices.Contains(without, setting.Name), "add the default value of %s to this test", setting.Name)
		}
		want := runOf(s)
		forEdits(t, s, append(edits, restatedFields(s)...), func(t *testing.T, _ edit, edited lab.Scenario) {
			assert.Equal(t, want, runOf(edited), name)
		})
	}
}

// restatedFields returns edits that assign each field the value that it already has in a run.
func restatedFields(s lab.Scenario) (all []edit) {
	for field, value := range reflect.ValueOf(lab.Run(s, lab.Paxos, 1).Scenario).Fields() {
		if field.IsExported() && !value.IsZero() {
			all = append(all, edit{name: field.Name, apply: func(s lab.Scenario) (lab.Scenario, error) {
				reflect.ValueOf(&s).Elem().FieldByIndex(field.Index).Set(value)
				return s, nil
			}})
		}
	}
	return all
}

func TestAllWaysToApplySettingAreEquivalent(t *testing.T) {
	testflags.OnlySlow(t)
	for _, setting := range lab.AllSettings() {
		assert.Contains(t, fieldOf, setting.Name)
	}
	forBases(t, func(t *testing.T, s lab.Scenario) {
		forEdits(t, s, sampled(settingEdits(s)), func(t *testing.T, e edit, with lab.Scenario) {
			want := runOf(with)
			name, value, _ := strings.Cut(e.name, "=")

			set := s
			set.Set = map[string]string{name: value}
			assert.Equal(t, want, runOf(set), "Set")

			// In the World field, zero loss is indistinguishable from an unset value, so only the
			// setting can override the loss of the lossy scenario.
			if path := fieldOf[name]; path != "" && !(s.Name == "lossy" && e.name == "loss=0") {
				field := s
				reflect.ValueOf(&field).Elem().FieldByName(path).Set(reflect.ValueOf(with).FieldByName(path))
				assert.Equal(t, want, runOf(field), "field assignment")
			}
			if s.Name != "" {
				command, err := lookup.Scenario(s.Name, append(slices.Clip(lighter[s.Name]), e.name))
				require.NoError(t, err)
				r := lab.Run(command, lab.Paxos, 1)
				assert.Equal(t, want, meaningOf(r), "--set")
				link, err := recording.ParseLink(r.Link())
				require.NoError(t, err)
				linked, _, err := link.Setting()
				require.NoError(t, err)
				assert.Equal(t, want, runOf(linked), "link")
			}
		})
	})
}

// Each queue setting must be equivalent to the corresponding argument of Queues.Scenario.
func TestQueueSettingsMatchScenarioArguments(t *testing.T) {
	testflags.OnlySlow(t)
	type parts struct {
		mq.QueueOptions
		lab.Producer
		consumers []lab.Consumer
	}
	scenario := func(change func(*parts)) lab.Scenario {
		p := parts{Producer: lab.Producer{Queue: "jobs", Rate: 30}, consumers: []lab.Consumer{{Queue: "jobs", Work: 20 * milli}}}
		change(&p)
		clients := []lab.QueueClient{p.Producer}
		for _, c := range p.consumers {
			clients = append(clients, c)
		}
		return lab.Queues{"jobs": p.QueueOptions}.Scenario(clients...).WithFaults(sim.Schedule{shortCrash})
	}
	for settings, change := range map[string]func(*parts){
		"publish-rate=8":               func(p *parts) { p.Rate = 8 },
		"consumers=2":                  func(p *parts) { p.consumers = slices.Repeat(p.consumers, 2) },
		"work-time=5ms":                func(p *parts) { p.consumers[0].Work = 5 * milli },
		"work-distribution=constant":   func(p *parts) { p.consumers[0].ConstantWork = true },
		"prefetch=4":                   func(p *parts) { p.consumers[0].Prefetch = 4 },
		"lease=100ms":                  func(p *parts) { p.Lease = 100 * milli },
		"queue-limit=2":                func(p *parts) { p.MaxLength = 2 },
		"queue-limit=2 overflow=drop":  func(p *parts) { p.MaxLength, p.Overflow = 2, mq.DropHead },
		"queue-limit=2 overflow=block": func(p *parts) { p.MaxLength, p.Overflow = 2, mq.RejectPublish },
	} {
		with, err := scenario(func(*parts) {}).With(strings.Fields(settings)...)
		require.NoError(t, err)
		assert.Equal(t, runOf(scenario(change)), runOf(with), settings)
	}
}

func TestEditsCommute(t *testing.T) {
	testflags.OnlySlow(t)
	forBases(t, func(t *testing.T, s lab.Scenario) {
		for _, pair := range sampled(pairsOf(t, s, 200)) {
			forEdits(t, s, []edit{both(pair[0], pair[1])}, func(t *testing.T, _ edit, edited lab.Scenario) {
				reversed, err := both(pair[1], pair[0]).apply(s)
				if err != nil {
					t.Skip(err) // one edit is valid only after the other
				}
				assert.Equal(t, runOf(edited), runOf(reversed))
			})
		}
	})
}

// Few pairs of settings interact, so a sample would miss them. This test performs no runs, which
// makes it cheap enough to try every pair.
func TestAllSettingsCommute(t *testing.T) {
	testflags.OnlySlow(t)
	forBases(t, func(t *testing.T, s lab.Scenario) {
		values := func(s lab.Scenario) []any { return []any{s.Servers, s.World, s.Clients, s.Settings, s.Duration} }
		var all []edit
		for _, setting := range s.Settable() {
			all = append(all, settingEdit(setting.Name+"="+setting.Examples[1]))
		}
		for i, a := range all {
			for _, b := range all[:i] {
				edited, err := both(a, b).apply(s)
				reversed, reversedErr := both(b, a).apply(s)
				if err == nil && reversedErr == nil && !a.changes(b.things...) {
					require.Equal(t, values(edited), values(reversed), "%s and %s", a.name, b.name)
				}
			}
		}
	})
}

// seenBy passes s to an entry point such as lab.Test, and returns the result of seed 1, which it
// captures with the Bites callback.
func seenBy(t *testing.T, s lab.Scenario, enter func(lab.Scenario)) *lab.Result {
	var seen atomic.Pointer[lab.Result]
	s.Protocols = []lab.Protocol{lab.Paxos}
	s.Seeds = 1
	s.AllowNoEvidence = true
	s.Promises = nil
	s.Bites = func(r *lab.Result) error {
		if r.Seed == 1 {
			seen.Store(r)
		}
		return nil
	}
	enter(s)
	require.NotNil(t, seen.Load())
	return seen.Load()
}

func TestEntryPointsAgree(t *testing.T) {
	testflags.OnlySlow(t)
	forBases(t, func(t *testing.T, s lab.Scenario) {
		s.Transfers = time.Hour // TransfersUntil requires Transfers
		forEdits(t, s, sampled(allEdits(t, s)), func(t *testing.T, _ edit, s lab.Scenario) {
			s = s.WithChecker(linearizability.CheckerFast)
			r := lab.Run(s, lab.Paxos, 1)
			if r.Verdict != linearizability.VerdictOK {
				require.NotEmpty(t, r.TooSlow, "%v %v", r.Violation, r.Err)
				t.Skip("the run is too slow for lab.Test to reach a verdict")
			}
			want := meaningOf(r)
			assert.Equal(t, want, meaningOf(seenBy(t, s, func(s lab.Scenario) { lab.Test(t, s) })), "Test")
			assert.Equal(t, want, meaningOf(lab.Run(r.Scenario, r.Protocol, 1)), "the result's scenario")
			recorded, _ := lab.Record(s, lab.Paxos, 1)
			assert.Equal(t, want, meaningOf(recorded), "the player")

			// Studies and replays add no recovery time, so compare only their events.
			studied := seenBy(t, s, func(s lab.Scenario) {
				_, err := study.Run(t.Context(), study.Study{Scenario: s, Seeds: study.FewestSeeds}, 1, nil)
				require.NoError(t, err)
			})
			assert.Equal(t, r.Fingerprint, studied.Fingerprint, "a study")
			assert.Len(t, studied.Operations, len(r.Operations), "a study")
			assert.Equal(t, r.Fingerprint, r.Freeze().Run(s, lab.Paxos).Fingerprint, "a replay")
		})
	})
}

// A test that specifies no faults must generate the same swarm whether a setting comes from With or
// from Set.
func TestWithAndSetGenerateSameSwarm(t *testing.T) {
	testflags.OnlySlow(t)
	edits := append(sampled(settingEdits(lab.Scenario{})), settingEdit("servers=3"), settingEdit("crash=off"))
	edits = slices.DeleteFunc(edits, func(e edit) bool { return e.changes("faults", "leader", "write-quorum") })
	forEdits(t, lab.Scenario{}, edits, func(t *testing.T, e edit, with lab.Scenario) {
		name, value, _ := strings.Cut(e.name, "=")
		test := func(s lab.Scenario) { lab.Test(t, s.WithChecker(linearizability.CheckerFast)) }
		got := seenBy(t, with, test)
		assert.NotEmpty(t, got.Faults)
		assert.Equal(t, meaningOf(seenBy(t, lab.Scenario{Set: map[string]string{name: value}}, test)), meaningOf(got))
	})
}

func TestLaterEditsOverrideSet(t *testing.T) {
	s, err := lab.Scenario{Set: map[string]string{"servers": "5", "faults": "none", "duration": "1s"}}.With("servers=4")
	require.NoError(t, err)
	s = s.WithFaults(sim.Schedule{shortCrash})
	r := lab.Run(s, lab.Raft, 1)
	assert.Equal(t, 4, r.Scenario.Servers)
	assert.Equal(t, 1, r.Stats.Crashes)

	s.Set["servers"] = "3"
	assert.Equal(t, 3, lab.Run(s, lab.Raft, 1).Scenario.Servers)
}

func TestDefaultDurationCoversAllFaults(t *testing.T) {
	queue := lab.Queues{"jobs": {}}.Scenario(lab.Producer{Queue: "jobs", Rate: 5}, lab.Consumer{Queue: "jobs"})
	for _, s := range []lab.Scenario{{Clients: []lab.Load{{Rate: 5}}}, queue} {
		for _, end := range []time.Duration{0, 21 * second} {
			late := sim.Crash{Span: sim.Between(20*second, end), Target: sim.Leader}
			want := runOf(s.WithFaults(sim.Schedule{late}))
			assert.Greater(t, want.Duration, 21*second)
			s.Faults = listed(late)
			assert.Equal(t, want, runOf(s))
		}
	}
}

func TestVaryMayReturnSwarm(t *testing.T) {
	swarm, err := lab.ByName("swarm")
	require.NoError(t, err)
	assert.Equal(t, runOf(swarm), runOf(lab.Scenario{Vary: func(uint64) lab.Scenario { return swarm }}))

	swarm.Servers = 3
	assert.Contains(t, fmt.Sprint(lab.Run(swarm, lab.Raft, 1).Evidence().Ignored), "Servers had no effect")
}

func varying(s lab.Scenario) lab.Scenario {
	return lab.Scenario{Vary: func(uint64) lab.Scenario { return s }}
}

func TestFieldsIgnoredBecauseOfVaryAreReported(t *testing.T) {
	testflags.OnlySlow(t)
	forBases(t, func(t *testing.T, s lab.Scenario) {
		assert.Equal(t, runOf(s), runOf(varying(varying(s))))

		beside := varying(s)
		beside.Faults = listed(otherFault)
		assert.Contains(t, fmt.Sprint(lab.Run(beside, lab.Raft, 1).Evidence().Ignored), "were replaced by the Faults that Vary returns")

		s.Invariants = harmless.Invariants
		assert.Contains(t, fmt.Sprint(lab.Run(varying(s), lab.Raft, 1).Evidence().Ignored), "Invariants had no effect")
		_, err := varying(s).ForStudy()
		assert.ErrorContains(t, err, "set it in the outer scenario")
	})
}

func TestNegativeLoadIsRejected(t *testing.T) {
	for field, load := range map[string]lab.Load{"rate": {Rate: -1}, "sessions": {Sessions: -1}, "think": {Sessions: 1, Think: -1}} {
		assert.ErrorContains(t, lab.Run(lab.Scenario{Clients: []lab.Load{load}}, lab.Raft, 1).Err, field)
	}
}

// Assigning a field the value that it already contains has no effect. The doc comment of
// Scenario.With describes this limitation and its workaround.
func TestAssigningCurrentValueHasNoEffect(t *testing.T) {
	duration := func(settings ...string) time.Duration {
		s, err := lab.Scenario{Clients: []lab.Load{{Rate: 1}}, Schedule: sim.Schedule{}}.With(settings...)
		require.NoError(t, err)
		s.Schedule = sim.Schedule{sim.Crash{Span: sim.Between(20*second, 21*second), Target: sim.Leader}}
		s.Duration = 12 * second
		return lab.Run(s, lab.Raft, 1).Scenario.Duration
	}
	require.Greater(t, duration("latency=5ms"), 21*second)
	require.Equal(t, 12*second, duration("latency=5ms", "duration=12s"))
}

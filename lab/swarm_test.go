package lab_test

import (
	"context"
	"encoding/json"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/testing/testflags"
	"quorumlab/internal/text/shell"
	"quorumlab/lab"
	"quorumlab/lab/internal/swarm"
	"quorumlab/linearizability"
	"quorumlab/sim"
)

func TestSwarmConfigRoundTripsThroughJSON(t *testing.T) {
	kinds := map[string]bool{}
	for seed := range uint64(200) {
		c := swarm.DrawSwarm(seed)
		require.NoError(t, c.Validate())
		text, err := json.Marshal(c)
		require.NoError(t, err)
		var read lab.Swarm
		require.NoError(t, json.Unmarshal(text, &read))
		require.Equal(t, c, read, "seed %d", seed)
		assert.Equal(t, c, swarm.DrawSwarm(seed))

		var fields map[string]any
		require.NoError(t, json.Unmarshal(text, &fields))
		for name, value := range fields {
			if text, ok := value.(string); ok && strings.Contains(text, "/") {
				kinds[name] = true
			}
		}
	}
	assert.Greater(t, len(kinds), 15, "each kind of fault must be enabled for some seed")
}

func TestSwarmParsesSettings(t *testing.T) {
	testflags.OnlySlow(t)
	for _, c := range []struct {
		field, value string
		want         string // substring of the error, or empty if the value is valid
	}{
		{"servers", "5", ""},
		{"crash", "2s/500ms", ""},
		{"crash", "off", ""},
		{"latency", "uniform(1ms,3ms)", ""},
		{"latency", "5ms", ""},
		{"shuffleTies", "true", ""},
		{"think", "20ms", ""},
		{"servers", "five", "servers"},
		{"servers", "0", "servers: 0 is not between 1 and 15"},
		{"loss", "1.5", "loss: 1.5 is not between 0 and 1"},
		{"crash", "2s", `invalid value "2s"; want "off", or a mean interval`},
		{"crash", "-2s/1s", `invalid value "-2s/1s"; want "off"`},
		{"latency", "slow", "not a distribution"},
		{"latency", "uniform(3ms,1ms)", "upper bound is less"},
		{"weather", "5", `unknown setting "weather"; want one of servers, clients`},
		{"sevrers", "5", `unknown setting "sevrers"; did you mean servers?`},
		{"Servers", "5", `unknown setting "Servers"`},
		{"servers", "null", `servers: invalid value "null"`},
		{"clients", "0", ""}, // valid, because an open-loop client can still issue requests
	} {
		t.Run(c.field+"="+c.value, func(t *testing.T) {
			set := map[string]string{c.field: c.value, "openRate": "20"}
			s, err := lab.SwarmScenario(set)
			if c.want != "" {
				require.ErrorContains(t, err, c.want)
				return
			}
			require.NoError(t, err)
			r := lab.Run(s, lab.Raft, 1)
			config, err := json.Marshal(r.Scenario.Config)
			require.NoError(t, err)
			var fields map[string]any
			require.NoError(t, json.Unmarshal(config, &fields))
			got, err := json.Marshal(fields[c.field])
			require.NoError(t, err)
			want := c.value
			if want == "5ms" {
				want = "constant(5ms)"
			}
			assert.Equal(t, want, strings.Trim(string(got), `"`))
			assert.Contains(t, r.Command(), " "+shell.Line("--set", c.field+"="+c.value))
		})
	}
}

// A user-specified setting takes precedence over randomly generated values. If two user-specified
// settings conflict, the error must name both.
func TestSwarmRejectsOnlyConflictingSettings(t *testing.T) {
	testflags.OnlySlow(t)
	settings := map[string]string{
		"changes": "300ms", "flexibleQuorums": "true", "noPreVote": "true", "noCheckQuorum": "true", "reads": "lease",
		"stopToChange": "true", "clockSkew": "3s/1s", "clockJump": "3s/1s", "plain": "true", "openRate": "50",
		"inFlight": "4", "clients": "0", "spares": "2", "oneByOne": "true",
	}
	apart := map[string]bool{
		"changes flexibleQuorums": true, "changes noPreVote": true, "noPreVote reads": true,
		"noCheckQuorum reads": true, "clockSkew reads": true, "clockJump reads": true,
	}
	seeds, runs := uint64(30), 12
	for a := range settings {
		for b := range settings {
			if a > b {
				continue
			}
			set := map[string]string{a: settings[a], b: settings[b]}
			s, err := lab.SwarmScenario(set)
			if apart[a+" "+b] {
				require.ErrorContains(t, err, a)
				require.ErrorContains(t, err, b)
				require.ErrorContains(t, err, "conflicts with")
				continue
			}
			require.NoError(t, err, "%v", set)
			for seed := range seeds {
				c := s.Vary(seed).Config.(lab.Swarm)
				require.NoError(t, c.Validate(), "%v", set)
				for _, field := range []string{a, b} {
					require.NoError(t, c.Set(field, settings[field]))
				}
				require.Equal(t, s.Vary(seed).Config, c, "user-specified values must be preserved")
			}
		}
	}
	for _, field := range []string{"reads", "noPreVote", "noCheckQuorum"} { // servers fail to boot if these options are combined incorrectly
		s, err := lab.SwarmScenario(map[string]string{field: settings[field], "duration": "300ms", "recovery": "1s"})
		require.NoError(t, err)
		for _, p := range lab.Protocols() {
			sweep := lab.RunSeeds(t.Context(), s, p, 1, runs, func(*lab.Sweep) {})
			require.Equal(t, runs, sweep.OK, "%s=%s on %s", field, settings[field], p.Name)
		}
	}
}

// A paused or slow server must later process its whole backlog. In a long run of the busy profile,
// that could exceed the recovery time, so the swarm omits these faults unless the user sets them.
func TestLongBusyRunsOmitPauses(t *testing.T) {
	for _, c := range []struct {
		duration string
		waits    bool
	}{{"2s", true}, {"30s", false}} {
		s, err := lab.SwarmScenario(map[string]string{"theme": "busy", "duration": c.duration})
		require.NoError(t, err)
		waits := false
		for seed := range uint64(50) {
			for _, f := range s.Vary(seed).Faults(nil, 3) {
				waits = waits || f.Kind() == "pause" || f.Kind() == "slow-cpu"
			}
		}
		require.Equal(t, c.waits, waits, c.duration)
	}
	s, err := lab.SwarmScenario(map[string]string{"theme": "busy", "duration": "30s", "pause": "1s/1s"})
	require.NoError(t, err)
	require.NotZero(t, s.Vary(1).Config.(lab.Swarm).Pause, "a user-specified pause must be preserved")
}

// Disabling one kind of fault must not change the other faults that a seed generates.
func TestSwarmFieldsAreIndependent(t *testing.T) {
	testflags.OnlySlow(t)
	crashes := 0
	faults := func(set map[string]string) (kept []string) {
		s, err := lab.SwarmScenario(set)
		require.NoError(t, err)
		for _, f := range lab.Run(s, lab.Paxos, 11).Faults {
			if f.Kind() == "crash" {
				crashes++
			} else {
				kept = append(kept, f.String())
			}
		}
		return kept
	}
	with := faults(map[string]string{"crash": "500ms/200ms", "crashAll": "3s/100ms"})
	require.NotZero(t, crashes, "the seed must generate a crash for the test to disable")
	without := faults(map[string]string{"crash": "off", "crashAll": "off"})
	assert.Equal(t, without, with)
	assert.NotEmpty(t, with)
}

// Only clock faults, disk faults and faults that silence a server or link may last until the end of
// a run. Faults that would leave a degraded leader in place must end. The test skips runs with a
// fault profile, because some profiles add permanent faults instead of healing the servers.
func TestOnlySomeFaultKindsArePermanent(t *testing.T) {
	testflags.OnlySlow(t)
	lasting := map[string]bool{}
	for _, name := range []string{"swarm", "queue-swarm"} {
		all, err := lab.ByName(name)
		require.NoError(t, err)
		for seed := range uint64(500) {
			s := all.Vary(seed)
			if c, ok := s.Config.(lab.Swarm); ok && c.Theme != lab.NoTheme {
				continue
			}
			for _, f := range s.Faults(nil, s.Servers) {
				_, end := f.Window()
				if p, ok := f.(sim.Partition); end == 0 && ok {
					require.NotEqual(t, sim.Clients, p.Other, "seed %d", seed)
				}
				if end == 0 {
					lasting[f.Kind()] = true
				}
			}
		}
	}
	kinds := slices.Collect(maps.Keys(lasting))
	assert.Subset(t, kinds, []string{
		"crash", "pause", "partition", "shape", "clog", "clock-skew", "clock-strobe",
		"disk-errors", "failed-sync", "full-disk", "wipe",
	})
	for _, kind := range []string{
		"bandwidth", "bit-rot", "clock-drift", "clock-jump", "constrained-election", "disturbance", "downfall", "echo", "expiry", "filter",
		"flapping", "heal", "lost-write", "lying-disk", "misdirected-write", "restart", "slow-cpu", "slow-disk", "slow-network", "stale-file",
	} {
		assert.NotContains(t, kinds, kind)
	}
}

func TestNemesisRepeatAndCompose(t *testing.T) {
	crash := lab.Repeat("crash", lab.Often{Every: time.Second, For: 100 * time.Millisecond}, 0.5, crashOne)
	pause := lab.Repeat("pause", lab.Often{Every: time.Second, For: 100 * time.Millisecond}, 0, crashOne)
	both := lab.Compose(crash, pause)
	const until = 1000 * time.Second
	schedule := crash(1, until)
	require.NoError(t, schedule.Validate())
	assert.InDelta(t, 1000, len(schedule), 150, "there must be about one fault per second")
	lingering := 0
	for _, f := range schedule {
		start, end := f.Window()
		assert.Less(t, start, until)
		if end == 0 {
			lingering++
		}
	}
	assert.InDelta(t, 500, lingering, 100)
	assert.Equal(t, schedule, crash(1, until))
	assert.NotEqual(t, schedule, crash(2, until))
	assert.Equal(t, append(append(sim.Schedule{}, schedule...), pause(1, until)...), both(1, until))
	assert.Empty(t, lab.Repeat("x", lab.Often{}, 0, crashOne)(1, until))
}

func TestRunSeeds(t *testing.T) {
	testflags.OnlySlow(t)
	s, err := lab.SwarmScenario(map[string]string{"duration": "2s", "recovery": "3s"})
	require.NoError(t, err)
	calls := 0
	sweep := lab.RunSeeds(t.Context(), s, lab.Raft, 5, 8, func(w *lab.Sweep) {
		calls++
		assert.Equal(t, calls, w.Seeds)
	})
	assert.Equal(t, 8, sweep.OK)
	assert.Equal(t, linearizability.VerdictOK, sweep.Verdict())
	var operations, crashes int
	for seed := uint64(5); seed < 13; seed++ {
		r := lab.Run(s, lab.Raft, seed)
		operations += r.Summary().Operations.OK
		crashes += r.Stats.Crashes
	}
	assert.Equal(t, operations, sweep.Operations.OK)
	assert.Equal(t, crashes, sweep.Crashes)

	cancelled, cancel := context.WithCancel(t.Context())
	few := lab.RunSeeds(cancelled, s, lab.Raft, 1, 1000, func(w *lab.Sweep) { cancel() })
	assert.Less(t, few.Seeds, 10, "a cancelled sweep must stop early and return partial results")
	assert.Equal(t, few.Seeds, few.OK)
}

// Only a minority of the servers is running, so no leader is elected and every seed must fail.
func TestSweepReportsFailures(t *testing.T) {
	s, err := lab.ByName("steady")
	require.NoError(t, err)
	s = s.WithFaults(sim.Schedule{
		sim.Crash{Span: sim.Span{Start: 1}, Target: "S1+S2+S3"},
		sim.Heal{Instant: sim.At(time.Second), Target: "S4+S5+" + sim.Clients},
	})
	s.Due = 4 * time.Second // the healed minority cannot meet this deadline
	sweep := lab.RunSeeds(t.Context(), s, lab.Paxos, 1, 3, func(*lab.Sweep) {})
	assert.Equal(t, 3, sweep.Violations)
	assert.Equal(t, []uint64{1, 2, 3}, sweep.FailedSeeds)
	require.Len(t, sweep.Failures, 3)
	assert.Contains(t, sweep.Failures[0].Violation, "Liveness")
	assert.Equal(t, linearizability.VerdictViolation, sweep.Verdict())
}

func TestWithScheduleFile(t *testing.T) {
	s, err := lab.ByName("steady")
	require.NoError(t, err)
	path := filepath.Join(t.TempDir(), "faults.json")
	require.NoError(t, os.WriteFile(path, []byte(`{"version":1,"faults":[{"kind":"crash","start":"2s","end":"9s","target":"leader"}]}`), 0o644))
	replayed, err := s.WithScheduleFile(path)
	require.NoError(t, err)
	r := lab.Run(replayed, lab.Raft, 1)
	assert.Equal(t, linearizability.VerdictOK, r.Verdict, r.Violation)
	assert.Equal(t, 1, r.Stats.Crashes)
	assert.GreaterOrEqual(t, r.LeaderChanges(), 1)
	assert.GreaterOrEqual(t, r.Length, 14*time.Second, "the run must last long enough for the service to recover")
	assert.Contains(t, r.Command(), shell.Line("--schedule", path))

	require.NoError(t, os.WriteFile(path, []byte(`{"version":1,"faults":[{"kind":"crush","start":"2s"}]}`), 0o644))
	_, err = s.WithScheduleFile(path)
	assert.ErrorContains(t, err, "fault 1")
	assert.ErrorContains(t, err, `"crush"`)
	_, err = s.WithScheduleFile(path + "x")
	assert.ErrorIs(t, err, os.ErrNotExist)
}

// Running a seed again with its saved fault schedule must produce the same run.
func TestSavedScheduleReproducesRun(t *testing.T) {
	testflags.OnlySlow(t)
	s, err := lab.ByName("swarm")
	require.NoError(t, err)
	r := lab.Run(s, lab.Raft, 8)
	text, err := json.Marshal(r.Faults)
	require.NoError(t, err)
	schedule, err := sim.ReadSchedule(strings.NewReader(string(text)))
	require.NoError(t, err)
	again := lab.Run(s.WithFaults(schedule), lab.Raft, 8)
	assert.Equal(t, r.Summary().Fingerprint, again.Summary().Fingerprint)
}

func crashOne(_ *rand.Rand, span sim.Span) sim.Fault {
	return sim.Crash{Span: span, Target: sim.AnyOne}
}

// faultMatchers maps a swarm field to a function that recognizes the faults that the field controls.
// Fields that are not listed are named after their fault kind; for example, slowCpu controls slow-cpu.
var faultMatchers = map[string]func(f sim.Fault) bool{
	"crashAll": func(f sim.Fault) bool { c, ok := f.(sim.Crash); return ok && c.Target == sim.All },
	"oneWay": func(f sim.Fault) bool {
		cut, _ := f.(sim.Partition)
		return cut.Direction != sim.BothWays && !isClient(cut.Side) && cut.Other != sim.Clients
	},
	"cutClients":   func(f sim.Fault) bool { cut, _ := f.(sim.Partition); return cut.Other == sim.Clients },
	"clientCut":    func(f sim.Fault) bool { cut, _ := f.(sim.Partition); return isClient(cut.Side) },
	"clientCrash":  func(f sim.Fault) bool { c, _ := f.(sim.Crash); return isClient(c.Target) },
	"clientPause":  func(f sim.Fault) bool { p, _ := f.(sim.Pause); return isClient(p.Target) },
	"byType":       ofKind("filter"),
	"lowBandwidth": ofKind("bandwidth"),
}

func isClient(t sim.Target) bool { return strings.HasPrefix(string(t), "C") }

func ofKind(kind string) func(f sim.Fault) bool {
	return func(f sim.Fault) bool { return strings.EqualFold(strings.ReplaceAll(f.Kind(), "-", ""), kind) }
}

// A disabled fault must not appear in any schedule, whichever profile and other faults the swarm
// chooses. The test also checks that the fault does appear by default.
func TestDisabledFaultIsNeverGenerated(t *testing.T) {
	testflags.OnlySlow(t)
	const seeds = 150
	for name, swarm := range map[string]func(map[string]string) (lab.Scenario, error){
		"swarm": lab.SwarmScenario, "queue-swarm": lab.QueueSwarmScenario,
	} {
		drawn, err := swarm(nil)
		require.NoError(t, err)
		var usual sim.Schedule
		for seed := range uint64(seeds) {
			usual = append(usual, scheduleOf(drawn, seed)...)
		}
		for _, field := range faultFields(t, drawn) {
			t.Run(name+"/"+field, func(t *testing.T) {
				is := faultMatchers[field]
				if is == nil {
					is = ofKind(field)
				}
				s, err := swarm(map[string]string{field: "off"})
				require.NoError(t, err)
				for seed := range uint64(seeds) {
					assert.False(t, slices.ContainsFunc(scheduleOf(s, seed), is), "seed %d", seed)
				}
				never := name == "queue-swarm" && (field == "wipe" || field == "lyingDisk")
				assert.Equal(t, !never, slices.ContainsFunc(usual, is), "presence of the fault in the default schedules")
			})
		}
	}
}

// If every fault that stops a server is disabled, no server may crash, so a diskless protocol keeps
// its state. Seeds 5 and 18 have profiles that normally crash leaders.
func TestDisablingCrashFaultsKeepsServersUp(t *testing.T) {
	testflags.OnlySlow(t)
	s, err := lab.SwarmScenario(map[string]string{"crash": "off", "crashAll": "off", "downfall": "off", "wipe": "off", "restart": "off"})
	require.NoError(t, err)
	usual, err := lab.ByName("swarm")
	require.NoError(t, err)
	for _, seed := range []uint64{5, 18} {
		require.True(t, slices.ContainsFunc(scheduleOf(usual, seed), crashesLeaders), "seed %d no longer has a profile that crashes leaders", seed)
		r := lab.Run(s, lab.Raft, seed)
		assert.Zero(t, r.Stats.Crashes, "seed %d", seed)
		assert.Empty(t, r.Violation)
	}
	for _, theme := range []string{"deposed", "deaf"} {
		_, err = lab.SwarmScenario(map[string]string{"theme": theme, "partition": "off"})
		require.ErrorContains(t, err, "theme: "+theme+" conflicts with partition=off")
	}
}

func crashesLeaders(f sim.Fault) bool {
	downfall, ok := f.(sim.Downfall)
	return ok && downfall.By == sim.ByCrash
}

func scheduleOf(s lab.Scenario, seed uint64) sim.Schedule {
	varied := s.Vary(seed)
	return varied.Faults(rand.New(rand.NewPCG(seed, 0)), varied.Servers)
}

// faultFields returns the names of the configuration fields that specify how often a fault occurs.
func faultFields(t *testing.T, s lab.Scenario) (names []string) {
	seen := make(map[string]bool)
	for seed := range uint64(50) {
		text, err := json.Marshal(s.Vary(seed).Config)
		require.NoError(t, err)
		var fields map[string]any
		require.NoError(t, json.Unmarshal(text, &fields))
		for name, value := range fields {
			if text, ok := value.(string); ok && text == "off" && !seen[name] {
				seen[name] = true
				names = append(names, name)
			}
		}
	}
	return names
}

package lab

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/checkers/evidence"
	"quorumlab/internal/testing/testflags"
	"quorumlab/node"
	"quorumlab/rsm"
	"quorumlab/sim"
)

// ledByS1 returns a small scenario with the given space-separated faults, in which S1 wins the
// first election.
func ledByS1(t *testing.T, faults string) Scenario {
	s, err := smallWithFaults(t, strings.Fields(faults)...).With("leader=S1")
	require.NoError(t, err)
	return s
}

// withAblation returns a copy of s whose runs are repeated without each fault to determine
// whether the fault took effect, as they are in a test.
func withAblation(s Scenario) Scenario {
	s = s.WithFaultAblation()
	return s
}

// ineffectiveIn returns the indices of the faults that j reports as having had no effect.
func ineffectiveIn(j evidence.Judgement, faults sim.Schedule) (positions []int) {
	for i, f := range faults {
		if strings.Contains(strings.Join(j.Missing, "\n"), fmt.Sprintf("%q", f)) {
			positions = append(positions, i)
		}
	}
	return positions
}

const (
	cutS3  = "partition,start=1s,end=3s,side=S3,other=all+clients"
	lateS3 = "slow-network,start=1500ms,end=2s,target=S3,latency=20ms"
)

func TestAblationFindsIneffectiveFaults(t *testing.T) {
	for name, c := range map[string]struct {
		faults      string
		ineffective []int
		why         string
	}{
		"corruption, then a crash":  {faults: "bit-rot,at=1s,target=S3 crash,start=2s,end=3s,target=S3"},
		"a crash, then corruption":  {"crash,start=1s,end=2s,target=S3 bit-rot,at=3s,target=S3", []int{1}, "only when it restarts"},
		"corruption that is erased": {"bit-rot,at=1s,target=S3 wipe,start=2s,end=3s,target=S3", []int{0}, "exactly the same"},
		"lying disk":                {"lying-disk,start=1s,end=2s,target=S3", []int{0}, "Crash a targeted server"},
		"slow disk while paused":    {"pause,start=1s,end=3s,target=S3 slow-disk,start=2s,end=3s,target=S3,factor=9", []int{1}, "paused"},
		"delay behind a partition":  {cutS3 + " " + lateS3, []int{1}, "never took effect"},
		"mutual masking":            {faults: "crash,start=1s,end=3s,target=S3 crash,start=1s,end=3s,target=S3+S3"},
		"mutual masking and a delay": {
			cutS3 + " partition,start=1s,end=3s,side=S1+S2+clients,other=S3 " + lateS3, []int{2}, "never took effect",
		},
		"partition within a partition": {cutS3 + " clog,start=1500ms,end=2s,from=all,to=S3", []int{1}, "exactly the same"},
		"stale file that is read but tolerated": {
			faults: "stale-file,start=1s,end=3s,target=all,file=raft-vote-1 transfer,at=1500ms,target=S2 crash,start=2900ms,end=3200ms,target=all",
		},
		"negligible clock skew": {faults: "clock-skew,start=1s,end=2s,target=S3,by=1ns"},
		"reference to a masked fault": {
			"crash,start=1s,end=4s,target=S3 pause,start=2s,end=3s,target=S3 recovery,at=3500ms,target=pause@2s,of=power", []int{1}, "already down",
		},
	} {
		t.Run(name, func(t *testing.T) {
			r := Run(withAblation(ledByS1(t, c.faults)), Raft, 1)
			require.NoError(t, r.Err)
			require.Empty(t, r.Violation)
			j := evidence.Judge(r.Evidence(), evidence.Options{})
			assert.Equal(t, c.ineffective, ineffectiveIn(j, r.Faults), j)
			assert.Contains(t, j.String(), c.why)
			for _, i := range c.ineffective {
				assert.NotContains(t, j.Summary, r.Faults[i].Kind())
			}
		})
	}
}

// Once a fault has been shown to take effect, later runs must not repeat the ablation. The test
// counts server boots, which reveal how many times each run was repeated.
func TestAblationStopsOnceFaultTakesEffect(t *testing.T) {
	var boots atomic.Int64
	counted := Raft
	counted.Server = func(servers []node.ID, machine func() rsm.StateMachine, settings Settings) node.Factory {
		return func(env node.Env) node.Handler {
			boots.Add(1)
			return Raft.Server(servers, machine, settings)(env)
		}
	}
	s := smallWithFaults(t, "crash,start=1s,end=2s,target=S3")
	s.effects = new(effectLog)
	Run(s, counted, 1)
	first := boots.Swap(0)
	e := Run(s, counted, 1).Evidence()
	assert.EqualValues(t, 6, first-boots.Load(), "only the first run must be repeated: twice, with three servers, ending before S3 restarts")
	assert.True(t, e.Faults[0].Experiment.Differs)
}

func TestSweepReportsIneffectiveFaults(t *testing.T) {
	sweep := RunSeeds(t.Context(), ledByS1(t, cutS3+" clog,start=1500ms,end=2s,from=all,to=S3"), Raft, 1, 3, nil)
	assert.Equal(t, 3, sweep.Unknown)
	assert.Contains(t, sweep.Judgement.Summary, "3 partition faults took effect")
	assert.NotContains(t, sweep.Judgement.Summary, "clog")
}

func TestStudyWarnsAboutIneffectiveFaults(t *testing.T) {
	s, err := ledByS1(t, cutS3+" clog,start=1500ms,end=2s,from=all,to=S3").ForStudy()
	require.NoError(t, err)
	s = withAblation(s)
	j := evidence.Judge(Run(s, Raft, 1).Evidence(), evidence.Options{Study: true})
	assert.True(t, j.Passes(), "in a study, an ineffective fault must only cause a warning")
	assert.Contains(t, j.String(), "exactly the same")
	assert.True(t, s.effects.contains(Raft, parsed(t, cutS3)[0]))
}

// These are format strings for faults that can mask another fault. Each takes its target as an
// argument, and omits the time span.
const (
	byCrash     = "crash,target=%s"
	byPause     = "pause,target=%s"
	byPartition = "partition,side=%s,other=all+clients"
)

var (
	networkMasks = []string{byCrash, byPartition}
	processMasks = []string{byCrash, byPause}
	onlyCrash    = []string{byCrash}
)

const thenRestart = " crash,start=4500ms,end=5s,target=S3"

// maskable contains, for each kind of fault, an example that affects a victim between 2 s and
// 3 s. The example is followed by any other faults that it needs in order to take effect.
var maskable = map[string]struct {
	fields, victim string
	masks          []string
}{
	"crash":                {"$span,target=S3", "S3", onlyCrash},
	"pause":                {"$span,target=S3", "S3", processMasks},
	"slow-cpu":             {"$span,target=S3,perMessage=1ms", "S3", processMasks},
	"wipe":                 {"$span,target=S3", "S3", onlyCrash},
	"crash-point":          {"$span,target=C2,by=kill,length=100ms", "C2", onlyCrash},
	"downfall":             {"$span,by=pause,after=1ms,length=50ms transfer,at=2200ms,target=follower", "all", onlyCrash},
	"partition":            {"$span,side=S3", "S3", networkMasks},
	"flapping":             {"$span,side=S3,period=100ms", "S3", networkMasks},
	"shape":                {"$span,name=isolate-leader", "all", processMasks},
	"constrained-election": {"$span,lag=300ms", "all", onlyCrash},
	"disturbance":          {"$span,target=S3,loss=0.3", "S3", networkMasks},
	"slow-network":         {"$span,target=S3,latency=20ms", "S3", networkMasks},
	"bandwidth":            {"$span,target=S3,bytesPerSecond=20000", "S3", networkMasks},
	"clog":                 {"$span,from=all,to=S3", "S3", networkMasks},
	"filter":               {"$span,to=S3,drop=1", "S3", networkMasks},
	"restart":              {"$span,target=S3,types=replicated,probability=1,length=20ms", "S3", processMasks},
	"echo":                 {"$span,target=S3,probability=0.5,delay=100ms", "S3", networkMasks},
	"bare-quorums":         {"$span,probability=1,types=replicate", "all", processMasks},
	"stragglers":           {"$span,probability=0.3", "all", processMasks},
	"one-message":          {"$span,from=all,to=S3,is=lost", "S3", networkMasks},
	"clock-skew":           {"$span,target=S3,by=100ms", "S3", processMasks},
	"clock-drift":          {"$span,target=S3,rate=0.05", "S3", onlyCrash},
	"clock-jump":           {"at=2s,target=S3,by=1s", "S3", onlyCrash},
	"clock-strobe":         {"$span,target=S3,by=20ms,every=20ms", "S3", processMasks},
	"slow-disk":            {"$span,target=S3,factor=20", "S3", processMasks},
	"full-disk":            {"$span,target=S3", "S3", processMasks},
	"disk-errors":          {"$span,target=S3,write=0.5", "S3", processMasks},
	"failed-sync":          {"$span,target=S3", "S3", processMasks},
	"lying-disk":           {"$span,target=S3 crash,start=2900ms,end=3200ms,target=S3", "S3", processMasks},
	"lost-write":           {"$span,target=S3,probability=0.5" + thenRestart, "S3", processMasks},
	"stale-file":           {"$span,target=S3,file=raft-vote-1 transfer,at=2200ms,target=follower" + thenRestart, "S3", processMasks},
	"misdirected-write":    {"$span,target=S3,probability=0.5" + thenRestart, "S3", processMasks},
	"bit-rot":              {"at=2s,target=S3" + thenRestart, "S3", []string{"wipe,target=%s"}},
	"transfer":             {"at=2s,target=S3", "S3", []string{"transfer,target=%s"}},
	"membership":           {"at=2s,members=S1+S2+S4", "S1+S2+S4", []string{"membership,members=%s"}},
	"expiry":               {"at=2s,target=S3", "S3", onlyCrash},
	"request":              {"at=2s,from=C1", "C1", onlyCrash},
	"drop":                 {"at=2s,from=all,to=S3 slow-network,start=1500ms,end=3s,latency=60ms", "S3", networkMasks},
	"action":               {"at=2s,target=C1,do=publish+work+book", "C1", onlyCrash},
	"recovery":             {"at=2s,target=S3,of=power pause,start=1500ms,end=3s,target=S3", "S3", []string{"heal,target=%s"}},
}

// masksOf returns two versions of a masking fault. The first masks a fault of the given kind on
// the victim, and the second does not.
func masksOf(kind, mask, victim string) (hides, spares string) {
	f := fmt.Sprintf(mask, victim)
	switch kind {
	case "transfer":
		return f + ",at=1s", "transfer,target=follower,at=4s"
	case "membership":
		return f + ",at=1s", "membership,members=S1+S2+S3,at=4s"
	case "recovery":
		return f + ",at=1s", f + ",at=4s"
	case "bit-rot": // a wipe hides the corruption unless the server has restarted first
		return f + ",start=3s,end=4s", f + ",start=5200ms,end=5500ms"
	case "clock-drift", "clock-jump", "wipe": // the effect outlasts any temporary outage
		return f + ",start=1s", f + ",start=4s"
	}
	return f + ",start=1s,end=4s", f + ",start=3500ms,end=3800ms"
}

// TestMaskedFaultsAreReported combines every kind of fault with each fault that can mask it.
// Each pair runs twice: once timed so that the fault is masked, and once so that it is not.
func TestMaskedFaultsAreReported(t *testing.T) {
	testflags.OnlySlow(t)
	for _, kind := range slices.Sorted(maps.Keys(faultCases)) {
		if faultCases[kind].cannot == alwaysWorks {
			continue
		}
		c, found := maskable[kind]
		require.True(t, found, "add %s to maskable", kind)
		fields := strings.ReplaceAll(c.fields, "$span", "start=2s,end=3s")
		for _, mask := range c.masks {
			hides, spares := masksOf(kind, mask, c.victim)
			for _, other := range []string{hides, spares} {
				t.Run(kind+"/"+other, func(t *testing.T) {
					s, name := scenarioWithFaultKind(t, kind, fields+" "+other)
					s.Duration = 7 * time.Second
					s.outsideOnly = strings.Contains(kind+mask, "wipe") // a wiped server forgets its vote
					s, err := s.With("leader=S1")
					require.NoError(t, err)
					sweep := RunSeeds(t.Context(), s, Raft, 1, 3, nil)
					require.NotNil(t, sweep.Judgement, "%v", sweep.Failures)
					if other == hides {
						assert.Contains(t, strings.Join(sweep.Judgement.Missing, "\n"), name, sweep.Judgement)
					} else {
						assert.Empty(t, sweep.Judgement.Missing)
					}
				})
			}
		}
	}
}

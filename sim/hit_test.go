package sim

import (
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/testing/testflags"
	"quorumlab/node"
)

// TestHealthyServersDuringEachFault checks which servers are reported as healthy during each fault, in a world of five
// servers and two clients.
func TestHealthyServersDuringEachFault(t *testing.T) {
	for text, want := range map[string]Target{
		"crash,target=S1":                       "S2+S3+S4+S5",
		"pause,target=S2+S3+S4":                 "S1+S5",
		"partition,side=S1+S2":                  "S3+S4+S5",
		"partition,side=S5,direction=outward":   "S1+S2+S3+S4",
		"disturbance,target=S1,loss=1":          "S2+S3+S4+S5",
		"filter,from=S1,drop=1":                 "S2+S3+S4+S5",
		"filter,from=S1,drop=1,types=Vote":      "",
		"partition,side=S5,direction=inward":    "",
		"partition,side=S1,other=S2":            "",
		"partition,side=S1+C1":                  "",
		"flapping,side=S1,period=10s":           "",
		"slow-disk,target=S1,perSync=1s":        "",
		"downfall,by=crash,after=1ms,length=1s": "",
	} {
		f, err := ParseFault(text + ",start=1s,end=3s")
		require.NoError(t, err)
		w := idleWorld(t)
		w.Inject(Schedule{f})
		require.NoError(t, w.Run(4*time.Second))
		healthy, _ := want.Machines()
		all := []node.ID{1, 2, 3, 4, 5}
		var slowed []node.ID
		if f.Kind() == "slow-disk" { // the only fault in the table that merely slows servers down
			slowed = all
		}
		breaksLink := TraitsOf(f).Affects == PartLinks
		assert.Equal(t, []Period{
			{Until: time.Second, Healthy: all},
			{From: time.Second, Until: 3 * time.Second, Healthy: healthy, Disturbed: want == "", Slowed: slowed, BrokenLink: breaksLink},
			{From: 3 * time.Second, Until: 4 * time.Second, Healthy: all},
		}, w.Periods(), text)
	}
}

func TestFaultReportsAffectedMachinesOrWhyItHadNoEffect(t *testing.T) {
	for text, want := range map[string]struct {
		hit      Target
		obstacle string
	}{
		"pause,target=S2+C1":                        {hit: "S2+C1"},
		"partition,side=S3":                         {hit: "S3"},
		"filter,to=S4,types=rumour,delay=1ms":       {hit: "S4"},
		"filter,types=rumour,drop=1e-9":             {},
		"bandwidth,bytesPerSecond=1125899906842624": {},
		"filter,types=Rare,drop=1":                  {},
		"disk-errors,target=all,sync=1e-9":          {},
		"partition,side=all,other=leader":           {obstacle: "does not select any link"},
		"filter,from=S1,to=S1,drop=1":               {obstacle: "does not select any link"},
		"filter,types=Rumour,drop=1":                {obstacle: "Choose from: Rare, rumour."},
		"filter,to=S1":                              {obstacle: "all zero or neutral"},
		"stale-file,target=S1,file=rumors":          {obstacle: "Choose from: rumours."},
	} {
		f, err := ParseFault(text + ",start=10ms,end=200ms")
		require.NoError(t, err)
		w := newGossip(1, false)
		w.Branch(1, Schedule{f})
		require.NoError(t, w.Run(time.Second))
		got := w.Hits("Rare")[0]
		assert.Equal(t, want.hit, Machines(got.Machines...), text)
		assert.Equal(t, want.obstacle == "", got.Obstacle == "", text)
		assert.Contains(t, got.Obstacle, want.obstacle, text)
	}
}

// hitAmong runs a fault together with a crash of S3, once in each schedule order, and returns the
// fault's effect in both runs.
func hitAmong(t *testing.T, fault, crash string) (hits []Hit) {
	f, err := ParseFault(fault)
	require.NoError(t, err)
	down, err := ParseFault("crash,target=S3," + crash)
	require.NoError(t, err)
	for _, schedule := range []Schedule{{f, down}, {down, f}} {
		w := newGossip(1, false)
		w.Branch(1, schedule)
		require.NoError(t, w.Run(time.Second))
		for _, h := range w.Hits() {
			if h.Fault == f {
				hits = append(hits, h)
			}
		}
	}
	require.Len(t, hits, 2)
	return hits
}

func TestFaultTakesEffectOnlyOnRunningMachine(t *testing.T) {
	const span = ",start=200ms,end=400ms"
	for fault, meetsMessages := range map[string]bool{ // true if the fault affects messages that are in flight when it begins or ends
		"disturbance,target=S3,loss=0.5":          false,
		"disturbance,target=S3,reordering=0.5":    false,
		"filter,to=S3,drop=1":                     false,
		"bandwidth,target=S3,bytesPerSecond=1000": false,
		"clock-skew,target=S3,by=1s":              false,
		"clock-strobe,target=S3,by=1s,every=10ms": false,
		"slow-cpu,target=S3,perMessage=1ms":       false,
		"slow-disk,target=S3,perSync=1ms":         false,
		"pause,target=S3":                         false,
		"partition,side=S3":                       true,
		"flapping,side=S3,period=20ms":            true,
		"clog,from=all,to=S3":                     true,
		"slow-network,target=S3,latency=20ms":     true,
		"filter,to=S3,delay=20ms":                 true,
	} {
		isSampled := fault == "pause,target=S3" || fault == "partition,side=S3"
		if !isSampled && !testflags.Slow() {
			continue
		}
		idle := []string{"start=100ms,end=600ms", "start=100ms"}
		if !meetsMessages {
			idle = append(idle, span[1:])
		}
		for _, crash := range idle {
			for _, h := range hitAmong(t, fault+span, crash) {
				assert.Empty(t, h.Machines, "%s with a crash, %s", fault, crash)
				assert.NotEmpty(t, h.Miss, "%s with a crash, %s", fault, crash)
			}
		}
		for _, crash := range []string{"start=100ms,end=250ms", "start=350ms"} {
			for _, h := range hitAmong(t, fault+span, crash) {
				assert.NotEmpty(t, h.Machines, "%s with a crash, %s", fault, crash)
			}
		}
	}
}

func TestLingeringFaultAffectsMachineThatRestartsLater(t *testing.T) {
	for _, fault := range []string{
		"clock-drift,target=S3,rate=0.1,start=200ms,end=400ms",
		"clock-jump,target=S3,by=1s,at=200ms",
		"slow-network,target=S3,latency=500ms,start=200ms,end=400ms",
	} {
		assert.NotEmpty(t, hitAmong(t, fault, "start=100ms,end=600ms")[0].Machines, fault)
		assert.Empty(t, hitAmong(t, fault, "start=100ms")[0].Machines, fault)
	}
}

// hitsOf runs the gossip protocol with the given faults, and returns their effects.
func hitsOf(t *testing.T, prepare func(w *World), faults ...string) []Hit {
	var schedule Schedule
	for _, text := range faults {
		f, err := ParseFault(text)
		require.NoError(t, err)
		schedule = append(schedule, f)
	}
	w := newGossip(1, false)
	w.Branch(1, schedule)
	prepare(w)
	require.NoError(t, w.Run(time.Second))
	return w.Hits()
}

func TestWatchingLinksDoesNotCountAsFaultEffect(t *testing.T) {
	const unused = "partition,side=S1,other=S2,start=200000001ns,end=200000002ns"
	queries := 0
	hits := hitsOf(t, func(w *World) {
		w.WatchLinks(func(connected func(from, to node.ID) bool) {
			if !connected(1, 2) {
				queries++
			}
		})
	}, unused)
	assert.Equal(t, 1, queries)
	assert.Empty(t, hits[0].Machines)
}

func TestOnlyFilterThatDropsEverythingBreaksLink(t *testing.T) {
	for text, breaks := range map[string]bool{
		"filter,from=S1,to=S2,drop=1":                true,
		"filter,drop=1":                              true,
		"filter,from=S2,to=S1,drop=1":                false,
		"filter,drop=0.99":                           false,
		"filter,types=rumour,drop=1":                 false,
		"filter,delay=1s":                            false,
		"restart,target=S1,probability=1,length=1ms": false,
	} {
		var broken, cut []bool
		hitsOf(t, func(w *World) {
			w.WatchLinks(func(connected func(from, to node.ID) bool) { broken = append(broken, !connected(1, 2)) })
			w.WatchCuts(func(connected func(from, to node.ID) bool) { cut = append(cut, !connected(1, 2)) })
		}, text+",start=100ms,end=200ms")
		assert.Equal(t, breaks, slices.Contains(broken, true), text)
		assert.NotContains(t, cut, true, text)
		if breaks {
			assert.Equal(t, []bool{true, false}, broken, "%s must end", text)
		}
	}
}

func TestDiskEffectsAreAttributedToCorrectFault(t *testing.T) {
	for _, lying := range []string{"S1", "S3"} {
		hits := hitsOf(t, func(*World) {},
			"disk-errors,target=S1,sync=1e-9,start=100ms,end=400ms", "lying-disk,start=200ms,end=300ms,target="+lying)
		assert.Empty(t, hits[0].Machines, lying)
		assert.NotEmpty(t, hits[1].Machines, lying)
	}
}

func TestFaultsThatNoProcessObservesAreReported(t *testing.T) {
	const rot, restart = "bit-rot,target=S3,at=300ms", "crash,target=S3,start=400ms,end=500ms"
	for _, c := range []struct{ fault, other, want string }{
		{rot, restart, ""},
		{rot, "crash,target=S3,start=400ms", "only when it restarts"},
		{rot, "crash,target=S2,start=400ms,end=500ms", "only when it restarts"},
		{"lying-disk,target=S3,start=100ms,end=200ms", restart, "No server restarted without"},
		{"slow-cpu,target=S3,perMessage=1ms,start=200ms,end=300ms", "pause,target=S3,start=200ms,end=300ms", "paused"},
		{"slow-cpu,target=S3,perMessage=1ms,start=200ms,end=300ms", "pause,target=S3,start=250ms,end=300ms", ""},
	} {
		h := hitsOf(t, func(*World) {}, c.fault, c.other)[0]
		assert.Equal(t, c.want == "", h.Unnoticed == "", c)
		assert.Contains(t, h.Unnoticed, c.want, c)
	}
}

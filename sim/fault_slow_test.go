package sim

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"quorumlab/node"
)

// TestSlowCPU checks that the costs of overlapping faults add up, and that each fault samples its
// costs independently of the others.
func TestSlowCPU(t *testing.T) {
	slow := func(start, end time.Duration, cost Distribution) Fault {
		return SlowCPU{Between(start*ms, end*ms), "S1", cost}
	}
	require.Equal(t, []string{"0s start", "10ms 1", "13ms answer 1", "20ms 2", "25ms timer", "25ms answer 2", "30ms 3", "32ms answer 3"},
		calls(t, Config{Seed: 1}, 36*ms, Schedule{slow(5, 25, Constant(3*ms)), slow(15, 35, Constant(2*ms))}))

	costs := func(schedule Schedule) (all []int64) {
		w := New(Config{Seed: 1})
		w.AddServer(idle)
		w.Inject(schedule)
		require.NoError(t, w.Run(10*ms))
		for range 100 {
			all = append(all, w.machine(1).costOf("x"))
		}
		return all
	}
	a, b := slow(1, 0, Uniform(ms, 2*ms)), slow(2, 0, Exponential(3*ms))
	alone, other, both := costs(Schedule{a}), costs(Schedule{b}), costs(Schedule{b, a})
	for i := range both {
		require.Equal(t, alone[i]+other[i], both[i])
	}
	require.NotEqual(t, alone[0], alone[1])
	require.Equal(t, make([]int64, 100), costs(Schedule{Heal{At(5 * ms), "S1"}, a, b}))
}

// syncTimes returns how long each of ten syncs takes.
func syncTimes(t *testing.T, timing Distribution, faults ...Fault) (took []time.Duration) {
	t.Helper()
	w := New(Config{Seed: 1, Disk: DiskTiming{Sync: timing}})
	w.AddServer(probing(func(p *probe) {
		p.synced = func(s node.Sync, err error) {
			took = append(took, p.env.Now()%time.Second)
			require.NoError(t, err)
		}
	}))
	w.AddServer(idle)
	w.Inject(faults)
	for i := range 10 {
		callAt(w, time.Duration(i+1)*time.Second, 1, func(env node.Env) { env.Disk().Sync() })
	}
	require.NoError(t, w.Run(time.Minute))
	require.Len(t, took, 10)
	return took
}

// TestSlowDisk checks that Factor multiplies sync durations and PerSync adds to them, and that a
// fault doesn't disturb the random streams of the disk or of other faults.
func TestSlowDisk(t *testing.T) {
	timing, extra, more := Uniform(ms, 5*ms), Exponential(7*ms), Uniform(0, 9*ms)
	during, early := Between(3500*ms, 8500*ms), Between(0, 5500*ms) // syncs 4 to 8, and 1 to 5
	sound := syncTimes(t, timing)
	double := syncTimes(t, timing, SlowDisk{Span: during, Target: "S1", Factor: 2})
	longer := syncTimes(t, timing, SlowDisk{Span: during, Target: "S1", PerSync: extra})
	other := syncTimes(t, timing, SlowDisk{Span: early, Target: "S1", PerSync: more})
	both := syncTimes(t, timing, SlowDisk{Span: early, Target: "S1", PerSync: more}, SlowDisk{Span: during, Target: "S1", PerSync: extra})
	require.Equal(t, sound, syncTimes(t, timing, SlowDisk{Span: during, Target: "S2", Factor: 9}))
	require.Equal(t, sound, syncTimes(t, timing, SlowDisk{Span: during, Target: "S1"}))
	distinct := map[time.Duration]bool{}
	for i := range sound {
		n := i + 1
		extraHere := longer[i] - sound[i]
		if n < 4 || n > 8 {
			require.Equal(t, sound[i], double[i])
			require.Zero(t, extraHere)
		} else {
			require.Equal(t, 2*sound[i], double[i])
			require.Positive(t, extraHere)
			distinct[extraHere] = true
		}
		require.Equal(t, sound[i]+extraHere+(other[i]-sound[i]), both[i])
	}
	require.Len(t, distinct, 5)
	another := syncTimes(t, timing, SlowDisk{Span: early, Target: "S1", PerSync: extra})
	require.NotEqual(t, longer[3:5], another[3:5], "each fault must use a separate random stream")
}

// TestPendingSyncsSpeedUpWhenSlowDiskFaultEnds checks that syncs in progress are no longer delayed once a
// SlowDisk fault ends. It starts two syncs, at 10 and 11 ms, that normally take 2 ms each.
func TestPendingSyncsSpeedUpWhenSlowDiskFaultEnds(t *testing.T) {
	slow := func(start, end, by time.Duration) Fault {
		return SlowDisk{Span: Between(start*ms, end*ms), Target: "S1", PerSync: Constant(by * ms)}
	}
	for name, c := range map[string]struct {
		faults        Schedule
		outlasts      bool
		first, second time.Duration
	}{
		"end":                          {faults: Schedule{slow(5, 20, 1000)}, first: 20, second: 22},
		"heal":                         {faults: Schedule{slow(5, 0, 1000), Heal{At(20 * ms), "S1"}}, first: 20, second: 22},
		"recovery":                     {faults: Schedule{slow(5, 0, 1000), Recovery{Instant: At(20 * ms), Target: "S1", Of: PartDisk}}, first: 20, second: 22},
		"no faster than normal":        {faults: Schedule{slow(5, 11, 1000)}, first: 12, second: 14},
		"one fault remains":            {faults: Schedule{slow(5, 20, 1000), slow(5, 0, 30)}, first: 42, second: 74},
		"a later fault":                {faults: Schedule{slow(5, 20, 1000), slow(15, 0, 30)}, first: 20, second: 22},
		"behaviour before release 0.5": {faults: Schedule{slow(5, 20, 1000)}, outlasts: true, first: 1012, second: 2014},
	} {
		w := New(Config{Disk: DiskTiming{Sync: Constant(2 * ms)}})
		if c.outlasts {
			w.LetSlowWorkOutlastFaults()
		}
		var ends []time.Duration
		w.AddServer(probing(func(p *probe) {
			p.synced = func(node.Sync, error) { ends = append(ends, w.Now()) }
		}))
		w.Inject(c.faults)
		callAt(w, 10*ms, 1, func(env node.Env) { env.Disk().Sync() })
		callAt(w, 11*ms, 1, func(env node.Env) { env.Disk().Sync() })
		require.NoError(t, w.Run(time.Minute), name)
		require.Equal(t, []time.Duration{c.first * ms, c.second * ms}, ends, name)
	}
}

func TestRunningHandlerSpeedsUpWhenSlowCPUFaultEnds(t *testing.T) {
	stall := SlowCPU{Span: Between(5*ms, 13*ms), Target: "S1", PerMessage: Constant(time.Second)}
	require.Equal(t, []string{"0s start", "10ms 1", "13ms answer 1"}, calls(t, Config{Seed: 1}, 19*ms, Schedule{stall}))
	lasting := SlowCPU{Target: "S1", PerMessage: Constant(5 * ms)}
	require.Equal(t, []string{"0s start", "10ms 1", "15ms answer 1"}, calls(t, Config{Seed: 1}, 19*ms, Schedule{stall, lasting}))
}

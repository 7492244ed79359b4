package sim

import (
	"bytes"
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"quorumlab/internal/testing/testflags"
	"quorumlab/node"
)

// recorder is a handler that appends to its log and syncs every 10 ms, and records any errors.
type recorder struct {
	env    node.Env
	found  string          // content of the log at startup
	told   []string        // disk errors since startup
	synced []time.Duration // times at which syncs completed
	number int
}

const recordTimer node.Timer = 0

func (r *recorder) Start() {
	content, err := r.env.Disk().Read("log")
	r.found = fmt.Sprintf("%s %v", bytes.ReplaceAll(content, []byte{0}, []byte("_")), err)
	r.env.SetTimer(recordTimer, 10*ms)
}

func (r *recorder) Receive(node.ID, node.Message) {}

func (r *recorder) Timeout(node.Timer) {
	r.number++
	if err := r.env.Disk().Append("log", []byte{'a' + byte(r.number-1)%26}); err != nil {
		r.told = append(r.told, fmt.Sprint(r.env.Now(), " append ", err))
	}
	r.env.Disk().Sync()
	r.env.SetTimer(recordTimer, 10*ms)
}

func (r *recorder) Synced(s node.Sync, err error) {
	r.synced = append(r.synced, r.env.Now())
	if err != nil {
		r.told = append(r.told, fmt.Sprint(r.env.Now(), " sync ", err))
	}
}

// recorded runs two recorders for 85 ms under a fault schedule, and then crashes and reboots
// both machines. It returns the handlers from before and after the crash.
func recorded(t *testing.T, seed uint64, schedule Schedule) (w *World, before, after [2]*recorder) {
	t.Helper()
	w = New(Config{Seed: seed, Disk: DiskTiming{Sync: Constant(ms), SectorSize: 1}})
	for range before {
		w.AddServer(func(env node.Env) node.Handler { return &recorder{env: env} })
	}
	w.Inject(schedule)
	require.NoError(t, w.Run(85*ms))
	now := func() [2]*recorder { return [2]*recorder{w.Handler(1).(*recorder), w.Handler(2).(*recorder)} }
	before = now()
	for id := range before {
		w.Crash(node.ID(id + 1))
		w.Restart(node.ID(id + 1))
	}
	return w, before, now()
}

// TestDiskFaults checks which errors a process receives under each fault, and what it reads after
// a crash. A fault must not affect other machines, and apart from lasting corruption, it must have
// no effect before it begins or after it ends.
func TestDiskFaults(t *testing.T) {
	during := Between(25*ms, 55*ms) // the fault covers the third, fourth and fifth records
	tests := []struct {
		fault  Fault
		told   []string
		found  []string // acceptable contents after the crash
		errors int
		damage int
	}{
		{fault: SlowDisk{Span: during, Target: "S1", Factor: 2}, found: []string{"abcdefgh <nil>"}},
		{fault: FullDisk{during, "S1"},
			told:  []string{"30ms append no space left on device", "40ms append no space left on device", "50ms append no space left on device"},
			found: []string{"abfgh <nil>"}, errors: 3},
		{fault: DiskErrors{Span: during, Target: "S1", Read: 1}, found: []string{"abcdefgh <nil>"}}, // no effect, because the recorder reads only at startup
		{fault: DiskErrors{Span: during, Target: "S1", Sync: 1},
			told:  []string{"31ms sync input/output error", "41ms sync input/output error", "51ms sync input/output error"},
			found: []string{"abcdefgh <nil>"}, errors: 3}, // the sync at 60 ms makes the data durable
		{fault: FailedSync{during, "S1"},
			told:  []string{"31ms sync input/output error", "41ms sync input/output error", "51ms sync input/output error"},
			found: []string{"ab___fgh <nil>"}, errors: 3},
		{fault: LyingDisk{during, "S1"}, found: []string{"abcdefgh <nil>"}, damage: 3},
		{fault: LostWrite{during, "S1", 1, false}, found: []string{"ab___fgh <nil>"}, damage: 3},
		{fault: StaleFile{during, "S1", "log"}, found: []string{"abcdefgh <nil>"}}, // no effect, because the file is never replaced
		{fault: BitRot{Instant: At(75 * ms), Target: "S1"}, damage: 1},
		{fault: BitRot{Instant: At(75 * ms), Target: "S1", File: "log"}, damage: 1},
		{fault: BitRot{Instant: At(75 * ms), Target: "S1", File: "other"}, found: []string{"abcdefgh <nil>"}},
		{fault: BitRot{Instant: At(5 * ms), Target: "S1"}, found: []string{"abcdefgh <nil>"}},
	}
	for _, test := range tests {
		t.Run(test.fault.String(), func(t *testing.T) {
			w, before, after := recorded(t, 1, Schedule{test.fault})
			require.Equal(t, test.told, before[0].told)
			if test.found != nil {
				require.Contains(t, test.found, after[0].found)
			} else {
				require.NotEqual(t, "abcdefgh <nil>", after[0].found)
			}
			require.Equal(t, test.errors, w.Stats().DiskErrors)
			require.Equal(t, test.damage, w.Stats().DiskDamage)
			require.Empty(t, before[1].told)
			require.Equal(t, "abcdefgh <nil>", after[1].found)
		})
	}
}

// TestDiskFaultsAreIndependent checks that a fault's random effects don't depend on earlier faults.
func TestDiskFaultsAreIndependent(t *testing.T) {
	late := Between(40*ms, 0)
	others := Schedule{
		DiskErrors{Span: Between(0, 35*ms), Target: "S1", Read: 0.5, Write: 0.5, Sync: 0.5},
		LostWrite{Between(0, 35*ms), "S1", 0.5, false},
		MisdirectedWrite{Between(0, 35*ms), "S1", 0.5, false},
		SlowDisk{Span: Between(0, 35*ms), Target: "S1", PerSync: Uniform(0, ms)},
		LyingDisk{Between(0, 35*ms), "S1"},
		FailedSync{Between(0, 15*ms), "S1"},
		BitRot{Instant: At(36 * ms), Target: "S1"},
	}
	for seed := range uint64(20) {
		for _, fault := range []Fault{
			DiskErrors{Span: late, Target: "S1", Write: 0.5, Sync: 0.5},
			SlowDisk{Span: late, Target: "S1", PerSync: Uniform(0, 9*ms)},
		} {
			lateTold := func(r *recorder) (told []string) {
				for _, line := range r.told {
					if at, err := time.ParseDuration(strings.Fields(line)[0]); err == nil && at >= 40*ms {
						told = append(told, line)
					}
				}
				return told
			}
			_, alone, _ := recorded(t, seed, Schedule{fault})
			_, among, _ := recorded(t, seed, append(Schedule{fault}, others...))
			require.Equal(t, lateTold(alone[0]), lateTold(among[0]))
			const earlySyncs = 3 // the syncs that start at 10, 20 and 30 ms
			require.Greater(t, len(alone[0].synced), earlySyncs)
			require.Equal(t, alone[0].synced[earlySyncs:], among[0].synced[earlySyncs:], "sync times under %v", fault)
		}
		_, _, alone := recorded(t, seed, Schedule{LostWrite{late, "S1", 0.5, false}})
		_, _, among := recorded(t, seed, Schedule{LostWrite{late, "S1", 0.5, false}, LostWrite{Between(0, 35*ms), "S1", 0.5, false},
			SlowDisk{Span: Between(0, 35*ms), Target: "S1", Factor: 1.5}})
		const third = len("abc") // the fault begins at the fourth record
		require.Equal(t, alone[0].found[third:], among[0].found[third:])
	}
}

// TestHealingMachineEndsDiskWipe checks that a machine that is healed during a wipe boots with an empty disk
// and keeps the data that it writes afterwards.
func TestHealingMachineEndsDiskWipe(t *testing.T) {
	w := New(Config{Seed: 1, Disk: DiskTiming{Sync: Constant(ms)}})
	w.AddServer(func(env node.Env) node.Handler { return &recorder{env: env} })
	w.Inject(Schedule{Wipe{Between(45*ms, 100*ms), "S1"}, Heal{At(60 * ms), "S1"}})
	require.NoError(t, w.Run(60*ms))
	require.Equal(t, " file does not exist", w.Handler(1).(*recorder).found)
	require.NoError(t, w.Run(115*ms))
	crashDisk(w)
	require.Equal(t, "abcde <nil>", w.Handler(1).(*recorder).found)
}

func TestDiskFaultsJSONRoundTrip(t *testing.T) {
	span := Between(ms, 2*ms)
	schedule := Schedule{
		SlowDisk{span, "S1", Exponential(ms), 2.5}, SlowDisk{Span: span, Target: Leader},
		FullDisk{span, All}, DiskErrors{span, Minority, 0.1, 0.2, 0.3}, DiskErrors{Span: span, Target: All},
		FailedSync{span, "S1"}, LyingDisk{span, "S2"}, LostWrite{span, "S1", 0.5, false}, MisdirectedWrite{span, "S1", 0.5, false},
		BitRot{At(ms), "S1", "log", false}, BitRot{Instant: At(ms), Target: "S1"},
	}
	text, err := json.Marshal(schedule)
	require.NoError(t, err)
	for _, kind := range []string{"slow-disk", "full-disk", "disk-errors", "failed-sync", "lying-disk", "lost-write", "misdirected-write", "bit-rot"} {
		require.Contains(t, string(text), `"kind":"`+kind+`"`)
	}
	back, err := ReadSchedule(bytes.NewReader(text))
	require.NoError(t, err)
	require.Equal(t, schedule, back)
	for _, f := range schedule {
		require.NotEmpty(t, f.Label())
		require.NotContains(t, f.String(), "%!")
	}
}

func TestDiskFaultsValidate(t *testing.T) {
	span := Between(ms, 2*ms)
	for want, f := range map[string]Fault{
		"(slow-disk): perSync: uniform(":                         SlowDisk{Span: span, Target: "S1", PerSync: Uniform(2, 1)},
		"(slow-disk): factor: -1 is not a positive number":       SlowDisk{Span: span, Target: "S1", Factor: -1},
		"(slow-disk): target: missing":                           SlowDisk{Span: span},
		"(full-disk): target: missing":                           FullDisk{Span: span},
		"(full-disk): end: 1ms is not after the start":           FullDisk{Between(ms, ms), "S1"},
		"(disk-errors): read: 2 is not a probability":            DiskErrors{Span: span, Target: "S1", Read: 2},
		"(disk-errors): write: 2 is not a probability":           DiskErrors{Span: span, Target: "S1", Write: 2},
		"(disk-errors): sync: -1 is not a probability":           DiskErrors{Span: span, Target: "S1", Sync: -1},
		"(failed-sync): target: missing":                         FailedSync{Span: span},
		"(lying-disk): target: missing":                          LyingDisk{Span: span},
		"(lost-write): probability: 2 is not a probability":      LostWrite{span, "S1", 2, false},
		"(misdirected-write): probability: 2 is not a probabili": MisdirectedWrite{span, "S1", 2, false},
		"(bit-rot): at: 0s is not positive":                      BitRot{Target: "S1"},
		"(bit-rot): target: missing":                             BitRot{Instant: At(ms)},
	} {
		require.ErrorContains(t, Schedule{f}.Validate(), want)
	}
}

// TestDiskErrorRates checks the failure probability of reads, writes and syncs, and that a
// failed append may write none, some or all of its data.
func TestDiskErrorRates(t *testing.T) {
	testflags.OnlySlow(t)
	const n = 4000
	rates := DiskErrors{Target: "S1", Read: 0.1, Write: 0.2, Sync: 0.3}
	failed := func(faults ...Fault) (reads, writes, syncs int, left map[int]int) {
		w := New(Config{Seed: 1})
		w.AddServer(probing(func(p *probe) {
			p.synced = func(_ node.Sync, err error) {
				if err != nil {
					require.ErrorIs(t, err, node.ErrIO)
					syncs++
				}
			}
		}))
		w.Inject(faults)
		left = map[int]int{}
		callAt(w, ms, 1, func(env node.Env) {
			disk, size := env.Disk(), 0
			for range n {
				if _, err := disk.List(); err != nil {
					require.ErrorIs(t, err, node.ErrIO)
					reads++
				}
				err := disk.Append("log", []byte("abc"))
				content := env.(*machine).disk.files["log"].content.bytes()
				if err != nil {
					require.ErrorIs(t, err, node.ErrIO)
					writes++
					left[len(content)-size]++
				} else {
					require.Equal(t, size+3, len(content))
				}
				size = len(content)
				disk.Sync()
			}
		})
		require.NoError(t, w.Run(time.Second))
		require.Equal(t, reads+writes+syncs, w.Stats().DiskErrors)
		require.Equal(t, n-syncs, w.Stats().Syncs)
		return reads, writes, syncs, left
	}
	reads, writes, syncs, left := failed(rates)
	requireRate(t, 0.1, reads, n)
	requireRate(t, 0.2, writes, n)
	requireRate(t, 0.3, syncs, n)
	requireRate(t, 0.5+0.5/4, left[0], writes)
	for size := 1; size <= 3; size++ {
		requireRate(t, 0.5/4, left[size], writes)
	}
	twice, _, _, _ := failed(rates, DiskErrors{Target: "S1", Read: 0.5})
	requireRate(t, 0.55, twice, n)
	none, nor, neither, _ := failed()
	require.Zero(t, none+nor+neither)
}

// TestWriteErrors checks that a failed journal operation takes effect completely or not
// at all, and that files on a full disk can still shrink.
func TestWriteErrors(t *testing.T) {
	seen := map[string]bool{}
	for seed := range uint64(60) {
		w, d := diskWorld(t, seed)
		require.NoError(t, d.Append("f", []byte("12345")))
		w.Inject(Schedule{DiskErrors{Span: Between(ms, 2*ms), Target: "S1", Write: 1}})
		require.NoError(t, w.Run(ms))
		switch seed % 3 {
		case 0:
			require.ErrorIs(t, d.Replace("f", []byte("new")), node.ErrIO)
		case 1:
			require.ErrorIs(t, d.Truncate("f", 2), node.ErrIO)
		case 2:
			require.ErrorIs(t, d.Remove("f"), node.ErrIO)
		}
		require.NoError(t, w.Run(3*ms))
		seen[fmt.Sprint(seed%3, " ", read(t, d, "f"))] = true
	}
	require.Equal(t, map[string]bool{"0 12345": true, "0 new": true, "1 12345": true, "1 12": true, "2 12345": true, "2 (none)": true}, seen)

	w, d := diskWorld(t, 1)
	require.NoError(t, d.Append("f", []byte("12345")))
	w.Inject(Schedule{FullDisk{Between(ms, 2*ms), "S1"}})
	require.NoError(t, w.Run(ms))
	require.ErrorIs(t, d.Replace("f", nil), node.ErrNoSpace)
	require.ErrorIs(t, d.Append("g", nil), node.ErrNoSpace)
	require.Equal(t, "(none)", read(t, d, "g"))
	require.Equal(t, "12345", read(t, d, "f"))
	require.NoError(t, d.Truncate("f", 1))
	require.Equal(t, "1", read(t, d, "f"))
	require.NoError(t, d.Remove("f"))
	require.NoError(t, w.Run(3*ms))
	require.NoError(t, d.Append("g", []byte("room")))
}

// TestReadErrors checks that a starting process sees read errors.
func TestReadErrors(t *testing.T) {
	w := New(Config{Seed: 1})
	w.AddServer(func(env node.Env) node.Handler { return &recorder{env: env} })
	w.Inject(Schedule{DiskErrors{Span: Between(0, time.Second), Target: "S1", Read: 1}})
	require.NoError(t, w.Run(0))
	w.Restart(1)
	exit(w, 1)
	w.Restart(1)
	require.Equal(t, " input/output error", w.Handler(1).(*recorder).found)
	require.NoError(t, w.Run(2*time.Second))
	exit(w, 1)
	w.Restart(1)
	require.NotContains(t, w.Handler(1).(*recorder).found, "error")
}

// TestSyncErrorLeavesWritesPending checks that a crash may lose the data covered by a failed
// sync, and that a later sync makes that data durable.
func TestSyncErrorLeavesWritesPending(t *testing.T) {
	s := newDiskScript(t, 1, 2).run("1s")
	s.world.Inject(Schedule{DiskErrors{Span: Between(10*ms, 20*ms), Target: "S1", Sync: 1}})
	require.NoError(t, s.world.Run(10*ms))
	s.write(add("f", 'x', 1))
	s.disk.Sync() // this sync fails
	require.NoError(t, s.world.Run(15*ms))
	require.Equal(t, 1, s.world.Stats().DiskErrors)
	require.Equal(t, []string{"f:a ", "f:ax "}, crashStates(t, s.world))
	require.NoError(t, s.world.Run(20*ms))
	s.disk.Sync()
	require.NoError(t, s.world.Run(25*ms))
	require.Equal(t, []string{"f:ax "}, crashStates(t, s.world))
}

// TestFailedSyncDataNeverBecomesDurable checks that data covered by a FailedSync fault remains
// readable from the cache, but that no later sync makes it durable. If a file's creation is lost,
// everything appended to the file is lost too.
func TestFailedSyncDataNeverBecomesDurable(t *testing.T) {
	tests := []struct {
		before, covered, later []diskOp
		sees, finds            string
	}{
		{ops(add("a", 'x', 2)), ops(add("a", 'y', 1)), nil, "a x2 y1", "a x2"},
		{ops(add("a", 'x', 2)), ops(add("a", 'y', 1)), ops(add("a", 'z', 1)), "a x2 y1 z1", "a x2 _1 z1"},
		{nil, ops(add("a", 'y', 1)), ops(add("a", 'z', 1)), "a y1 z1", ""},
		{nil, ops(add("a", 'y', 1)), ops(replace("a", 'z', 3), add("a", 'w', 1)), "a z3 w1", "a z3 w1"},
		{ops(add("a", 'x', 2)), ops(replace("a", 'y', 1)), ops(add("a", 'z', 1), truncate("a", 1)), "a y1", "a x2"},
		{ops(add("a", 'x', 3)), ops(truncate("a", 1)), ops(add("a", 'z', 1)), "a x1 z1", "a x1 z1 x1"},
		{ops(add("a", 'x', 2)), ops(remove("a")), nil, "", "a x2"},
		{ops(add("a", 'x', 2)), ops(remove("a")), ops(add("a", 'z', 1)), "a z1", "a z1"},
		{ops(add("a", 'x', 2)), ops(replace("a", 'y', 1)), ops(remove("a")), "", ""},
	}
	for _, test := range tests {
		w, d := diskWorld(t, 1)
		do := func(list []diskOp) {
			for _, op := range list {
				op.do(t, d)
			}
			d.Sync()
			require.NoError(t, w.Run(w.Now()+10*ms))
		}
		w.Inject(Schedule{FailedSync{Between(15*ms, 25*ms), "S1"}})
		do(test.before)
		require.NoError(t, w.Run(15*ms))
		do(test.covered)
		exit(w, 1)
		w.Restart(1) // the restarted process reads from the same cache
		do(test.later)
		require.Equal(t, test.sees, shown(t, d))
		require.Len(t, crashStates(t, w), 1, "no writes may be pending")
		crashDisk(w)
		require.Equal(t, test.finds, shown(t, d))
		require.Equal(t, 1, w.Stats().DiskErrors)
	}
}

// TestLyingDiskLosesAcknowledgedWrites checks that a crash can lose acknowledged writes both
// during the fault and afterwards, until the next sync completes.
func TestLyingDiskLosesAcknowledgedWrites(t *testing.T) {
	crashAt := func(at time.Duration) (worst string) {
		worst = "abcdefgh"
		for seed := range uint64(40) {
			w := New(Config{Seed: seed, Disk: DiskTiming{Sync: Constant(ms)}})
			w.AddServer(func(env node.Env) node.Handler { return &recorder{env: env} })
			w.Inject(Schedule{LyingDisk{Between(25*ms, 55*ms), "S1"}})
			require.NoError(t, w.Run(at))
			require.Empty(t, w.Handler(1).(*recorder).told)
			crashDisk(w)
			if left := read(t, &w.machines[0].disk, "log"); len(left) < len(worst) {
				worst = left
			}
		}
		return worst
	}
	require.Equal(t, "ab", crashAt(24*ms))
	require.Equal(t, "ab", crashAt(45*ms))
	require.Equal(t, "ab", crashAt(58*ms))
	require.Equal(t, "abcdef", crashAt(65*ms))
}

package linearizability

import (
	"fmt"
	"runtime"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"quorumlab/internal/system/watchdog"
	"quorumlab/internal/testing/testflags"
)

// hard returns a register history that is intractable for the search, because its writes
// can be in any order and none of them explains the read. The monitor cannot decide it
// either, because each value is written twice.
func hard() History {
	h := History{done(1000, 100, 101, Read{}, "thin air")}
	for i := range 60 {
		h = append(h, done(i, int64(i), int64(90+i), Write{fmt.Sprint(i / 2)}, nil))
	}
	return h
}

func TestTimeout(t *testing.T) {
	report, err := Check(Register(), hard(), 20*time.Millisecond)
	require.NoError(t, err)
	require.Equal(t, VerdictUnknown, report.Verdict)
	require.Empty(t, report.Core)
	require.Contains(t, report.String(), "ran out of time or memory while checking 61 operations")
}

// A search that exceeds the memory limit must stop with an unknown verdict.
func TestMemoryIsBounded(t *testing.T) {
	testflags.OnlySlow(t)
	m, h := Register(), hard()
	const limit = 8 << 20
	runtime.GC()
	before := watchdog.HeapBytes()
	for range 4 {
		verdict, outOfMemory := m.decideWithin(m.normalize(h), 0, limit)
		require.Equal(t, VerdictUnknown, verdict)
		require.True(t, outOfMemory)
		require.Less(t, watchdog.HeapBytes(), before+limit/2, "garbage would raise the next search's limit")
	}

	// Reaching the limit on a hard but linearizable history must not produce a violation.
	h[0] = done(1000, 200, 201, Read{}, "7")
	for i := range 12 {
		h = append(h, done(2000, int64(300+2*i), int64(301+2*i), Read{}, "7"))
	}
	verdict, _ := m.decideWithin(m.normalize(h), 0, 1<<20)
	require.NotEqual(t, VerdictViolation, verdict)
}

// A key that exhausts its share of the time must not hide a violation in another key,
// however little time that key is given. The violating key repeats values, so no monitor
// can decide it, and it is searched second because it has more operations.
func TestHardKeyDoesNotHideViolation(t *testing.T) {
	var h History
	for _, op := range hard() {
		h = append(h, on("hard", op))
	}
	for i := range 50 {
		value := fmt.Sprint(i / 2)
		h = append(h,
			on("wrong", done(2000, int64(4*i), int64(4*i+1), Write{value}, nil)),
			on("wrong", done(2000, int64(4*i+2), int64(4*i+3), Read{}, value)))
	}
	h[len(h)-1].Output = "0"
	var report Report
	// Retry with longer time limits, because the search may need more time on a busy machine.
	for limit := 20 * time.Millisecond; limit < 10*time.Second && report.Verdict != VerdictViolation; limit *= 2 {
		var err error
		report, err = Check(KeyValue(), h, limit)
		require.NoError(t, err)
	}
	require.Equal(t, VerdictViolation, report.Verdict)
	require.Equal(t, JudgePorcupine, report.Judge)
	require.Equal(t, "wrong", report.Key)

	report, err := Check(KeyValue(), h[:61], 20*time.Millisecond)
	require.NoError(t, err)
	require.Equal(t, VerdictUnknown, report.Verdict)
	require.Equal(t, "hard", report.Key)
}

// Time left over from easy objects must be spent on another round for the hard objects.
func TestUndecidedObjectsGetAnotherRound(t *testing.T) {
	const hour = time.Hour
	objects := []searched{{objectHistory: objectHistory{key: "hard"}}, {objectHistory: objectHistory{key: "easy"}}, {objectHistory: objectHistory{key: "harder"}}}
	for i := range objects {
		objects[i].history = History{on(objects[i].key, Operation{})}
	}
	rounds := map[string]int{}
	needed := map[string]int{"hard": 2, "easy": 1, "harder": 3}
	decide := func(h History, limit time.Duration) (Verdict, bool) {
		key := h[0].Key
		rounds[key]++
		if rounds["easy"] == 0 {
			require.LessOrEqual(t, limit, 20*hour, "%s must not get more than its share of the time", key)
		}
		if rounds[key] == 3 {
			require.Greater(t, limit, 50*hour, "%s is the last object, so it must get the remaining time", key)
		}
		if rounds[key] < needed[key] {
			return VerdictUnknown, false
		}
		return VerdictOK, false
	}
	verdict, _ := decideAll(objects, startBudget(60*hour), decide)
	require.Equal(t, VerdictOK, verdict)
	require.Equal(t, needed, rounds)
}

func TestObjectThatExceedsMemoryIsNotRetried(t *testing.T) {
	objects := []searched{{objectHistory{key: "large"}, hard()}, {objectHistory{key: "other"}, nil}}
	for _, timeout := range []time.Duration{0, time.Hour} {
		for _, c := range []struct {
			other, want Verdict
			key         string
		}{{VerdictOK, VerdictUnknown, "large"}, {VerdictViolation, VerdictViolation, "other"}} {
			tried := false
			verdict, blamed := decideAll(objects, startBudget(timeout), func(h History, _ time.Duration) (Verdict, bool) {
				if h == nil {
					return c.other, false
				}
				require.False(t, tried, "a search that ran out of memory must not be restarted")
				tried = true
				return VerdictUnknown, true
			})
			require.Equal(t, c.want, verdict)
			require.Equal(t, c.key, blamed.key)
		}
	}
}

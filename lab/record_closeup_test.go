package lab

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/simulation/runrecord"
	"quorumlab/internal/testing/testflags"
	"quorumlab/lab/internal/schedules"
	"quorumlab/node"
	"quorumlab/sim"
)

func TestWindowSelectsEventRange(t *testing.T) {
	testflags.OnlySlow(t)
	r, o := RunWithOverview(mustFind("leader-crash"), Raft, 7)
	times, again := o.Times, r.Overview()
	assert.Equal(t, again.Times, times)
	assert.Equal(t, again.Tracks, o.Tracks)
	assert.Equal(t, again.Sent, o.Sent)
	for _, c := range []struct {
		window     Window
		start, end time.Duration
	}{
		{Window{At: 3 * time.Second, Length: 100 * time.Millisecond}, 2970 * time.Millisecond, 3070 * time.Millisecond},
		{Window{At: 10 * time.Millisecond, Length: 100 * time.Millisecond}, 0, 100 * time.Millisecond},
		{Window{At: time.Hour, Length: time.Second}, r.Length - 300*time.Millisecond, r.Length},
	} {
		s := r.Stretch(c.window, times, 10_000)
		assert.Equal(t, c.start, s.Start)
		assert.Equal(t, c.end, s.End)
		for i, at := range times {
			inside := at >= c.start && at <= c.end
			number := uint64(i + 1)
			require.Equal(t, inside, number >= s.First && number <= s.Last)
		}
	}
	s := r.Stretch(Window{At: 3 * time.Second, Length: 10 * time.Second}, times, 500)
	assert.Equal(t, uint64(499), s.Last-s.First)
	assert.Contains(t, s.Note, "500 are shown")
	assert.Error(t, Window{At: -1}.Validate())
	assert.Error(t, Window{Length: -1}.Validate())
}

// TestCloseUpTracksLogChanges applies the log changes of a close-up, and compares the result with the
// servers' final logs.
func TestCloseUpTracksLogChanges(t *testing.T) {
	testflags.OnlySlow(t)
	for _, p := range Protocols() {
		r, o := RunWithOverview(mustFind("leader-crash"), p, 3)
		times := o.Times
		c := recordCloseUp(r, uint64(len(times)-5000), uint64(len(times)))
		known := make([]map[uint64]runrecord.Entry, c.Servers)
		for i := range known {
			known[i] = make(map[uint64]runrecord.Entry)
		}
		last := -1
		for _, change := range c.Entries {
			require.GreaterOrEqual(t, change.Event, last)
			last = change.Event
			known[change.Server][change.Place] = change.Entry
		}
		for i := range c.Servers {
			final := viewOf(c.world.Handler(schedules.Servers(c.Servers)[i]))
			for place := max(final.First, final.Last-20); place <= final.Last; place++ {
				require.Equal(t, c.describe(logEntryOf(c.world.Handler(schedules.Servers(c.Servers)[i]), place)), known[i][place], "%s: S%d, index %d", p.Name, i+1, place)
			}
		}
	}
}

// Recording the first events of a run must stop the simulation early, yet capture the same events
// and affected machines as a full recording.
func TestPartialRecordingStopsEarly(t *testing.T) {
	testflags.OnlySlow(t)
	r, whole := Record(mustFind("leader-crash"), Raft, 3)
	times := r.Overview().Times
	for _, last := range []int{100, len(times) - 100} {
		part := recordCloseUp(r, 1, uint64(last))
		assert.Equal(t, whole.Events[:last], part.Events)
		assert.Equal(t, whole.Affected, part.Affected)
		start, _ := r.Faults[len(r.Faults)-1].Window()
		assert.InDelta(t, max(times[last], start), part.world.Now(), float64(10*time.Millisecond))
	}
}

// An entry's term is displayed in the protocol's own notation, if it has one.
func TestEntryTermFormatting(t *testing.T) {
	c := newCloseUpRecorder(1, 1, 1)
	assert.Equal(t, runrecord.Entry{Mark: 7, Term: "7", Text: "x"}, c.describe(node.LogEntry{Term: 7, Text: "x"}))
	assert.Equal(t, runrecord.Entry{Mark: 1005, Term: "1.5", Text: "x"}, c.describe(node.LogEntry{Term: 1005, TermName: "1.5", Text: "x"}))
}

// This run transfers a queue snapshot, whose size depends on which checks are enabled. Repeating the
// run without its invariant checks must still produce the same events.
func TestObserveRepeatsRunExactly(t *testing.T) {
	testflags.OnlySlow(t)
	r := Run(mustFind("queue-failover"), Raft, 1)
	assert.True(t, r.Observe(func(*sim.World) {}))
}

package rsm_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/testing/testflags"
	"quorumlab/node"
	"quorumlab/rsm"
	"quorumlab/sim"
)

// history records the states of a journal across all restarts of its server.
type history struct {
	states   [][]string // the records after each write; a restart removes the lost states
	promised int        // index of the latest state that the server has acknowledged in a message
	written  int        // counter that makes each record unique
	problems []string
}

// writer is a server that performs one step of its script every millisecond: 'a' appends a record,
// 'r' replaces the journal, and '.' does nothing. After each step, it sends the index of the current
// state.
type writer struct {
	*rsm.Journal
	*history
	script func() byte // returns zero at the end
	exited bool
}

// wire is the environment that a journal wraps. It records the latest state that an outgoing message
// has acknowledged, because that state must be durable.
type wire struct {
	node.Env
	writer *writer
}

func (w wire) Send(_ node.ID, m node.Message) {
	if !w.writer.exited {
		w.writer.promised = max(w.writer.promised, m.(int))
	}
}

func (w wire) Exit(err error) {
	w.writer.exited = true
	if strings.Contains(err.Error(), "corrupt") {
		w.writer.problems = append(w.writer.problems, err.Error())
	}
	w.Env.Exit(err)
}

func (h *history) boot(script func() byte) node.Factory {
	return func(env node.Env) node.Handler {
		w := &writer{history: h, script: script}
		w.Journal = rsm.NewJournal(wire{env, w})
		return w
	}
}

func (w *writer) Start() {
	var found []string
	for _, record := range w.Load() {
		found = append(found, string(record))
	}
	if w.exited {
		return
	}
	at := slices.IndexFunc(w.states[w.promised:], func(state []string) bool { return slices.Equal(state, found) })
	if at < 0 {
		w.problems = append(w.problems, fmt.Sprintf("found %q, want one of %q", found, w.states[w.promised:]))
		return
	}
	w.states = w.states[:w.promised+at+1]
	w.Send(1, len(w.states)-1)
	w.SetTimer(0, time.Millisecond)
}

func (w *writer) Receive(node.ID, node.Message) {}

func (w *writer) Timeout(node.Timer) {
	w.written++
	record := fmt.Sprint(w.written)
	switch w.script() {
	case 0:
		return
	case 'a':
		w.states = append(w.states, slices.Concat(w.states[len(w.states)-1], []string{record}))
		w.Append([]byte(record))
	case 'r':
		w.states = append(w.states, []string{"snapshot", "", record})
		w.Replace([]byte("snapshot"), nil, []byte(record))
	}
	w.Send(1, len(w.states)-1)
	w.SetTimer(0, time.Millisecond)
}

func fixedScript(steps string) func() byte {
	return func() (step byte) {
		if steps != "" {
			step, steps = steps[0], steps[1:]
		}
		return step
	}
}

// crashEverywhere runs the first script. After each event, it restarts the server from every disk
// state that a crash could leave, and continues with the next script. It returns the number of
// restarts.
func crashEverywhere(t *testing.T, h history, files map[string][]byte, scripts ...string) (restarts int) {
	h.states = slices.Clone(h.states)
	w := sim.New(sim.Config{Disk: sim.DiskTiming{Sync: sim.Constant(2500 * time.Microsecond), SectorSize: 32}})
	w.AddServer(h.boot(fixedScript(scripts[0])))
	w.LoadDisk(1, files)
	require.NoError(t, w.Run(0))
	require.Empty(t, h.problems)
	for more := len(scripts) > 1; more; more = w.Step() {
		for state := range w.CrashStates(1) {
			restarts += 1 + crashEverywhere(t, h, state, scripts[1:]...)
		}
	}
	return restarts
}

func TestJournalSurvivesEveryCrash(t *testing.T) {
	first := testflags.Amount([]string{"ara"}, []string{"aaa", "ara", "rar", "rra", "a...r...a...a...a"})
	restarts := 0
	for _, before := range first {
		for _, after := range []string{"a", "r", "ra"} {
			restarts += crashEverywhere(t, history{states: [][]string{nil}}, nil, before, after, "")
		}
	}
	t.Log(restarts, "restarts")
	assert.Greater(t, restarts, 1000)
}

// After a disk error, the process exits and restarts on the same machine, whose cache may still hold
// data that never reached the disk. The journal must not lose acknowledged records in a later crash.
func TestJournalSurvivesDiskErrors(t *testing.T) {
	const ms = time.Millisecond
	exits := 0
	for seed := range testflags.Amount[uint64](200, 3000) {
		h := history{states: [][]string{nil}}
		w := sim.New(sim.Config{Seed: seed, RestartAfter: ms, Disk: sim.DiskTiming{Sync: sim.Uniform(ms/2, 4*ms), SectorSize: 32}})
		w.AddServer(func(env node.Env) node.Handler {
			return h.boot(func() byte { return "aaar...."[env.Rand().IntN(8)] })(env)
		})
		schedule := sim.Schedule{sim.DiskErrors{Span: sim.Between(ms, 200*ms), Target: sim.All, Read: 0.02, Write: 0.02, Sync: 0.02}}
		for i := range time.Duration(5) {
			start := 40*ms*i + ms*time.Duration(5+seed%7)
			crash := start + 4*ms + ms*time.Duration(seed%11)
			schedule = append(schedule,
				sim.FailedSync{Span: sim.Between(start, start+3*ms), Target: sim.All},
				sim.Crash{Span: sim.Between(crash, crash+ms), Target: sim.All})
		}
		w.Inject(schedule)
		require.NoError(t, w.Run(250*ms))
		require.Empty(t, h.problems, "seed %d", seed)
		require.Greater(t, h.promised, 10, "seed %d", seed)
		exits += int(w.Stats().Exits)
	}
	assert.Greater(t, exits, 500)
}

// A crash may lose a snapshot but keep the record that follows it. That record must not reappear
// after the next snapshot.
func TestJournalDropsRecordsAfterLostSnapshot(t *testing.T) {
	h := history{states: [][]string{nil}}
	w := sim.New(sim.Config{})
	w.AddServer(h.boot(fixedScript("ra")))
	require.NoError(t, w.Run(time.Second))
	for files := range w.CrashStates(1) {
		require.Contains(t, files, "journal-snapshot")
		delete(files, "journal-snapshot")
		crashEverywhere(t, history{states: [][]string{nil}}, files, "r", "")
	}
}

func TestJournalReplaceFreesDiskSpace(t *testing.T) {
	h := history{states: [][]string{nil}}
	w := sim.New(sim.Config{Disk: sim.DiskTiming{Sync: sim.Constant(time.Millisecond / 2)}})
	w.AddServer(h.boot(fixedScript(strings.Repeat("aaaar", 100))))
	require.NoError(t, w.Run(time.Second))
	require.Equal(t, 500, h.promised)
	for files := range w.CrashStates(1) {
		size := 0
		for _, content := range files {
			size += len(content)
		}
		assert.Less(t, size, 500)
	}
}

func TestJournalExitsOnCorruption(t *testing.T) {
	for _, script := range []string{"r", "a...a...a"} {
		h := history{states: [][]string{nil}}
		w := sim.New(sim.Config{})
		w.AddServer(h.boot(fixedScript(script)))
		require.NoError(t, w.Run(time.Second))
		for files := range w.CrashStates(1) {
			for name := range files {
				files[name][5] ^= 1
			}
			next := sim.New(sim.Config{})
			next.AddServer(h.boot(fixedScript("")))
			next.LoadDisk(1, files)
			require.NoError(t, next.Run(0))
			assert.EqualValues(t, 1, next.Stats().Exits, script)
		}
	}
}

// misuser is a server that passes its journal to the given function when it starts.
type misuser struct {
	*writer
	start func(*rsm.Journal)
}

func (m misuser) Start() { m.start(m.Journal) }

func TestJournalReportsMisuse(t *testing.T) {
	for want, start := range map[string]func(*rsm.Journal){
		"Append was called before Load":  func(j *rsm.Journal) { j.Append(nil) },
		"Replace was called before Load": func(j *rsm.Journal) { j.Replace() },
		"Load was called twice":          func(j *rsm.Journal) { j.Load(); j.Load() },
		"split it into records":          func(j *rsm.Journal) { j.Load(); j.Append(make([]byte, 64<<20)) },
	} {
		w := sim.New(sim.Config{})
		w.AddServer(func(env node.Env) node.Handler { return misuser{&writer{Journal: rsm.NewJournal(env)}, start} })
		assert.ErrorContains(t, w.Run(0), want)
	}
}

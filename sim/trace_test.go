package sim

import (
	"errors"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"quorumlab/node"
)

// ballot is a message with a String method.
type ballot int

func (b ballot) String() string { return "a ballot" }

// TestTrace checks the printed trace of a run that contains every kind of event.
func TestTrace(t *testing.T) {
	w := New(Config{Seed: 1, Network: Network{Latency: Constant(2 * ms)}, Disk: DiskTiming{Sync: Constant(ms)}})
	for range 2 {
		w.AddServer(probing(func(p *probe) {
			p.start = func() { p.env.SetTimer(7, 25*ms) }
		}))
	}
	client := w.AddClient(idle)
	w.Inject(Schedule{
		Partition{Span: Between(9*ms, 11*ms), Side: "S1"},
		Disturbance{Span: Between(13*ms, 15*ms), Loss: 1},
		Crash{Span: Between(40*ms, 0), Target: "S2"},
	})
	callAt(w, 5*ms, 1, func(env node.Env) { env.Send(2, text("hello")) })
	callAt(w, 10*ms, 1, func(env node.Env) { env.Send(2, ballot(1)) })
	callAt(w, 14*ms, client, func(env node.Env) { env.Send(2, struct{ Term int }{3}) })
	callAt(w, 20*ms, 1, func(env node.Env) { env.Disk().Sync() })
	callAt(w, 24*ms, 1, func(env node.Env) { env.Note("became leader"); env.Exit(errors.New("bad disk")) })
	callAt(w, 30*ms, 2, func(env node.Env) { env.Send(1, text("anybody?")) })
	var lines []string
	w.Observe(ObserverFunc(func(e *Event) {
		require.EqualValues(t, len(lines)+1, e.Number)
		lines = append(lines, strings.TrimSpace(e.String()))
	}))
	require.NoError(t, w.Run(time.Second))
	require.Equal(t, []string{
		"0.000000s S1 started",
		"0.000000s S2 started",
		"0.000000s C1 started",
		"0.005000s S1 → S2  sim.texthello",
		"0.007000s S2 ← S1  sim.texthello",
		"0.009000s fault began: S1 partitioned from the other servers, 9ms to 11ms",
		"0.010000s S1 → S2  a ballot",
		"0.010000s S1 ✗ S2  a ballot (cut)",
		"0.011000s fault ended: S1 partitioned from the other servers, 9ms to 11ms",
		"0.013000s fault began: message loss 1, duplication 0, reordering 0 on all links, 13ms to 15ms",
		"0.014000s C1 → S2  struct { Term int }{Term:3}",
		"0.014000s C1 ✗ S2  struct { Term int }{Term:3} (loss)",
		"0.015000s fault ended: message loss 1, duplication 0, reordering 0 on all links, 13ms to 15ms",
		"0.021000s S1 synced",
		"0.024000s S1 became leader",
		"0.024000s S1 exited: bad disk",
		"0.025000s S2 timer 7 expired",
		"0.030000s S2 → S1  sim.textanybody?",
		"0.032000s S2 ✗ S1  sim.textanybody? (machine down)",
		"0.040000s fault began: crash of S2, from 40ms on",
		"0.040000s S2 crashed",
	}, lines)
	require.EqualValues(t, len(lines), w.Events())
}

// TestCrashEventPrecedesDropEventsInTrace checks that the crash event precedes the events for the
// messages that are dropped from the inbox.
func TestCrashEventPrecedesDropEventsInTrace(t *testing.T) {
	w := New(Config{Seed: 1, CPU: CPU{PerMessage: Constant(10 * ms)}})
	w.AddServer(idle)
	trace := observed(w)
	callAt(w, 0, 1, func(env node.Env) { env.Send(1, "handled"); env.Send(1, "waits") })
	w.At(ms, func() { w.Crash(1) })
	require.NoError(t, w.Run(time.Second))
	var kinds []string
	for _, e := range trace.events {
		kinds = append(kinds, e.Kind.String())
	}
	require.Equal(t, []string{"started", "sent", "sent", "delivered", "crashed", "dropped"}, kinds)
}

func TestSendAndDeliveryEventsHaveSameMessageID(t *testing.T) {
	trace := flow(t, Network{Latency: Uniform(ms, 50*ms), Loss: 0.2, Duplication: 0.3}, 200)
	sent := map[uint64]node.Message{}
	for _, e := range trace.of(Sent) {
		require.NotContains(t, sent, e.MessageID)
		sent[e.MessageID] = e.Message
	}
	for _, e := range trace.of(Delivered, Dropped) {
		require.Equal(t, sent[e.MessageID], e.Message)
	}
}

func TestObserversReceiveSameEvents(t *testing.T) {
	w := newGossip(1, false)
	first, second := observed(w), observed(w)
	require.NoError(t, w.Run(50*ms))
	require.NotEmpty(t, first.events)
	require.Equal(t, first.events, second.events)
}

func TestKindAndReasonNames(t *testing.T) {
	names := map[string]bool{}
	for k := Sent; k <= FaultEnded; k++ {
		names[k.String()] = true
	}
	for r := Loss; r <= MachineDown; r++ {
		names[r.String()] = true
	}
	require.Len(t, names, int(FaultEnded)+int(MachineDown), "names must be unique")
	require.Equal(t, "Kind(99)", Kind(99).String())
	require.Equal(t, "Reason(99)", Reason(99).String())
}

var update = flag.Bool("update", false, "rewrite the files in testdata instead of comparing with them")

// requireGolden compares got with the named golden file in testdata.
func requireGolden(t *testing.T, name, got string) {
	t.Helper()
	path := filepath.Join("testdata", name)
	if *update {
		require.NoError(t, os.MkdirAll("testdata", 0o755))
		require.NoError(t, os.WriteFile(path, []byte(got), 0o644))
	}
	want, err := os.ReadFile(path)
	require.NoError(t, err)
	require.Equal(t, string(want), got, "%s differs; if it should, run: go test ./sim -run %s -update", path, t.Name())
}

// question and answer are the messages that runSampleWorld exchanges.
type (
	question struct{ Number int }
	answer   struct{ Number int }
)

func (q question) String() string { return fmt.Sprintf("question(%d)", q.Number) }
func (a answer) String() string   { return fmt.Sprintf("answer(%d)", a.Number) }

// asker sends a question every 10 ms, and exits when it receives the answer to the last question.
type asker struct {
	env   node.Env
	of    node.ID
	asked int
}

const lastQuestion = 8

func (a *asker) Start() { a.env.SetTimer(0, 10*ms) }

func (a *asker) Timeout(node.Timer) {
	a.asked++
	a.env.Send(a.of, question{a.asked})
	a.env.SetTimer(0, 10*ms)
}

func (a *asker) Receive(from node.ID, m node.Message) {
	number := m.(answer).Number
	a.env.Note(fmt.Sprintf("learned the answer to question %d", number))
	if number == lastQuestion {
		a.env.Exit(errors.New("nothing left to ask"))
	}
}

func (a *asker) Synced(node.Sync, error) {}

// answerer replies to questions once its initial disk sync has completed.
type answerer struct {
	env   node.Env
	ready bool
}

func (a *answerer) Start() { a.env.Disk().Sync() }

func (a *answerer) Receive(from node.ID, m node.Message) {
	if a.ready {
		a.env.Send(from, answer{m.(question).Number})
	}
}

func (a *answerer) Timeout(node.Timer) {}

func (a *answerer) Synced(node.Sync, error) { a.ready = true }

// runSampleWorld runs two machines with the given observers, producing every kind of event.
// Question 1 is answered normally, question 2 is duplicated, question 3 is lost, and question 4 is
// blocked by a partition. S2 is down for questions 5 and 6, and a partition blocks its answer to
// question 7. S2 crashes permanently after answering question 8, and S1 exits when that answer
// arrives.
func runSampleWorld(t *testing.T, observers ...Observer) {
	w := New(Config{Seed: 1, Network: Network{Latency: Constant(ms)}, Disk: DiskTiming{Sync: Constant(2 * ms)}})
	for _, o := range observers {
		w.Observe(o)
	}
	w.AddServer(func(env node.Env) node.Handler { return &asker{env: env, of: 2} })
	w.AddServer(func(env node.Env) node.Handler { return &answerer{env: env} })
	w.Inject(Schedule{
		Disturbance{Span: Between(15*ms, 20500*us), Target: "S1", Duplication: 1},
		Disturbance{Span: Between(25*ms, 35*ms), Loss: 1},
		Partition{Span: Between(35*ms, 45*ms), Side: "S2"},
		Crash{Span: Between(50500*us, 65*ms), Target: "S2"},
		Partition{Span: Between(71500*us, 75*ms), Side: "S2", Direction: Outward},
		Crash{Span: Between(81500*us, 0), Target: "S2"},
	})
	require.NoError(t, w.Run(90*ms))
}

// TestSampleWorldCoversEveryEventKind ensures that the golden files contain every kind of event.
func TestSampleWorldCoversEveryEventKind(t *testing.T) {
	var events recording
	runSampleWorld(t, &events)
	for kind := Sent; kind <= FaultEnded; kind++ {
		require.NotEmpty(t, events.of(kind), "%v", kind)
	}
	reasons, copies := map[Reason]bool{}, 0
	for _, e := range events.of(Dropped) {
		reasons[e.Reason] = true
	}
	for _, e := range events.of(Delivered) {
		if e.Duplicate {
			copies++
		}
	}
	require.Equal(t, map[Reason]bool{Loss: true, Cut: true, MachineDown: true}, reasons)
	require.NotZero(t, copies)
}

var errDiskFull = errors.New("disk full")

// smallDisk is a writer that accepts a limited number of bytes.
type smallDisk struct{ room, writes int }

func (d *smallDisk) Write(data []byte) (int, error) {
	d.writes++
	if len(data) > d.room {
		return d.room, errDiskFull
	}
	d.room -= len(data)
	return len(data), nil
}

// requireStickyError checks that a trace writer stops writing when the disk is full,
// and reports the error every time.
func requireStickyError(t *testing.T, disk *smallDisk, o Observer, finish func() error) {
	for number := range uint64(10_000) {
		o.Observe(&Event{Number: number + 1, Kind: Noted, Machine: 1, Note: "a note among many"})
	}
	require.Equal(t, 1, disk.writes)
	for range 2 {
		require.ErrorIs(t, finish(), errDiskFull)
	}
	require.Equal(t, 1, disk.writes)
}

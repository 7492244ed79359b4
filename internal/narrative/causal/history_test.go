package causal_test

import (
	"slices"
	"testing"
	"time"

	"quorumlab/internal/narrative/causal"
	"quorumlab/node"
	"quorumlab/sim"
)

const ms = time.Millisecond

// appender appends an uncommitted entry every millisecond, and sends its log length to the other
// server. When the log reaches rewriteAt entries, the appender overwrites the log's second half.
type appender struct {
	env       node.Env
	terms     []uint64
	rewriteAt int
	reads     *int
}

func (a *appender) Start()                        { a.env.SetTimer(0, ms) }
func (a *appender) Receive(node.ID, node.Message) {}
func (a *appender) Synced(node.Sync, error)       {}

func (a *appender) Timeout(node.Timer) {
	a.terms = append(a.terms, 1)
	if len(a.terms) == a.rewriteAt {
		for i := a.rewriteAt / 2; i < a.rewriteAt; i++ {
			a.terms[i] = 2
		}
	}
	a.env.Send(3-a.env.ID(), len(a.terms))
	a.env.SetTimer(0, ms)
}

func (a *appender) Status() node.Status {
	return node.Status{Role: node.FollowerRole, First: 1, Last: uint64(len(a.terms))}
}

func (a *appender) LogEntry(index uint64) node.LogEntry {
	*a.reads++
	return node.LogEntry{Term: a.terms[index-1]}
}

// record runs two appenders, and returns the history and the number of log entries that were read
// to record it.
func record(t *testing.T, length time.Duration, rewriteAt int, faults ...sim.Fault) (*causal.History, int) {
	t.Helper()
	reads := 0
	w := sim.New(sim.Config{Seed: 1, Network: sim.Network{Latency: sim.Constant(ms / 2)}})
	for range 2 {
		w.AddServer(func(env node.Env) node.Handler { return &appender{env: env, rewriteAt: rewriteAt, reads: &reads} })
	}
	w.Inject(faults)
	h := causal.NewHistory(w)
	w.Observe(h)
	w.Watch(func(id node.ID, handler node.Handler) error {
		h.AfterCall(id, handler)
		return nil
	})
	if err := w.Run(length); err != nil {
		t.Fatal(err)
	}
	return h, reads
}

func TestHistoryLinksMessagesToCalls(t *testing.T) {
	h, _ := record(t, 10*ms, 0)
	delivered := 0
	for _, call := range h.Calls {
		if call.Event != sim.Delivered {
			continue
		}
		delivered++
		sender := h.Calls[call.Cause]
		if sender.Machine != 3-call.Machine || sender.At != call.At-ms/2 || h.Bodies[call.Message-1] != int(h.StatusAfter(call.Cause).Last) {
			t.Errorf("%+v delivers %v from %+v", call, h.Bodies[call.Message-1], sender)
		}
	}
	if delivered != 18 {
		t.Errorf("got %d deliveries, want 18", delivered)
	}
}

func TestHistoryKeepsEveryVersionOfLog(t *testing.T) {
	h, _ := record(t, 210*ms, 200)
	before, after := h.LastCallBefore(1, h.FirstCallAt(200*ms)), h.Machine(1).LastCall()
	for _, test := range []struct {
		call        causal.Index
		index, term uint64
	}{{before, 101, 1}, {before, 200, 0}, {after, 100, 1}, {after, 101, 2}, {after, 200, 2}, {after, 201, 1}} {
		if got := h.Entry(test.call, test.index).Term; got != test.term {
			t.Errorf("after call %d, entry %d has term %d, want %d", test.call, test.index, got, test.term)
		}
	}
	if got := h.Writes(1, 101); len(got) != 2 || h.Calls[got[0]].At != 101*ms || h.Calls[got[1]].At != 200*ms {
		t.Errorf("entry 101 was written by calls %v, want the calls at 101 ms and 200 ms", got)
	}
}

func TestRecordingUncommittedLogTakesLinearTime(t *testing.T) {
	_, short := record(t, time.Second, 0)
	_, long := record(t, 4*time.Second, 0)
	if long > 5*short {
		t.Errorf("a run that is 4 times as long read %d entries instead of %d", long, short)
	}
}

func TestEndOfPauseIsRecordedWhileServerIsDown(t *testing.T) {
	h, _ := record(t, 50*ms, 0,
		sim.Pause{Span: sim.Between(10*ms, 30*ms), Target: "S1"},
		sim.Crash{Span: sim.Between(20*ms, 40*ms), Target: "S1"},
	)
	if !slices.ContainsFunc(h.Incidents, func(i causal.Incident) bool { return i.Kind == causal.Resumed && i.At == 30*ms }) {
		t.Errorf("the pause never ends: %+v", h.Incidents)
	}
}

func TestHistoryRecordsIncidents(t *testing.T) {
	h, _ := record(t, 100*ms, 0,
		sim.Crash{Span: sim.Between(10*ms, 20*ms), Target: "S1"},
		sim.Pause{Span: sim.Between(30*ms, 40*ms), Target: "S2"},
		sim.Partition{Span: sim.Between(50*ms, 60*ms), Side: "S1", Direction: sim.Outward},
	)
	want := []causal.Incident{
		{Kind: causal.Crashed, At: 10 * ms, Machine: 1},
		{Kind: causal.Restarted, At: 20 * ms, Machine: 1},
		{Kind: causal.Paused, At: 30 * ms, Machine: 2},
		{Kind: causal.Resumed, At: 40 * ms, Machine: 2},
		{Kind: causal.LinksChanged, At: 50 * ms, Cut: []causal.Link{{From: 1, To: 2}}},
		{Kind: causal.LinksChanged, At: 60 * ms},
	}
	got := slices.DeleteFunc(slices.Clone(h.Incidents), func(i causal.Incident) bool { return i.Kind == causal.FaultBegan })
	if !slices.EqualFunc(got, want, func(a, b causal.Incident) bool {
		ordered := h.Calls[a.Next-1].At <= a.At && a.At <= h.Calls[a.Next].At
		return ordered && a.Kind == b.Kind && a.At == b.At && a.Machine == b.Machine && slices.Equal(a.Cut, b.Cut)
	}) {
		t.Errorf("got incidents %+v, want %+v", got, want)
	}
}

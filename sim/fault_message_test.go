package sim

import (
	"reflect"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/testing/testflags"
	"quorumlab/node"
)

type (
	vote         struct{ term int }
	promise      struct{ term int }
	batch[T any] struct{ Items []T }
	batchOfVotes batch[vote]
)

// exchange sends one message of each type at the given time, between S1 and S2 and from C1 to
// both servers. It returns the trace and the statistics.
func exchange(t *testing.T, at time.Duration, faults ...Fault) (*recording, Stats) {
	t.Helper()
	w := New(Config{Seed: 1, Network: Network{Latency: Constant(ms)}})
	w.AddServer(idle)
	w.AddServer(idle)
	w.AddClient(idle)
	w.Inject(faults)
	trace := observed(w)
	for _, from := range w.machines {
		callAt(w, at, from.id, func(env node.Env) {
			for _, to := range w.servers {
				if to != from {
					env.Send(to.id, vote{1})
					env.Send(to.id, &promise{1})
					env.Send(to.id, batch[vote]{})
					env.Send(to.id, nil)
				}
			}
		})
	}
	require.NoError(t, w.Run(time.Second))
	return trace, w.Stats()
}

// lost returns the number of messages that a filter dropped, by type.
func (r *recording) lost() map[string]int {
	found := map[string]int{}
	for _, e := range r.of(Dropped) {
		if e.Reason == Filtered {
			found[typeName(reflect.TypeOf(e.Message))]++
		}
	}
	return found
}

func TestFilterDrops(t *testing.T) {
	span := Between(10*ms, 20*ms)
	tests := []struct {
		name   string
		filter Filter
		want   map[string]int
	}{
		{"one type", Filter{Span: span, Types: "vote", Drop: 1}, map[string]int{"vote": 4}},
		{"pointer type", Filter{Span: span, Types: "promise", Drop: 1}, map[string]int{"promise": 4}},
		{"generic", Filter{Span: span, Types: "batch", Drop: 1}, map[string]int{"batch": 4}},
		{"two types", Filter{Span: span, Types: "vote+promise", Drop: 1}, map[string]int{"vote": 4, "promise": 4}},
		{"every type", Filter{Span: span, Drop: 1}, map[string]int{"vote": 4, "promise": 4, "batch": 4, "": 4}},
		{"case matters", Filter{Span: span, Types: "Vote", Drop: 1}, map[string]int{}},
		{"no such type", Filter{Span: span, Types: "Snapshot", Drop: 1}, map[string]int{}},
		{"from", Filter{Span: span, Types: "vote", From: "S1", Drop: 1}, map[string]int{"vote": 1}},
		{"to", Filter{Span: span, Types: "vote", To: "S1", Drop: 1}, map[string]int{"vote": 2}},
		{"from and to", Filter{Span: span, From: Clients, To: "S2", Drop: 1}, map[string]int{"vote": 1, "promise": 1, "batch": 1, "": 1}},
		{"sender equals receiver", Filter{Span: span, From: "S1", To: "S1", Drop: 1}, map[string]int{}},
		{"zero drop probability", Filter{Span: span, Types: "vote"}, map[string]int{}},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			trace, stats := exchange(t, 15*ms, test.filter)
			require.Equal(t, test.want, trace.lost())
			require.Equal(t, len(trace.of(Dropped)), stats.MessagesFiltered)
			require.Len(t, trace.of(Delivered), 16-stats.MessagesFiltered)
			for _, at := range []time.Duration{5 * ms, 25 * ms} {
				trace, stats := exchange(t, at, test.filter)
				require.Empty(t, trace.of(Dropped), "not at %v", at)
				require.Zero(t, stats.MessagesFiltered)
			}
		})
	}
}

func TestFilterDelays(t *testing.T) {
	trace, _ := exchange(t, 15*ms,
		Filter{Types: "vote", Delay: Constant(5 * ms)},
		Filter{Types: "vote+promise", From: "S1", Delay: Constant(20 * ms)},
		Filter{Types: "nothing", Delay: Constant(time.Minute)})
	for _, e := range trace.of(Delivered) {
		want := 16 * ms
		switch e.Message.(type) {
		case vote:
			want += 5 * ms
			if e.Peer == 1 {
				want += 20 * ms
			}
		case *promise:
			if e.Peer == 1 {
				want += 20 * ms
			}
		}
		require.Equal(t, want, e.At, "%v", e)
	}
}

func TestFilterRate(t *testing.T) {
	testflags.OnlySlow(t)
	const n = 10_000
	lost := func(faults ...Fault) int { return len(flow(t, Network{}, n, faults...).of(Dropped)) }
	requireRate(t, 0.2, lost(Filter{Types: "int", Drop: 0.2}), n)
	requireRate(t, 0.6, lost(Filter{Types: "int", Drop: 0.2}, Filter{Drop: 0.5}), n)
	originals, _ := flow(t, Network{}, n, Filter{Drop: 0.5, Delay: Uniform(0, 10*ms)}).delays()
	early := 0
	for _, delay := range originals {
		if delay < 2*ms {
			early++
		}
	}
	requireRate(t, 0.2, early, len(originals))
}

// TestFilterAppliesToMachinesAddedLater checks that an empty target includes machines that are
// added after the fault begins.
func TestFilterAppliesToMachinesAddedLater(t *testing.T) {
	w := New(Config{Seed: 1})
	w.AddServer(idle)
	w.Inject(Schedule{Filter{Drop: 1}, Filter{From: All, Drop: 1}})
	w.At(ms, func() { w.AddServer(idle) })
	callAt(w, 2*ms, 1, func(env node.Env) { env.Send(2, vote{}) })
	callAt(w, 2*ms, 2, func(env node.Env) { env.Send(1, vote{}) })
	require.NoError(t, w.Run(time.Second))
	require.Equal(t, 2, w.Stats().MessagesFiltered)
}

func TestTypeName(t *testing.T) {
	tests := map[string]node.Message{
		"vote": vote{}, "promise": &promise{}, "batch": batch[*vote]{}, "batchOfVotes": &batchOfVotes{},
		"int": 3, "Duration": ms, "": struct{}{},
	}
	for want, message := range tests {
		require.Equal(t, want, typeName(reflect.TypeOf(message)))
	}
	require.Empty(t, typeName(nil))
	require.Empty(t, typeName(reflect.TypeFor[[]int]()))
}

// threeMessages is a handler that records the messages it receives. On S1, it also sends 1, 2
// and 3 to S2 at startup.
type threeMessages struct {
	env      node.Env
	received *[]int
}

func (h threeMessages) Start() {
	for i := 1; i <= 3 && h.env.ID() == 1; i++ {
		h.env.Send(2, i)
	}
}
func (h threeMessages) Receive(_ node.ID, m node.Message) { *h.received = append(*h.received, m.(int)) }
func (threeMessages) Timeout(node.Timer)                  {}
func (threeMessages) Synced(node.Sync, error)             {}

func TestDrop(t *testing.T) {
	drop := func(at time.Duration, nth int) Drop { return Drop{At(at), "S1", "S2", nth} }
	for name, c := range map[string]struct {
		faults Schedule
		want   []int
	}{
		"the oldest":         {Schedule{drop(5*ms, 0)}, []int{2, 3}},
		"the second":         {Schedule{drop(5*ms, 2)}, []int{1, 3}},
		"twice":              {Schedule{drop(5*ms, 2), drop(6*ms, 2)}, []int{1}},
		"no such message":    {Schedule{drop(5*ms, 4)}, []int{1, 2, 3}},
		"too late":           {Schedule{drop(11*ms, 1)}, []int{1, 2, 3}},
		"opposite direction": {Schedule{Drop{At(5 * ms), "S2", "S1", 0}}, []int{1, 2, 3}},
		"on a clogged link":  {Schedule{Clog{Span: Between(ms, 30*ms), From: "S1", To: "S2"}, drop(20*ms, 2)}, []int{1, 3}},
		"in the inbox":       {Schedule{Pause{Span: Between(ms, 30*ms), Target: "S2"}, drop(20*ms, 2)}, []int{1, 2, 3}},
	} {
		var received []int
		w := New(Config{Network: Network{Latency: Constant(10 * ms)}})
		for range 2 {
			w.AddServer(func(env node.Env) node.Handler { return threeMessages{env, &received} })
		}
		w.Inject(c.faults)
		require.NoError(t, w.Run(time.Second))
		assert.Equal(t, c.want, received, name)
		assert.Equal(t, 3-len(c.want), w.Stats().MessagesDropped, name)
	}
}

func TestOneMessageFault(t *testing.T) {
	one := func(nth int, is Fate, after time.Duration) Fault {
		return OneMessage{Span: Between(15*ms, 35*ms), Types: "text", From: "S1", To: "S2", Nth: nth, Is: is, After: Duration(after)}
	}
	for _, c := range []struct {
		faults   Schedule
		arrivals []int64 // in milliseconds
	}{
		{Schedule{one(0, Lost, 0)}, []int64{11, 17, 18, 31, 41}},
		{Schedule{one(2, Lost, 0)}, []int64{11, 17, 18, 21, 41}},
		{Schedule{one(3, Lost, 0)}, []int64{11, 17, 18, 21, 31, 41}},
		{Schedule{one(1, Lost, 0), one(2, Lost, 0)}, []int64{11, 17, 18, 41}},
		{Schedule{one(1, Late, 50*ms)}, []int64{11, 17, 18, 31, 41, 70}},
		{Schedule{one(1, Late, 50*ms), one(1, Late, 50*ms)}, []int64{11, 17, 18, 31, 41, 70}},
		{Schedule{one(1, Repeated, 50*ms)}, []int64{11, 17, 18, 21, 31, 41, 70}},
		{Schedule{one(1, Repeated, 50*ms), one(1, Lost, 0)}, []int64{11, 17, 18, 31, 41, 70}},
	} {
		w, trace := idleServers(3, c.faults...)
		for at := 10 * ms; at <= 40*ms; at += 10 * ms {
			sendOneAt(w, at, 1, 2, text("x"))
		}
		sendOneAt(w, 16*ms, 1, 3, text("to another server"))
		sendOneAt(w, 17*ms, 1, 2, "of another type")
		require.NoError(t, w.Run(time.Second))
		var arrivals []int64
		for _, at := range trace.times(Delivered) {
			arrivals = append(arrivals, at.Milliseconds())
		}
		assert.Equal(t, c.arrivals, arrivals, "%v", c.faults)
		assert.Zero(t, w.Pending())
	}
}

// TestEcho checks that a message is delivered at its normal time and then again later, even if
// the fault has ended by then.
func TestEcho(t *testing.T) {
	for _, c := range []struct {
		target Target
		want   []time.Duration
	}{
		{"", []time.Duration{ms, 21 * ms, 31 * ms, 71 * ms}},
		{"S2", []time.Duration{ms, 21 * ms, 31 * ms, 71 * ms}},
		{"S3", []time.Duration{ms, 21 * ms, 31 * ms}},
	} {
		w := New(Config{Network: Network{Latency: Constant(ms)}})
		for range 3 {
			w.AddServer(idle)
		}
		trace := observed(w)
		w.Inject(Schedule{Echo{Span: Between(10*ms, 25*ms), Target: c.target, Probability: 1, Delay: Constant(50 * ms)}})
		for _, at := range []time.Duration{0, 20 * ms, 30 * ms} {
			callAt(w, at, 1, func(env node.Env) { env.Send(2, text("x")) })
		}
		require.NoError(t, w.Run(time.Second))
		require.Equal(t, c.want, trace.times(Delivered), "%q", c.target)
		require.Equal(t, len(c.want)-3, w.Stats().MessagesDuplicated)
	}
}

// TestEchoPreservesOriginalDeliveries checks that the original messages arrive at the same times
// as without the fault, and that the expected fraction of them is duplicated.
func TestEchoPreservesOriginalDeliveries(t *testing.T) {
	first := func(schedule Schedule) (came []time.Duration, again int) {
		w := New(Config{Seed: 1, Network: Network{Latency: Exponential(5 * ms), Loss: 0.1, Duplication: 0.1}})
		w.AddServer(idle)
		w.AddServer(idle)
		trace := observed(w)
		w.Inject(schedule)
		for i := range 1000 {
			callAt(w, time.Duration(i)*ms, 1, func(env node.Env) { env.Send(2, text("x")) })
		}
		require.NoError(t, w.Run(20*time.Second))
		for _, e := range trace.of(Delivered) {
			if e.Duplicate {
				again++
			} else {
				came = append(came, e.At)
			}
		}
		return came, again
	}
	came, twice := first(nil)
	withEcho, more := first(Schedule{Echo{Span: Between(0, 0), Probability: 0.3, Delay: Uniform(time.Second, 2*time.Second)}})
	require.Equal(t, came, withEcho)
	require.InDelta(t, 270, more-twice, 60)
}

package sim

import (
	"bytes"
	"encoding/json"
	"math"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"quorumlab/internal/testing/testflags"
	"quorumlab/node"
)

// networkFaults contains example network faults by kind, with different values in each field.
// It doesn't include Partition or Disturbance.
var networkFaults = func() map[string][]Fault {
	span := Between(ms, 2*ms)
	shapes := func() (all []Fault) {
		for _, s := range shapes {
			all = append(all, Shape{Span: span, Name: s.name}, Shape{Span: span, Name: s.name, Clients: true})
		}
		return append(all, Shape{Span: Between(ms, 0), Name: Bridge})
	}
	return map[string][]Fault{
		"shape": shapes(),
		"flapping": {
			Flapping{Partition{Span: span, Side: "S1"}, Duration(us)},
			Flapping{Partition{Span: span, Side: "S1"}, Duration(2 * us)},
			Flapping{Partition{Span: span, Side: "S1", Other: Clients}, Duration(us)},
			Flapping{Partition{Span: span, Side: "S1", Direction: Inward}, Duration(us)},
		},
		"constrained-election": {
			ConstrainedElection{Span: span, Lag: Duration(us)},
			ConstrainedElection{Span: span, Lag: Duration(2 * us)},
			ConstrainedElection{Span: span, Lag: Duration(us), Clients: true},
		},
		"slow-network": {
			SlowNetwork{Span: span, Latency: Constant(ms)},
			SlowNetwork{Span: span, Latency: Mixture(Constant(ms), 0.001, Pareto(100*ms, 1.1))},
			SlowNetwork{Span: span, Latency: Constant(ms), Target: Leader},
		},
		"bandwidth": {
			Bandwidth{Span: span, BytesPerSecond: 1000},
			Bandwidth{Span: span, BytesPerSecond: 2000},
			Bandwidth{Span: span, BytesPerSecond: 1000, Target: Minority},
		},
		"clog": {
			Clog{Span: span, From: "S1", To: All},
			Clog{Span: span, From: All, To: "S1"},
		},
		"filter": {
			Filter{Span: span, Drop: 1},
			Filter{Span: span, Types: "RequestVote+AppendEntries", Drop: 1},
			Filter{Span: span, Types: "RequestVote", Drop: 0.5},
			Filter{Span: span, Types: "RequestVote", Delay: Uniform(ms, 2*ms)},
			Filter{Span: span, Types: "RequestVote", From: Leader, Drop: 1},
			Filter{Span: span, Types: "RequestVote", To: Leader, Drop: 1},
		},
		"echo": {
			Echo{Span: span, Probability: 1, Delay: Constant(ms)},
			Echo{Span: span, Probability: 0.5, Delay: Constant(ms)},
			Echo{Span: span, Probability: 1, Delay: Uniform(ms, 2*ms)},
			Echo{Span: span, Probability: 1, Delay: Constant(ms), Target: Leader},
		},
		"downfall": {
			Downfall{Span: span, By: ByCrash, After: Constant(us), Length: Constant(us)},
			Downfall{Span: span, By: ByPause, After: Constant(us), Length: Constant(us)},
			Downfall{Span: span, By: ByCrash, After: Constant(2 * us), Length: Constant(us)},
			Downfall{Span: span, By: ByCrash, After: Constant(us), Length: Constant(2 * us)},
			Downfall{Span: span, By: ByIsolation, After: Constant(us), Length: Constant(us)},
			Downfall{Span: span, By: ByIsolation, After: Constant(us), Length: Constant(us), Direction: Inward},
			Downfall{Span: span, By: ByIsolation, After: Constant(us), Length: Constant(us), Spared: 1},
		},
		"restart": {
			Restart{Span: span, Target: All, Probability: 1, Length: Constant(us)},
			Restart{Span: span, Target: Leader, Probability: 1, Length: Constant(us)},
			Restart{Span: span, Target: All, Probability: 0.5, Length: Constant(us)},
			Restart{Span: span, Target: All, Probability: 1, Length: Constant(us), Types: "RequestVote"},
			Restart{Span: span, Target: All, Probability: 1, Length: Constant(us), After: Constant(us)},
			Restart{Span: span, Target: All, Probability: 1, Length: Constant(us), Rest: Duration(us)},
		},
	}
}()

func TestNetworkFaultsJSONRoundTrip(t *testing.T) {
	for kind, faults := range networkFaults {
		schedule := append(Schedule{Disturbance{Span: Between(ms, 0), Corruption: 0.1}}, faults...)
		text, err := json.Marshal(schedule)
		require.NoError(t, err)
		read, err := ReadSchedule(bytes.NewReader(text))
		require.NoError(t, err)
		require.Equal(t, schedule, read)
		for _, f := range faults {
			require.Equal(t, kind, f.Kind())
			require.NotEmpty(t, f.Label())
		}
	}
}

func TestNetworkFaultsParseAndPrint(t *testing.T) {
	const file = `{"version":1,"faults":[
		{"kind":"shape","start":"1s","end":"2s","name":"majorities-ring","clients":true},
		{"kind":"flapping","start":"1s","side":"leader","direction":"outward","period":"100ms"},
		{"kind":"constrained-election","start":"1s","lag":"500ms"},
		{"kind":"slow-network","start":"1s","target":"S1","latency":"uniform(1ms,2ms)"},
		{"kind":"bandwidth","start":"1s","bytesPerSecond":1000},
		{"kind":"clog","start":"1s","from":"S1","to":"S2+S3"},
		{"kind":"filter","start":"1s","types":"Snapshot","from":"leader","drop":0.25,"delay":"1s"},
		{"kind":"disturbance","start":"1s","corruption":0.5}]}`
	schedule, err := ReadSchedule(bytes.NewReader([]byte(file)))
	require.NoError(t, err)
	const second = time.Second
	require.Equal(t, Schedule{
		Shape{Between(second, 2*second), MajoritiesRing, true},
		Flapping{Partition{Span: Between(second, 0), Side: Leader, Direction: Outward}, Duration(100 * ms)},
		ConstrainedElection{Span: Between(second, 0), Lag: Duration(500 * ms)},
		SlowNetwork{Between(second, 0), "S1", Uniform(ms, 2*ms)},
		Bandwidth{Between(second, 0), "", 1000},
		Clog{Between(second, 0), "S1", "S2+S3"},
		Filter{Between(second, 0), "Snapshot", Leader, "", 0.25, Constant(second)},
		Disturbance{Span: Between(second, 0), Corruption: 0.5},
	}, schedule)
	require.Equal(t, `majorities-ring partition (including clients), 1s to 2s
one-way partition blocking messages from leader to the other servers, flapping with a period of 100ms, from 1s on
constrained election with one server lagging for 500ms, from 1s on
extra latency of uniform(1ms,2ms) on links to and from S1, from 1s on
bandwidth limited to 1000 bytes/s on all links, from 1s on
messages from S1 to S2+S3 held back, from 1s on
Snapshot messages from leader dropped with probability 0.25, otherwise delayed by constant(1s), from 1s on
message loss 0, duplication 0, reordering 0, corruption 0.5 on all links, from 1s on
`, schedule.String())
}

func TestNetworkFaultsValidate(t *testing.T) {
	span, early := Between(0, ms), Between(-1, ms)
	tests := []struct {
		fault Fault
		want  string
	}{
		{Shape{Span: early, Name: Halves}, "start: -1ns is negative"},
		{Shape{Span: span}, `name: "" is not one of [halves random-halves isolate-one`},
		{Shape{Span: span, Name: "star"}, `name: "star" is not one of [halves`},
		{Flapping{Partition{Span: early, Side: "S1"}, Duration(us)}, "start: -1ns is negative"},
		{Flapping{Partition{Span: span}, Duration(us)}, "side: missing"},
		{Flapping{Partition{Span: span, Side: "S1"}, 1}, "period: 1ns is shorter than 1µs"},
		{Flapping{Partition{Span: span, Side: "S1"}, -1}, "period: -1ns is shorter than 1µs"},
		{ConstrainedElection{Span: early, Lag: 1}, "start: -1ns is negative"},
		{ConstrainedElection{Span: span}, "lag: 0s is not positive"},
		{ConstrainedElection{Span: span, Lag: Duration(ms)}, "lag: 1ms is not shorter than the fault's span, 0s to 1ms"},
		{SlowNetwork{Span: early}, "start: -1ns is negative"},
		{SlowNetwork{Span: span, Target: "X"}, `target: "X" is not a machine`},
		{SlowNetwork{Span: span, Latency: Constant(-1)}, "latency: constant(-1ns): parameters must be"},
		{Bandwidth{Span: early, BytesPerSecond: 1}, "start: -1ns is negative"},
		{Bandwidth{Span: span, Target: "X", BytesPerSecond: 1}, `target: "X" is not a machine`},
		{Bandwidth{Span: span}, "bytesPerSecond: 0 is not positive"},
		{Clog{Span: early, From: "S1", To: "S2"}, "start: -1ns is negative"},
		{Clog{Span: span, To: "S2"}, "from: missing"},
		{Clog{Span: span, From: "S1"}, "to: missing"},
		{Filter{Span: early}, "start: -1ns is negative"},
		{Echo{Span: early}, "start: -1ns is negative"},
		{BareQuorums{Quorum: -1}, "quorum: -1 is negative"},
		{BareQuorums{Within: -1}, "within: -1ns is negative"},
		{Stragglers{Among: -1}, "among: -1 is negative"},
		{Stragglers{Limit: -1}, "limit: -1 is negative"},
		{OneMessage{From: "S1", To: "S2"}, `is: "" is not one of`},
		{OneMessage{From: "S1", To: "S2", Is: Late}, "after: missing"},
		{OneMessage{From: "S1", To: "S2", Is: Lost, After: 1}, "after: not allowed for a lost message"},
		{Echo{Probability: 2}, "probability: 2 is"},
		{Downfall{Span: early, By: ByCrash}, "start: -1ns is negative"},
		{Downfall{By: "fire"}, `by: "fire" is not one of "crash", "pause", "isolation"`},
		{Downfall{By: ByIsolation, Spared: -1}, "spared: -1 is negative"},
		{Downfall{By: ByPause, Spared: 1}, `spared: valid only if by is "isolation"`},
		{Downfall{By: ByCrash, Direction: Inward}, `direction: valid only if by is "isolation"`},
		{Restart{Span: early, Target: All}, "start: -1ns is negative"},
		{Restart{Span: span}, "target: missing"},
		{Restart{Span: span, Target: All, Probability: 2}, "probability: 2 is"},
		{Restart{Span: span, Target: All, Types: "a.B"}, `types: "a.B" is not an unqualified type name`},
		{Restart{Span: span, Target: All, Rest: -1}, "rest: -1ns is negative"},
		{Filter{Span: span, From: "X"}, `from: "X" is not a machine`},
		{Filter{Span: span, To: "X"}, `to: "X" is not a machine`},
		{Filter{Span: span, Drop: 2}, "drop: 2 is not a probability"},
		{Filter{Span: span, Delay: Pareto(0, 1)}, "delay: pareto(0s,1): minimum"},
		{Filter{Span: span, Types: "raft.RequestVote"}, `types: "raft.RequestVote" is not an unqualified type name`},
		{Filter{Span: span, Types: "RequestVote+"}, `types: "" is not an unqualified type name`},
		{Filter{Span: span, Types: "A + B"}, `types: "A " is not an unqualified type name`},
	}
	for _, test := range tests {
		require.ErrorContains(t, Schedule{test.fault}.Validate(), "fault 1 ("+test.fault.Kind()+"): "+test.want)
	}
	require.NoError(t, ConstrainedElection{Span: Between(ms, 0), Lag: Duration(time.Hour)}.validate())
}

// TestNetworkFaultsAreIndependent checks that removing one fault from a schedule doesn't change
// how the remaining faults affect each message.
func TestNetworkFaultsAreIndependent(t *testing.T) {
	testflags.OnlySlow(t)
	const n = 2000
	network := Network{Latency: Exponential(5 * ms), Loss: 0.1, Duplication: 0.2, Corruption: 0.1}
	span := Between(2*time.Second, 15*time.Second)
	all := Schedule{
		SlowNetwork{Span: span, Latency: Exponential(3 * ms)},
		SlowNetwork{Span: span, Latency: Exponential(4 * ms), Target: "S1"},
		Filter{Span: span, Types: "int", Delay: Exponential(2 * ms)},
		Filter{Span: span, Types: "int", Drop: 0.2},
		Filter{Span: span, From: "S1", Drop: 0.1},
		Bandwidth{Span: span, BytesPerSecond: 64_000},
		Clog{Span: Between(5*time.Second, 6*time.Second), From: "S1", To: "S2"},
		Disturbance{Span: span, Loss: 0.1, Corruption: 0.1},
		Shape{Span: Between(7*time.Second, 8*time.Second), Name: Halves},
	}
	originals, duplicates := flow(t, network, n, all...).delays()
	for i, out := range all {
		t.Run(out.Kind(), func(t *testing.T) {
			rest := append(append(Schedule(nil), all[:i]...), all[i+1:]...)
			o, d := flow(t, network, n, rest...).delays()
			switch f := out.(type) {
			case SlowNetwork, Bandwidth, Clog:
				requireFaster(t, originals, o)
				requireFaster(t, duplicates, d)
			case Filter:
				if f.Drop == 0 {
					requireFaster(t, originals, o)
					return
				}
				requireMoreDelivered(t, originals, o)
				requireMoreDelivered(t, duplicates, d)
			default:
				requireMoreDelivered(t, originals, o)
				requireMoreDelivered(t, duplicates, d)
			}
		})
	}
}

// requireMoreDelivered checks that after contains more messages than before, and that every
// message in before has the same latency in after.
func requireMoreDelivered(t *testing.T, before, after map[uint64]time.Duration) {
	t.Helper()
	require.Greater(t, len(after), len(before))
	requireSubset(t, before, after)
}

// requireFaster checks that the same messages arrived in both runs, that some arrived earlier in
// the second run, and that none arrived later.
func requireFaster(t *testing.T, before, after map[uint64]time.Duration) {
	t.Helper()
	require.Len(t, after, len(before))
	faster := 0
	for id, delay := range before {
		switch now, arrived := after[id]; {
		case !arrived || now > delay:
			require.Fail(t, "a message arrived later or was lost", "message %d", id)
		case now < delay:
			faster++
		}
	}
	require.NotZero(t, faster)
}

// TestNetworkFaultsAreDeterministic checks that two runs that combine the partition, link and
// message faults are identical, and that each of these faults takes effect.
func TestNetworkFaultsAreDeterministic(t *testing.T) {
	world := func() *World {
		w := New(Config{Seed: 7, Network: Network{
			Latency: Mixture(Exponential(ms), 0.01, Pareto(20*ms, 1.2)), Bandwidth: 1e6, Corruption: 0.01, Loss: 0.01,
		}})
		for i := range 5 {
			next := node.ID((i+1)%5 + 1)
			w.AddServer(func(env node.Env) node.Handler { return &chatter{relay{env: env, next: next, message: token{}}} })
		}
		w.Inject(Schedule{
			SlowNetwork{Span: Between(0, 0), Target: Minority, Latency: Exponential(ms)},
			Bandwidth{Span: Between(10*ms, 40*ms), Target: AnyOne, BytesPerSecond: 10_000},
			Clog{Span: Between(20*ms, 50*ms), From: Minority, To: All},
			Filter{Span: Between(30*ms, 60*ms), Types: "token", From: Majority, Drop: 0.5, Delay: Exponential(ms)},
			Shape{Span: Between(60*ms, 70*ms), Name: PartialPairs},
			Flapping{Partition{Span: Between(70*ms, 80*ms), Side: Minority}, Duration(ms)},
			ConstrainedElection{Span: Between(80*ms, 90*ms), Lag: Duration(5 * ms)},
			Disturbance{Span: Between(0, 0), Corruption: 0.1},
			Partition{Span: Between(90*ms, 95*ms), Side: Minority},
			Echo{Span: Between(0, 10*ms), Probability: 0.5, Delay: Exponential(ms)},
			BareQuorums{Span: Between(0, 10*ms), Probability: 0.5},
			Stragglers{Span: Between(0, 10*ms), Probability: 0.5},
			OneMessage{Span: Between(0, 10*ms), From: Minority, To: All, Nth: 3, Is: Late, After: Duration(ms)},
			Drop{Instant: At(5 * ms), From: Minority, To: All},
		})
		for at := 50 * us; at < 10*ms; at += ms { // send broadcasts, because BareQuorums affects no other messages
			callAt(w, at, 1, func(env node.Env) {
				for to := node.ID(2); to <= 5; to++ {
					env.Send(to, text("broadcast"))
				}
			})
		}
		return w
	}
	w := world()
	require.NoError(t, w.Run(100*ms))
	require.NotZero(t, w.Stats().MessagesHeld)
	require.NotZero(t, w.Stats().MessagesFiltered)
	require.NotZero(t, w.Stats().MessagesCorrupted)
	require.NotZero(t, w.Stats().MessagesDelivered)
	for _, hit := range w.Hits() {
		require.NotEmpty(t, hit.Machines, "the fault must take effect: %v", hit.Fault)
	}
	require.NoError(t, Lockstep(world(), world(), 100*ms))
}

// chatter sends a message to the next machine every 100 µs.
type chatter struct{ relay }

func (c *chatter) Start()                        { c.env.SetTimer(0, 100*us) }
func (c *chatter) Receive(node.ID, node.Message) {}
func (c *chatter) Timeout(node.Timer)            { c.env.Send(c.next, c.message); c.env.SetTimer(0, 100*us) }

// TestMessageDeliveryDoesNotAllocate covers plain, unreliable, filtered and slow links.
func TestMessageDeliveryDoesNotAllocate(t *testing.T) {
	tests := map[string]struct {
		network Network
		faults  Schedule
	}{
		"plain":      {Network{Latency: Uniform(ms, 2*ms)}, nil},
		"everything": {Network{Latency: Uniform(ms, 2*ms), Loss: 1e-9, Duplication: 1e-9, Reordering: 0.1, Corruption: 1e-9, Bandwidth: 1e9}, nil},
		"filtered":   {Network{Latency: Uniform(ms, 2*ms)}, Schedule{Filter{Types: "token", Drop: 1e-9, Delay: Uniform(ms, 2*ms)}}},
		"slow":       {Network{Latency: Uniform(ms, 2*ms)}, Schedule{SlowNetwork{Latency: Mixture(Constant(ms), 0.1, Uniform(ms, 2*ms))}}},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			w := New(Config{Seed: 1, Network: test.network})
			for i := range 3 {
				next := node.ID((i+1)%3 + 1)
				w.AddServer(func(env node.Env) node.Handler { return &relay{env: env, next: next, load: 10, message: token{}} })
			}
			w.Inject(test.faults)
			require.NoError(t, w.Run(time.Second))
			require.Zero(t, testing.AllocsPerRun(100, func() { w.steps(1<<62, 100) }))
			require.Equal(t, test.faults == nil && name == "plain", w.link(w.machines[0], w.machines[1]).plain)
		})
	}
}

// TestDisturbance checks that the fault's message loss combines with the network's base loss
// rate and with the loss from overlapping faults.
func TestDisturbance(t *testing.T) {
	testflags.OnlySlow(t)
	const n = 6000 // 60 s of messages
	during := Between(20*time.Second, 40*time.Second)
	tests := []struct {
		name    string
		network Network
		faults  Schedule
		want    float64 // fraction of messages lost during the fault
		outside float64 // fraction lost before and after the fault
	}{
		{"on all links", Network{}, Schedule{Disturbance{Span: during, Loss: 0.3}}, 0.3, 0},
		{"in addition to base loss", Network{Loss: 0.2}, Schedule{Disturbance{Span: during, Loss: 0.5}}, 0.6, 0.2},
		{"two faults", Network{}, Schedule{Disturbance{Span: during, Loss: 0.5}, Disturbance{Span: during, Target: "S1", Loss: 0.5}}, 0.75, 0},
		{"on the sender's links", Network{}, Schedule{Disturbance{Span: during, Target: "S1", Loss: 0.3}}, 0.3, 0},
		{"on the receiver's links", Network{}, Schedule{Disturbance{Span: during, Target: "S2", Loss: 0.3}}, 0.3, 0},
		{"on other links", Network{Loss: 0.1}, Schedule{Disturbance{Span: during, Target: Clients, Loss: 0.3}}, 0.1, 0.1},
		{"total loss", Network{Loss: 0.1}, Schedule{Disturbance{Span: during, Loss: 1}}, 1, 0.1},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			lost, lostOutside := 0, 0
			for _, e := range flow(t, test.network, n, test.faults...).of(Dropped) {
				if start, end := during.Window(); e.At >= start && e.At < end {
					lost++
				} else {
					lostOutside++
				}
			}
			requireRate(t, test.want, lost, n/3)
			requireRate(t, test.outside, lostOutside, n-n/3)
		})
	}
}

func TestDisturbanceDuplicatesAndReorders(t *testing.T) {
	const n = 3000
	quiet := flow(t, Network{Latency: Constant(5 * ms)}, n)
	trace := flow(t, Network{Latency: Constant(5 * ms)}, n, Disturbance{Duplication: 0.2, Reordering: 0.1})
	originals, duplicates := trace.delays()
	require.Len(t, originals, n)
	requireRate(t, 0.2, len(duplicates), n)
	require.NotZero(t, trace.outOfOrder())
	require.Zero(t, quiet.outOfOrder())
}

func TestSlowNetwork(t *testing.T) {
	span := Between(2*time.Second, 4*time.Second)
	tests := []struct {
		name   string
		faults Schedule
		want   time.Duration // additional latency during the fault
	}{
		{"none", nil, 0},
		{"all links", Schedule{SlowNetwork{Span: span, Latency: Constant(3 * ms)}}, 3 * ms},
		{"sender's links", Schedule{SlowNetwork{Span: span, Target: "S1", Latency: Constant(3 * ms)}}, 3 * ms},
		{"receiver's links", Schedule{SlowNetwork{Span: span, Target: "S2", Latency: Constant(3 * ms)}}, 3 * ms},
		{"other links", Schedule{SlowNetwork{Span: span, Target: Clients, Latency: Constant(3 * ms)}}, 0},
		{"zero latency", Schedule{SlowNetwork{Span: span}}, 0},
		{"two faults", Schedule{SlowNetwork{Span: span, Latency: Constant(3 * ms)}, SlowNetwork{Span: span, Target: "S2", Latency: Constant(4 * ms)}}, 7 * ms},
		{"healed", Schedule{SlowNetwork{Latency: Constant(3 * ms)}, Heal{At(2 * time.Second), All}, SlowNetwork{Span: span, Latency: Constant(4 * ms)}}, 0},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			originals, _ := flow(t, Network{Latency: Constant(ms)}, 500, test.faults...).delays()
			require.Len(t, originals, 500)
			for id, delay := range originals {
				switch sent := time.Duration(id) * 10 * ms; {
				case sent >= 2*time.Second && sent < 4*time.Second:
					require.Equal(t, ms+test.want, delay)
				case test.name != "healed":
					require.Equal(t, ms, delay)
				}
			}
		})
	}
}

// TestSlowNetworkSamplesLatency checks that the extra latency is sampled from its distribution
// separately for each message and each fault.
func TestSlowNetworkSamplesLatency(t *testing.T) {
	testflags.OnlySlow(t)
	const n = 10_000
	countBelow := func(limit time.Duration, delays map[uint64]time.Duration) (count int) {
		for _, delay := range delays {
			if delay < limit {
				count++
			}
		}
		return count
	}
	one, _ := flow(t, Network{}, n, SlowNetwork{Latency: Uniform(0, 20*ms)}).delays()
	requireRate(t, 0.5, countBelow(10*ms, one), n)
	two, _ := flow(t, Network{}, n, SlowNetwork{Latency: Uniform(0, 10*ms)}, SlowNetwork{Target: "S1", Latency: Uniform(0, 10*ms)}).delays()
	requireRate(t, 0.5, countBelow(10*ms, two), n)
	requireRate(t, 0.125, countBelow(5*ms, two), n) // the rate would be 0.25 if both faults used the same sample
}

// burst sends messages of the given sizes from S1 to S2 at 10 ms, followed by a 1000-byte
// message at 20 ms, and returns their arrival times. The latency is 1 ms.
func burst(t *testing.T, bandwidth int64, faults Schedule, sizes ...int) []time.Duration {
	t.Helper()
	w := New(Config{Seed: 1, Network: Network{Latency: Constant(ms), Bandwidth: bandwidth}})
	w.AddServer(idle)
	w.AddServer(idle)
	w.Inject(faults)
	trace := observed(w)
	callAt(w, 10*ms, 1, func(env node.Env) {
		for _, size := range sizes {
			env.Send(2, text(make([]byte, size)))
		}
	})
	callAt(w, 20*ms, 1, func(env node.Env) { env.Send(2, text(make([]byte, 1000))) })
	require.NoError(t, w.Run(time.Hour))
	return trace.times(Delivered)
}

func TestBandwidth(t *testing.T) {
	limit := func(start, end time.Duration, bytes int64) Fault {
		return Bandwidth{Span: Between(start*ms, end*ms), BytesPerSecond: bytes}
	}
	tests := []struct {
		name      string
		bandwidth int64 // bytes per second
		faults    Schedule
		sizes     []int
		want      []time.Duration
	}{
		{"infinite", 0, nil, []int{1000, 1e6}, []time.Duration{11 * ms, 11 * ms, 21 * ms}},
		{"sequential transmission", 1e6, nil, []int{1000, 3000, 500}, []time.Duration{12 * ms, 15 * ms, 15500 * us, 22 * ms}},
		{"a long queue", 1e6, nil, []int{8000, 8000}, []time.Duration{19 * ms, 27 * ms, 28 * ms}},
		{"empty messages", 1, nil, []int{0, 0}, []time.Duration{11 * ms, 11 * ms, 1000*time.Second + 21*ms}},
		{"queue holds one second of data", 1000, nil, []int{1000, 500, 1}, []time.Duration{1011 * ms, 1511 * ms}},
		{"full queue drops messages", 1000, nil, []int{1100, 500}, []time.Duration{1111 * ms}},
		{"as a fault", 0, Schedule{limit(5, 0, 1e6)}, []int{1000, 3000, 500}, []time.Duration{12 * ms, 15 * ms, 15500 * us, 22 * ms}},
		{"lowest limit applies", 1e9, Schedule{limit(5, 0, 2e6), limit(5, 0, 1e6), limit(6, 0, 3e6)}, []int{1000}, []time.Duration{12 * ms, 22 * ms}},
		{"a fault above the limit", 1e6, Schedule{limit(5, 0, 1e9)}, []int{1000}, []time.Duration{12 * ms, 22 * ms}},
		{"fault has ended", 1e6, Schedule{limit(1, 5, 10)}, []int{1000}, []time.Duration{12 * ms, 22 * ms}},
		{"fault ends with messages queued", 0, Schedule{limit(5, 15, 1e5)}, []int{1000, 1000}, []time.Duration{21 * ms, 21 * ms, 31 * ms}},
		{"fault ends with messages queued on a limited link", 1e6, Schedule{limit(5, 15, 1e5)}, []int{1000, 1000}, []time.Duration{21 * ms, 22 * ms, 31 * ms}},
		{"on other links", 0, Schedule{Bandwidth{Span: Between(0, 0), Target: Clients, BytesPerSecond: 1}}, []int{1000}, []time.Duration{11 * ms, 21 * ms}},
		{"on the receiver's links", 0, Schedule{Bandwidth{Span: Between(0, 0), Target: "S2", BytesPerSecond: 1e6}}, []int{1000}, []time.Duration{12 * ms, 22 * ms}},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			require.Equal(t, test.want, burst(t, test.bandwidth, test.faults, test.sizes...))
		})
	}
}

// TestBandwidthPerLink checks that each link and each direction has the full bandwidth.
func TestBandwidthPerLink(t *testing.T) {
	w := New(Config{Seed: 1, Network: Network{Bandwidth: 1e6}})
	for range 3 {
		w.AddServer(idle)
	}
	trace := observed(w)
	for _, from := range w.machines {
		callAt(w, ms, from.id, func(env node.Env) {
			for _, to := range w.machines {
				env.Send(to.id, text(make([]byte, 1000)))
			}
		})
	}
	require.NoError(t, w.Run(time.Second))
	require.Equal(t, []time.Duration{ms, ms, ms, 2 * ms, 2 * ms, 2 * ms, 2 * ms, 2 * ms, 2 * ms}, trace.times(Delivered))
}

// TestLostMessagesUseBandwidth checks that lost messages consume bandwidth, whereas duplicates
// created by the network do not.
func TestLostMessagesUseBandwidth(t *testing.T) {
	const n = 1000
	last := func(network Network) time.Duration {
		network.Bandwidth = 64_000
		w := New(Config{Seed: 1, Network: network})
		w.AddServer(idle)
		w.AddServer(idle)
		trace := observed(w)
		callAt(w, 0, 1, func(env node.Env) {
			for range n {
				env.Send(2, token{})
			}
		})
		require.NoError(t, w.Run(time.Hour))
		times := trace.times(Delivered)
		return times[len(times)-1].Round(100 * ms)
	}
	require.Equal(t, n*ms, last(Network{}))
	require.Equal(t, n*ms, last(Network{Loss: 0.5}))
	require.Equal(t, n*ms, last(Network{Duplication: 1}))
}

// TestBandwidthBounds checks that transmission times don't overflow, however long the queue is.
func TestBandwidthBounds(t *testing.T) {
	const year = 365 * 24 * time.Hour
	require.Equal(t, year, transmission(math.MaxInt, 1))
	require.Equal(t, time.Second, transmission(1, 1))
	require.Equal(t, time.Duration(1), transmission(1, 1e9))
	require.Zero(t, transmission(64, math.MaxInt64))
	l := link{linkCondition: linkCondition{bandwidth: 1}}
	for range 1000 {
		l.departure(5, math.MaxInt)
	}
	require.Equal(t, 5+int64(year), l.free)
}

// TestClog holds back messages from S1 to S2 between 10 ms and 20 ms. The latency is 4 ms.
func TestClog(t *testing.T) {
	tests := []struct {
		name string
		sent time.Duration
		want time.Duration // arrival time
	}{
		{"before", 5 * ms, 9 * ms},
		{"in flight when the fault begins", 8 * ms, 20 * ms},
		{"during the fault", 11 * ms, 24 * ms},
		{"just before the fault ends", 19 * ms, 24 * ms},
		{"after", 21 * ms, 25 * ms},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			trace := clogged(t, test.sent, Clog{Between(10*ms, 20*ms), "S1", "S2"})
			require.Equal(t, []time.Duration{test.want}, trace.times(Delivered))
			require.Empty(t, trace.of(Dropped))
			plain := clogged(t, test.sent)
			require.Equal(t, []time.Duration{test.sent + 4*ms}, plain.times(Delivered))
			other := clogged(t, test.sent, Clog{Between(10*ms, 20*ms), "S2", "S1+C1"})
			require.Equal(t, []time.Duration{test.sent + 4*ms}, other.times(Delivered), "a clog in the opposite direction must not delay the message")
		})
	}
}

func TestLinkFaultsDoNotAffectMessagesToSelf(t *testing.T) {
	span := Between(ms, 0)
	for _, f := range []Fault{
		Clog{span, "S1", All}, Clog{span, All, "S1"}, Clog{span, "S1", "S1"},
		Partition{Span: span, Side: "S1", Other: All}, Disturbance{Span: span, Loss: 1}, Filter{Span: span, Drop: 1},
	} {
		w := New(Config{Seed: 1, Network: Network{Latency: Constant(4 * ms)}})
		var env node.Env
		w.AddServer(func(e node.Env) node.Handler {
			env = e
			return idle(e)
		})
		w.AddServer(idle)
		w.Inject(Schedule{f})
		trace := observed(w)
		w.At(10*ms, func() { env.Send(1, "to itself") })
		require.NoError(t, w.Run(time.Second))
		require.Equal(t, []time.Duration{10 * ms}, trace.times(Delivered), f)
	}
}

// clogged sends a message from S1 to S2 at the given time under the given faults, and returns
// the trace.
func clogged(t *testing.T, at time.Duration, faults ...Fault) *recording {
	w := New(Config{Seed: 1, Network: Network{Latency: Constant(4 * ms)}})
	w.AddServer(idle)
	w.AddServer(idle)
	w.AddClient(idle)
	w.Inject(faults)
	trace := observed(w)
	callAt(w, at, 1, func(env node.Env) { env.Send(2, "held?") })
	require.NoError(t, w.Run(time.Second))
	return trace
}

func TestClogWithOtherFaults(t *testing.T) {
	clog := func(start, end time.Duration) Fault { return Clog{Between(start*ms, end*ms), "S1", "S2"} }
	cut := func(start, end time.Duration) Fault { return Partition{Span: Between(start*ms, end*ms), Side: "S1"} }
	tests := []struct {
		name   string
		faults Schedule
		want   []time.Duration // when the message sent at 11 ms arrives
	}{
		{"overlapping", Schedule{clog(10, 20), clog(15, 30)}, []time.Duration{34 * ms}},
		{"one within another", Schedule{clog(10, 30), clog(15, 20)}, []time.Duration{34 * ms}},
		{"clogged again when it would arrive", Schedule{clog(10, 20), clog(22, 30)}, []time.Duration{30 * ms}},
		{"cut when it is sent", Schedule{clog(10, 20), cut(10, 12)}, nil},
		{"cut while the message is held", Schedule{clog(10, 20), cut(13, 19)}, []time.Duration{24 * ms}},
		{"cut when it would arrive", Schedule{clog(10, 20), cut(23, 25)}, nil},
		{"forever", Schedule{clog(10, 0)}, nil},
		{"healed", Schedule{clog(10, 0), Heal{At(20 * ms), "S1+S2"}}, []time.Duration{24 * ms}},
		{"only the sender is healed", Schedule{clog(10, 30), Heal{At(20 * ms), "S1"}}, []time.Duration{34 * ms}},
		{"the receiver restarts while the message is held", Schedule{clog(10, 20), Crash{Between(12*ms, 14*ms), "S2"}}, []time.Duration{24 * ms}},
		{"the receiver is down", Schedule{clog(10, 20), Crash{Between(22*ms, 28*ms), "S2"}}, nil},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			require.Equal(t, test.want, clogged(t, 11*ms, test.faults...).times(Delivered))
		})
	}
}

// TestClogDeliversAllMessagesInOrder checks that a clog loses no messages, and that messages with
// the same latency stay in order.
func TestClogDeliversAllMessagesInOrder(t *testing.T) {
	const n = 500
	clog := Clog{Between(time.Second, 3*time.Second), "S1", All}
	trace := flow(t, Network{Latency: Constant(25 * ms)}, n, clog)
	require.Len(t, trace.of(Delivered), n)
	require.Zero(t, trace.outOfOrder())
	originals, _ := trace.delays()
	for id, delay := range originals {
		sent := time.Duration(id) * 10 * ms
		switch {
		case sent >= time.Second && sent < 3*time.Second:
			require.Equal(t, 3*time.Second+25*ms-sent, delay)
		case sent+25*ms >= time.Second && sent < time.Second:
			require.Equal(t, 3*time.Second-sent, delay)
		default:
			require.Equal(t, 25*ms, delay)
		}
	}
}

func TestMessagesHeldByClogAreCounted(t *testing.T) {
	w := New(Config{Seed: 1})
	w.AddServer(idle)
	w.AddServer(idle)
	w.Inject(Schedule{Clog{Between(ms, 3*ms), "S1", "S2"}})
	callAt(w, 2*ms, 1, func(env node.Env) {
		env.Send(2, "held")
		env.Send(1, "to itself")
	})
	require.NoError(t, w.Run(2*ms))
	require.Equal(t, 1, w.Stats().MessagesHeld)
	require.Equal(t, 1, w.Stats().MessagesDelivered)
	require.Equal(t, 2, w.Pending(), "the held message and the end of the fault must be pending")
	require.NoError(t, w.Run(time.Second))
	require.Zero(t, w.Pending())
	require.Equal(t, 2, w.Stats().MessagesDelivered)
}

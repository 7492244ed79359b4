package sim

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"quorumlab/node"
)

// crashes returns which machines crashed and when.
func crashes(trace *recording) []string {
	var found []string
	for _, e := range trace.of(Crashed) {
		found = append(found, fmt.Sprint(Name(e.Machine), " at ", e.At))
	}
	return found
}

// serversUpAt returns the servers that are up at each of the given times, in milliseconds.
func serversUpAt(t *testing.T, servers int, schedule Schedule, script func(w *World), at ...time.Duration) []string {
	t.Helper()
	w := New(Config{Seed: 1})
	for range servers {
		w.AddServer(idle)
	}
	w.Inject(schedule)
	if script != nil {
		script(w)
	}
	var found []string
	for _, moment := range at {
		require.NoError(t, w.Run(moment*ms))
		up := ""
		for _, m := range w.servers {
			if m.up {
				up += Name(m.id)
			}
		}
		found = append(found, up)
	}
	return found
}

func TestCrashFault(t *testing.T) {
	s1 := func(start, end time.Duration) Crash { return Crash{Between(start*ms, end*ms), "S1"} }
	tests := []struct {
		name     string
		schedule Schedule
		script   func(w *World)
		want     []string // at 5, 15, 25, 35, 45 ms
	}{
		{"none", nil, nil, []string{"S1S2", "S1S2", "S1S2", "S1S2", "S1S2"}},
		{"one", Schedule{s1(10, 20)}, nil, []string{"S1S2", "S2", "S1S2", "S1S2", "S1S2"}},
		{"from the beginning", Schedule{s1(0, 10)}, nil, []string{"S2", "S1S2", "S1S2", "S1S2", "S1S2"}},
		{"until the end of the run", Schedule{s1(10, 0)}, nil, []string{"S1S2", "S2", "S2", "S2", "S2"}},
		{"overlapping", Schedule{s1(10, 30), s1(20, 40)}, nil, []string{"S1S2", "S2", "S2", "S2", "S1S2"}},
		{"one within another", Schedule{s1(10, 40), s1(20, 30)}, nil, []string{"S1S2", "S2", "S2", "S2", "S1S2"}},
		{"identical faults", Schedule{s1(10, 20), s1(10, 20)}, nil, []string{"S1S2", "S2", "S1S2", "S1S2", "S1S2"}},
		{"back to back", Schedule{s1(10, 20), s1(20, 30)}, nil, []string{"S1S2", "S2", "S2", "S1S2", "S1S2"}},
		{"all servers", Schedule{Crash{Between(10*ms, 20*ms), All}}, nil, []string{"S1S2", "", "S1S2", "S1S2", "S1S2"}},
		{"restart during the fault has no effect", Schedule{s1(10, 30)}, func(w *World) { w.At(12*ms, func() { w.Restart(1) }) },
			[]string{"S1S2", "S2", "S2", "S1S2", "S1S2"}},
		{"manual crash outlasts the fault", Schedule{s1(10, 20)}, func(w *World) { w.At(12*ms, func() { w.Crash(1) }) },
			[]string{"S1S2", "S2", "S2", "S2", "S2"}},
		{"manual crash and restart during the fault", Schedule{s1(10, 30)}, func(w *World) {
			w.At(12*ms, func() { w.Crash(1) })
			w.At(22*ms, func() { w.Restart(1) })
		}, []string{"S1S2", "S2", "S2", "S1S2", "S1S2"}},
		{"process had already exited", Schedule{s1(20, 30)}, func(w *World) { w.At(12*ms, func() { exit(w, 1) }) },
			[]string{"S1S2", "S2", "S2", "S1S2", "S1S2"}},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			require.Equal(t, test.want, serversUpAt(t, 2, test.schedule, test.script, 5, 15, 25, 35, 45))
		})
	}
}

// TestCrashAfterExitLosesUnsyncedWrites crashes a machine whose process has already exited,
// while its operating system still has pending writes.
func TestCrashAfterExitLosesUnsyncedWrites(t *testing.T) {
	lostBytes := 0
	for seed := range uint64(20) {
		w := New(Config{Seed: seed})
		id := w.AddServer(idle)
		callAt(w, ms, id, func(env node.Env) {
			require.NoError(t, env.Disk().Append("log", make([]byte, 100)))
			env.Exit(nil)
		})
		w.Inject(Schedule{Crash{Between(2*ms, 3*ms), "S1"}})
		require.NoError(t, w.Run(time.Second))
		require.Equal(t, Stats{Boots: 2, Exits: 1, Crashes: 1, UnsyncedBytesLost: w.Stats().UnsyncedBytesLost}, w.Stats())
		lostBytes += w.Stats().UnsyncedBytesLost
	}
	require.NotZero(t, lostBytes)
}

// TestCrashIsRecordedOnce checks that overlapping crash faults on a machine produce a single
// crash event.
func TestCrashIsRecordedOnce(t *testing.T) {
	w := New(Config{Seed: 1})
	w.AddServer(idle)
	w.AddServer(idle)
	w.Inject(Schedule{Crash{Between(10*ms, 30*ms), "S1"}, Crash{Between(20*ms, 40*ms), "S1+S2"}})
	trace := observed(w)
	require.NoError(t, w.Run(time.Second))
	require.Equal(t, []string{"S1 at 10ms", "S2 at 20ms"}, crashes(trace))
	require.Equal(t, []time.Duration{0, 0, 40 * ms, 40 * ms}, trace.times(Started))
	require.Equal(t, []time.Duration{10 * ms, 20 * ms}, trace.times(FaultBegan))
	require.Equal(t, []time.Duration{30 * ms, 40 * ms}, trace.times(FaultEnded))
	require.Equal(t, Crash{Between(10*ms, 30*ms), "S1"}, trace.of(FaultEnded)[0].Note)
}

// calls runs a server under a fault schedule, with a client that sends it a message every 10 ms.
// It returns a log of the server's handler calls and the client's replies, with virtual times.
func calls(t *testing.T, config Config, until time.Duration, schedule Schedule) (found []string) {
	t.Helper()
	w := New(config)
	note := func(format string, arguments ...any) {
		found = append(found, fmt.Sprintf("%v ", w.Now())+fmt.Sprintf(format, arguments...))
	}
	server := w.AddServer(probing(func(p *probe) {
		p.start = func() { note("start"); p.env.SetTimer(0, 25*ms) }
		p.receive = func(_ node.ID, m node.Message) { note("%v", m); p.env.Send(firstClient, m) }
		p.timeout = func(node.Timer) { note("timer") }
	}))
	client := w.AddClient(probing(func(p *probe) {
		p.receive = func(_ node.ID, m node.Message) { note("answer %v", m) }
	}))
	for i := 1; time.Duration(i)*10*ms < until; i++ {
		callAt(w, time.Duration(i)*10*ms, client, func(env node.Env) { env.Send(server, i) })
	}
	w.Inject(schedule)
	require.NoError(t, w.Run(until))
	return found
}

func TestPause(t *testing.T) {
	pause := func(start, end time.Duration) Fault { return Pause{Between(start*ms, end*ms), "S1"} }
	tests := []struct {
		name     string
		schedule Schedule
		want     []string
	}{
		{"none", nil, []string{"0s start", "10ms 1", "10ms answer 1", "20ms 2", "20ms answer 2", "25ms timer", "30ms 3", "30ms answer 3"}},
		{"another machine", Schedule{Pause{Between(5*ms, 35*ms), Clients}},
			[]string{"0s start", "10ms 1", "20ms 2", "25ms timer", "30ms 3", "35ms answer 1", "35ms answer 2", "35ms answer 3"}},
		{"events are handled in arrival order", Schedule{pause(15, 35)},
			[]string{"0s start", "10ms 1", "10ms answer 1", "35ms 2", "35ms timer", "35ms 3", "35ms answer 2", "35ms answer 3"}},
		{"overlapping", Schedule{pause(5, 22), pause(12, 24)},
			[]string{"0s start", "24ms 1", "24ms 2", "24ms answer 1", "24ms answer 2", "25ms timer", "30ms 3", "30ms answer 3"}},
		{"healed", Schedule{pause(5, 0), Heal{At(15 * ms), "S1"}, pause(16, 0)},
			[]string{"0s start", "15ms 1", "15ms answer 1", "20ms 2", "20ms answer 2", "25ms timer", "30ms 3", "30ms answer 3"}},
		{"crash discards queued events", Schedule{pause(5, 35), Crash{Between(12*ms, 14*ms), "S1"}}, []string{"0s start", "35ms start"}},
		{"boot waits for the pause to end", Schedule{Crash{Between(5*ms, 12*ms), "S1"}, pause(11, 15)},
			[]string{"0s start", "15ms start", "20ms 2", "20ms answer 2", "30ms 3", "30ms answer 3"}},
		{"crash and pause end together", Schedule{Crash{Between(5*ms, 15*ms), "S1"}, pause(5, 15)},
			[]string{"0s start", "15ms start", "20ms 2", "20ms answer 2", "30ms 3", "30ms answer 3"}},
		{"heal ends both crash and pause", Schedule{pause(5, 0), Crash{Between(6*ms, 0), "S1"}, Heal{At(15 * ms), "S1"}},
			[]string{"0s start", "15ms start", "20ms 2", "20ms answer 2", "30ms 3", "30ms answer 3"}},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			require.Equal(t, test.want, calls(t, Config{Seed: 1}, 36*ms, test.schedule))
		})
	}
}

// TestPauseDelaysOutgoingMessages checks that if a machine is paused during a handler call, the messages
// from that call are sent only after the pause.
func TestPauseDelaysOutgoingMessages(t *testing.T) {
	busy := Config{Seed: 1, CPU: CPU{PerMessage: Constant(4 * ms)}}
	require.Equal(t, []string{"0s start", "10ms 1", "18ms answer 1"},
		calls(t, busy, 20*ms, Schedule{Pause{Between(12*ms, 18*ms), "S1"}}))
	require.Equal(t, []string{"0s start", "10ms 1", "14ms answer 1"},
		calls(t, busy, 20*ms, Schedule{Pause{Between(11*ms, 12*ms), "S1"}}))
	require.Equal(t, []string{"0s start", "10ms 1", "19ms start"},
		calls(t, busy, 20*ms, Schedule{Pause{Between(12*ms, 18*ms), "S1"}, Crash{Between(15*ms, 19*ms), "S1"}}))
}

// restartWorld returns a world of three servers and a client, in which each server sends a
// message to the next server every millisecond. The fault f lasts from 10 to 100 ms.
func restartWorld(t *testing.T, f Restart) *World {
	t.Helper()
	w := New(Config{Network: Network{Latency: Constant(ms)}})
	for range 3 {
		w.AddServer(idle)
	}
	w.AddClient(idle)
	f.Span = Between(10*ms, 100*ms)
	w.Inject(Schedule{f})
	for at := ms / 2; at < 150*ms; at += ms {
		for id := node.ID(1); id <= 3; id++ {
			w.At(at, func() {
				if w.Handler(id) != nil {
					call(w, id, func(env node.Env) { env.Send(id%3+1, "word") })
				}
			})
		}
	}
	return w
}

func TestRestartFaultCrashesServerAfterItSends(t *testing.T) {
	w := restartWorld(t, Restart{Target: "S2", Types: "string", Probability: 1, After: Constant(100 * us), Length: Constant(5 * ms), Rest: Duration(20 * ms)})
	for _, c := range []struct {
		at time.Duration
		up bool
	}{
		{10*ms + 590*us, true},
		{10*ms + 610*us, false}, // S2 has just sent a message
		{15*ms + 590*us, false},
		{15*ms + 610*us, true},
		{35*ms + 550*us, true}, // S2 can't crash within 20 ms (Rest) of rebooting; its next message is at 36.5 ms
		{36*ms + 610*us, false},
	} {
		require.NoError(t, w.Run(c.at))
		require.Equal(t, [3]bool{true, c.up, true}, up(w), "%v", c.at)
	}
	require.NoError(t, w.Run(200*ms))
	require.Equal(t, [3]bool{true, true, true}, up(w))
	require.Equal(t, 4, w.Stats().Crashes)
	require.Empty(t, w.restarts)
}

func TestRestartFaultIgnoresOtherMessageTypes(t *testing.T) {
	w := restartWorld(t, Restart{Target: All, Types: "RequestVote", Probability: 1, Length: Constant(5 * ms)})
	require.NoError(t, w.Run(200*ms))
	require.Zero(t, w.Stats().Crashes)
}

func TestRestartFaultSkipsHealedServers(t *testing.T) {
	w := restartWorld(t, Restart{Target: All, Probability: 1, Length: Constant(time.Hour)})
	w.Inject(Schedule{Heal{Instant: At(5 * ms), Target: All}})
	require.NoError(t, w.Run(200*ms))
	require.Zero(t, w.Stats().Crashes)
}

// TestRestartFaultWithZeroDowntime checks that the server reboots immediately, regardless of the
// order of simultaneous events.
func TestRestartFaultWithZeroDowntime(t *testing.T) {
	for seed := range uint64(20) {
		w := New(Config{Seed: seed, ShuffleTies: true, Network: Network{Latency: Constant(ms)}})
		w.AddServer(idle)
		w.AddServer(idle)
		w.Inject(Schedule{Restart{Span: Between(0, 100*ms), Target: "S1", Probability: 1, Length: Constant(0), Rest: Duration(time.Second)}})
		w.At(10*ms, func() { call(w, 1, func(env node.Env) { env.Send(2, "word") }) })
		require.NoError(t, w.Run(50*ms))
		require.Equal(t, []bool{true, true}, []bool{w.Handler(1) != nil, w.Handler(2) != nil}, "seed %d", seed)
		require.Equal(t, 1, w.Stats().Crashes, "seed %d", seed)
	}
}

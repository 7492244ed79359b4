package sim

import (
	"fmt"
	"math"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"quorumlab/node"
)

// timerExpiries runs two machines under a fault schedule. Each machine sets a timer at time
// zero. The result is when each timer expired, both in virtual time and on the machine's clock.
func timerExpiries(t require.TestingT, after time.Duration, schedule Schedule) (first, second string) {
	w := New(Config{Seed: 1})
	found := map[node.ID]string{}
	for range 2 {
		w.AddServer(probing(func(p *probe) {
			p.start = func() { p.env.SetTimer(0, after) }
			p.timeout = func(node.Timer) { found[p.env.ID()] += fmt.Sprintf("%v shown %v", w.Now(), p.env.Now()) }
		}))
	}
	w.Inject(schedule)
	require.NoError(t, w.Run(time.Minute))
	require.Zero(t, w.Pending())
	return found[1], found[2]
}

func TestTimersFollowMachineClock(t *testing.T) {
	const by = Duration(30 * ms)
	skew := func(start, end time.Duration, by Duration) Fault {
		return ClockSkew{Between(start*ms, end*ms), "S1", by}
	}
	drift := func(start, end time.Duration, rate float64) Fault {
		return ClockDrift{Between(start*ms, end*ms), "S1", rate}
	}
	jump := func(at time.Duration, by Duration) Fault { return ClockJump{At(at * ms), "S1", by} }
	tests := []struct {
		name     string
		schedule Schedule
		want     string // when a 100 ms timer expires
	}{
		{"none", nil, "100ms shown 100ms"},
		{"skewed ahead", Schedule{skew(50, 0, by)}, "70ms shown 100ms"},
		{"skewed behind", Schedule{skew(50, 0, -by)}, "130ms shown 100ms"},
		{"skewed ahead and back", Schedule{skew(50, 60, by)}, "100ms shown 100ms"},
		{"skewed behind and back", Schedule{skew(50, 60, -by)}, "100ms shown 100ms"},
		{"skewed behind, then restored after the deadline", Schedule{skew(50, 120, -by)}, "120ms shown 120ms"},
		{"skewed ahead beyond the deadline", Schedule{skew(80, 0, by)}, "80ms shown 110ms"},
		{"skewed to a negative time", Schedule{skew(10, 0, -10*by)}, "400ms shown 100ms"},
		{"skewed twice", Schedule{skew(10, 50, -by), skew(20, 60, -by)}, "100ms shown 100ms"},
		{"skewed twice permanently", Schedule{skew(10, 0, by), skew(20, 0, -2*by)}, "130ms shown 100ms"},
		{"fast", Schedule{drift(20, 0, 1)}, "60ms shown 100ms"},
		{"fast for a while", Schedule{drift(20, 40, 1)}, "80ms shown 100ms"},
		{"slow", Schedule{drift(20, 0, -0.5)}, "180ms shown 100ms"},
		{"slow for a while", Schedule{drift(20, 40, -0.5)}, "110ms shown 100ms"},
		{"fast and slow simultaneously", Schedule{drift(20, 0, 1), drift(20, 0, -0.5)}, "100ms shown 100ms"},
		{"eight times as slow", Schedule{drift(90, 0, -0.875)}, "170ms shown 100ms"},
		{"eleven times as fast", Schedule{drift(89, 0, 10)}, "90ms shown 100ms"},
		{"an uneven rate rounds up", Schedule{drift(0, 0, 2)}, "33.333334ms shown 100.000002ms"},
		{"jumps ahead", Schedule{jump(50, by)}, "70ms shown 100ms"},
		{"jumps back", Schedule{jump(50, -by)}, "130ms shown 100ms"},
		{"jumps back and ahead", Schedule{jump(50, -by), jump(60, by)}, "100ms shown 100ms"},
		{"jumps ahead and back", Schedule{jump(50, by), jump(60, -by)}, "100ms shown 100ms"},
		{"jumps below zero", Schedule{jump(50, -10*by)}, "400ms shown 100ms"},
		{"jumps while running fast", Schedule{drift(20, 0, 1), jump(40, by)}, "45ms shown 100ms"},
		{"jumps while skewed", Schedule{skew(20, 50, by), jump(40, -by)}, "130ms shown 100ms"},
		{"strobes ahead", Schedule{ClockStrobe{Between(50*ms, time.Second), "S1", by, Duration(10 * ms)}}, "70ms shown 100ms"},
		{"strobes ahead beyond the deadline", Schedule{ClockStrobe{Between(61*ms, 80*ms), "S1", by, Duration(6 * ms)}}, "73ms shown 103ms"},
		{"strobes behind", Schedule{ClockStrobe{Between(50*ms, 95*ms), "S1", -by, Duration(10 * ms)}}, "100ms shown 100ms"},
		{"strobes behind at the deadline", Schedule{ClockStrobe{Between(95*ms, 200*ms), "S1", -by, Duration(10 * ms)}}, "105ms shown 105ms"},
		{"strobes with the maximum period", Schedule{ClockStrobe{Between(50*ms, 0), "S1", -by, math.MaxInt64}}, "130ms shown 100ms"},
		{"paused", Schedule{Pause{Between(90*ms, 110*ms), "S1"}}, "110ms shown 110ms"},
		{"fast during a pause", Schedule{drift(80, 100, 1), Pause{Between(85*ms, 110*ms), "S1"}}, "110ms shown 130ms"},
		{"slow during a pause", Schedule{drift(80, 120, -0.5), Pause{Between(85*ms, 110*ms), "S1"}}, "120ms shown 100ms"},
		{"deadline passes during a pause, then jumps back", Schedule{Pause{Between(90*ms, 110*ms), "S1"}, jump(105, -by)}, "130ms shown 100ms"},
		{"healed", Schedule{skew(50, 0, -by), Heal{At(60 * ms), "S1"}}, "100ms shown 100ms"},
		{"healed before the faults", Schedule{Heal{At(10 * ms), "S1"}, jump(50, by), skew(50, 0, by), drift(50, 0, 1),
			ClockStrobe{Between(50*ms, time.Second), "S1", by, Duration(time.Second)}}, "100ms shown 100ms"},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			first, second := timerExpiries(t, 100*ms, test.schedule)
			require.Equal(t, test.want, first)
			require.Equal(t, "100ms shown 100ms", second, "S2 must be unaffected")
		})
	}
}

// TestDistantTimerNeverExpires checks that no clock fault fires a timer whose deadline is a
// century or more away.
func TestDistantTimerNeverExpires(t *testing.T) {
	for _, after := range []time.Duration{math.MaxInt64, math.MaxInt64 - 1, math.MaxInt64 / 2, 100 * 365 * 24 * time.Hour} {
		for _, f := range []Fault{
			ClockJump{At(ms), "S1", -1}, ClockJump{At(ms), "S1", Duration(-365 * 24 * time.Hour)}, ClockJump{At(ms), "S1", Duration(time.Hour)},
			ClockSkew{Between(ms, 5*ms), "S1", Duration(-time.Hour)},
			ClockDrift{Between(ms, 0), "S1", -0.9}, ClockDrift{Between(ms, 0), "S1", 10}, ClockDrift{Between(ms, 0), "S1", -0.1},
		} {
			first, _ := timerExpiries(t, after, Schedule{f})
			require.Empty(t, first, "%v %v", after, f)
		}
	}
}

// TestTimersUnderRandomClockFaults generates clock faults and timers. Each timer must expire
// as soon as its machine's clock reaches the deadline, and no earlier.
func TestTimersUnderRandomClockFaults(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var schedule Schedule
		by := rapid.Int64Range(-int64(50*ms), int64(50*ms)).Filter(func(by int64) bool { return by != 0 })
		for range rapid.IntRange(0, 8).Draw(t, "faults") {
			start := time.Duration(rapid.Int64Range(1, int64(200*ms)).Draw(t, "start"))
			span := Between(start, start+time.Duration(rapid.Int64Range(1, int64(100*ms)).Draw(t, "length")))
			schedule = append(schedule, rapid.SampledFrom([]Fault{
				ClockSkew{span, "S1", Duration(by.Draw(t, "by"))},
				ClockJump{At(start), "S1", Duration(by.Draw(t, "by"))},
				ClockDrift{span, "S1", rapid.Float64Range(-0.9, 10).Filter(func(r float64) bool { return r != 0 }).Draw(t, "rate")},
				ClockStrobe{span, "S1", Duration(by.Draw(t, "by")), Duration(5 * ms)},
			}).Draw(t, "fault"))
		}
		w := New(Config{Seed: 1})
		var deadline, setAt time.Duration
		armed := false
		id := w.AddServer(probing(func(p *probe) {
			p.timeout = func(node.Timer) {
				require.True(t, armed)
				require.GreaterOrEqual(t, p.env.Now(), deadline, "the timer must not expire early")
				if c := w.machine(1).clock; setAt < w.Now() && c.since < w.now {
					require.Less(t, c.read(w.now-1), int64(deadline), "the timer must not expire late")
				}
				armed = false
			}
		}))
		w.Inject(schedule)
		for at := time.Duration(0); at < 400*ms; at += 20 * ms {
			after := time.Duration(rapid.Int64Range(0, int64(60*ms)).Draw(t, "after"))
			callAt(w, at, id, func(env node.Env) {
				deadline, setAt, armed = env.Now()+after, w.Now(), true
				env.SetTimer(0, after)
			})
		}
		require.NoError(t, w.Run(10*time.Second))
		require.False(t, armed, "the last timer must expire")
	})
}

// TestStrobeDoesNotAccumulateEvents checks that a clock that jumps a thousand times doesn't
// leave a stale event in the queue for each jump.
func TestStrobeDoesNotAccumulateEvents(t *testing.T) {
	w := New(Config{Seed: 1})
	w.AddServer(probing(func(p *probe) { p.start = func() { p.env.SetTimer(0, time.Hour) } }))
	w.Inject(Schedule{ClockStrobe{Between(ms, 0), "S1", Duration(-200 * ms), Duration(ms)}})
	most := 0
	for range 1000 {
		w.Step()
		most = max(most, w.Pending())
	}
	require.LessOrEqual(t, most, 3)
}

// TestCombinedClockDriftIsBounded checks that overlapping drift faults accumulate only up to
// the minimum and maximum clock rates.
func TestCombinedClockDriftIsBounded(t *testing.T) {
	for _, rate := range []float64{-0.9, 10} {
		var schedule Schedule
		for i := range 30 {
			schedule = append(schedule, ClockDrift{Between(time.Duration(i+1)*us, 0), "S1", rate})
		}
		w := New(Config{Seed: 1})
		w.AddServer(idle)
		w.Inject(schedule)
		require.NoError(t, w.Run(ms))
		before := w.machine(1).clockNow()
		require.NoError(t, w.Run(1001*ms))
		require.InDelta(t, map[float64]float64{-0.9: 0.001, 10: 1001}[rate]*1e9, float64(w.machine(1).clockNow()-before), 2)
	}
}

// timerCall is a scheduled call to SetTimer or StopTimer.
type timerCall struct {
	at    time.Duration
	timer node.Timer
	stop  bool
	after time.Duration
}

// expiries performs the calls on an idle machine and returns the times at which each timer
// expired.
func expiries(t require.TestingT, calls []timerCall) map[node.Timer][]time.Duration {
	found := map[node.Timer][]time.Duration{}
	w := New(Config{Seed: 1})
	id := w.AddServer(probing(func(p *probe) {
		p.timeout = func(timer node.Timer) { found[timer] = append(found[timer], p.env.Now()) }
	}))
	for _, c := range calls {
		callAt(w, c.at, id, func(env node.Env) {
			if c.stop {
				env.StopTimer(c.timer)
			} else {
				env.SetTimer(c.timer, c.after)
			}
		})
	}
	require.NoError(t, w.Run(time.Minute))
	return found
}

func TestTimer(t *testing.T) {
	set := func(at, after time.Duration) timerCall { return timerCall{at: at * ms, after: after * ms} }
	stop := func(at time.Duration) timerCall { return timerCall{at: at * ms, stop: true} }
	tests := []struct {
		name  string
		calls []timerCall
		want  []time.Duration // milliseconds
	}{
		{"never set", nil, nil},
		{"set", []timerCall{set(0, 10)}, []time.Duration{10}},
		{"set to zero", []timerCall{set(3, 0)}, []time.Duration{3}},
		{"set to less than zero", []timerCall{set(3, -5)}, []time.Duration{3}},
		{"set again after it expired", []timerCall{set(0, 10), set(11, 10)}, []time.Duration{10, 21}},
		{"moved later", []timerCall{set(0, 10), set(5, 10)}, []time.Duration{15}},
		{"moved later, often", []timerCall{set(0, 10), set(9, 10), set(18, 10), set(27, 10)}, []time.Duration{37}},
		{"moved earlier", []timerCall{set(0, 10), set(5, 1)}, []time.Duration{6}},
		{"moved to now", []timerCall{set(0, 10), set(5, 0)}, []time.Duration{5}},
		{"moved later, then earlier", []timerCall{set(0, 10), set(2, 20), set(4, 3)}, []time.Duration{7}},
		{"moved earlier, then later", []timerCall{set(0, 10), set(1, 2), set(2, 20)}, []time.Duration{22}},
		{"moved earlier twice, then set again", []timerCall{set(0, 10), set(0, 8), set(0, 6), set(7, 2)}, []time.Duration{6, 9}},
		{"reset to the same deadline", []timerCall{set(0, 10), set(5, 5)}, []time.Duration{10}},
		{"stopped", []timerCall{set(0, 10), stop(5)}, nil},
		{"stopped without having been set", []timerCall{stop(5)}, nil},
		{"stopped, then set to later", []timerCall{set(0, 10), stop(5), set(6, 10)}, []time.Duration{16}},
		{"stopped, then set to earlier", []timerCall{set(0, 10), stop(5), set(6, 1)}, []time.Duration{7}},
		{"stopped, then set after the old deadline", []timerCall{set(0, 10), stop(5), set(12, 10)}, []time.Duration{22}},
		{"moved, then stopped", []timerCall{set(0, 10), set(2, 20), stop(12)}, nil},
		{"set to never", []timerCall{{at: 5 * ms, after: math.MaxInt64}}, nil},
		{"set to never, then moved earlier", []timerCall{{at: 5 * ms, after: math.MaxInt64}, set(6, 4)}, []time.Duration{10}},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			found := expiries(t, test.calls)[0]
			for i := range found {
				found[i] /= ms
			}
			require.Equal(t, test.want, found)
		})
	}
}

// TestTimersMatchReferenceModel compares timers with a model that stores only deadlines. To
// avoid ties, calls happen at even milliseconds, and deadlines are either immediate or at odd
// milliseconds.
func TestTimersMatchReferenceModel(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var calls []timerCall
		want := map[node.Timer][]time.Duration{}
		deadlines := map[node.Timer]time.Duration{}
		now := time.Duration(0)
		for range rapid.IntRange(1, 30).Draw(t, "calls") {
			now += 2 * ms * time.Duration(rapid.IntRange(1, 5).Draw(t, "pause"))
			c := timerCall{at: now, timer: node.Timer(rapid.IntRange(0, 2).Draw(t, "timer"))}
			if deadline, armed := deadlines[c.timer]; armed && deadline < now {
				want[c.timer] = append(want[c.timer], deadline)
			}
			delete(deadlines, c.timer)
			if after := rapid.IntRange(-1, 10).Draw(t, "after"); after < 0 {
				c.stop = true
			} else {
				c.after = max(0, time.Duration(2*after-1)*ms)
				deadlines[c.timer] = now + c.after
			}
			calls = append(calls, c)
		}
		for timer, deadline := range deadlines {
			want[timer] = append(want[timer], deadline)
		}
		require.Equal(t, want, expiries(t, calls))
	})
}

// TestTimerResetsDoNotAccumulateEvents checks that a timer that is reset on every message has
// only one pending event.
func TestTimerResetsDoNotAccumulateEvents(t *testing.T) {
	const messages = 10_000
	expired := 0
	w := New(Config{Seed: 1})
	most := 0
	server := w.AddServer(probing(func(p *probe) {
		p.receive = func(node.ID, node.Message) {
			p.env.SetTimer(0, time.Second)
			p.env.StopTimer(1)
			p.env.SetTimer(1, time.Second)
			most = max(most, w.Pending())
		}
		p.timeout = func(node.Timer) { expired++ }
	}))
	w.AddClient(probing(func(p *probe) {
		sent := 0
		p.start = func() { p.env.SetTimer(0, ms) }
		p.timeout = func(node.Timer) {
			if sent++; sent <= messages {
				p.env.Send(server, "still here")
				p.env.SetTimer(0, ms)
			}
		}
	}))
	require.NoError(t, w.Run(time.Minute))
	require.EqualValues(t, messages, w.Stats().MessagesDelivered)
	require.Equal(t, 2, expired)
	require.LessOrEqual(t, most, 4, "at most two server timers, one client timer and one message may be pending")
	require.Zero(t, w.Pending())
}

// TestZeroTimerRunsAfterQueuedMessages checks that a timer with no delay fires after the
// messages that are already in the inbox, which protocols rely on for batching. This must hold
// whether handling a message takes a millisecond or no time at all.
func TestZeroTimerRunsAfterQueuedMessages(t *testing.T) {
	for _, cost := range []time.Duration{0, ms} {
		t.Run(fmt.Sprint("cost ", cost), func(t *testing.T) {
			var order []string
			w := New(Config{Seed: 1, CPU: CPU{PerMessage: Constant(cost)}})
			server := w.AddServer(probing(func(p *probe) {
				p.receive = func(_ node.ID, m node.Message) {
					order = append(order, string(m.(text)))
					if m == text("a") {
						p.env.SetTimer(0, 0)
					}
				}
				p.timeout = func(node.Timer) { order = append(order, "timer") }
			}))
			client := w.AddClient(idle)
			callAt(w, ms, client, func(env node.Env) {
				for _, m := range []text{"a", "b", "c"} {
					env.Send(server, m)
				}
			})
			callAt(w, ms+us, client, func(env node.Env) { env.Send(server, text("late")) })
			require.NoError(t, w.Run(time.Second))
			require.Equal(t, []string{"a", "b", "c", "timer", "late"}, order)
		})
	}
}

// TestChangingExpiredTimerInInbox sets a timer that expires at 5 ms, while the worker is busy
// with the first message until 10 ms. The second message is ahead of the expiry in the inbox, and
// its handler may change the timer. The third message is queued behind the expiry.
func TestChangingExpiredTimerInInbox(t *testing.T) {
	tests := []struct {
		name string
		do   func(env node.Env)
		want []string
	}{
		{"unchanged", func(env node.Env) {}, []string{"0s first", "10ms second", "20ms timer", "20ms third"}},
		{"stopped", func(env node.Env) { env.StopTimer(0) }, []string{"0s first", "10ms second", "20ms third"}},
		{"moved later", func(env node.Env) { env.SetTimer(0, 50*ms) }, []string{"0s first", "10ms second", "20ms third", "60ms timer"}},
		{"moved to now", func(env node.Env) { env.SetTimer(0, 0) }, []string{"0s first", "10ms second", "20ms third", "30ms timer"}},
		{"stopped and set to later", func(env node.Env) { env.StopTimer(0); env.SetTimer(0, 50*ms) },
			[]string{"0s first", "10ms second", "20ms third", "60ms timer"}},
		{"moved later and back", func(env node.Env) { env.SetTimer(0, 50*ms); env.SetTimer(0, ms) },
			[]string{"0s first", "10ms second", "20ms third", "30ms timer"}},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			var order []string
			w := New(Config{Seed: 1, CPU: CPU{PerMessage: Constant(10 * ms)}})
			server := w.AddServer(probing(func(p *probe) {
				p.receive = func(_ node.ID, m node.Message) {
					order = append(order, fmt.Sprint(p.env.Now(), " ", m))
					switch m {
					case "first":
						p.env.SetTimer(0, 5*ms)
					case "second":
						test.do(p.env)
					}
				}
				p.timeout = func(node.Timer) { order = append(order, fmt.Sprint(p.env.Now(), " timer")) }
			}))
			client := w.AddClient(idle)
			callAt(w, 0, client, func(env node.Env) { env.Send(server, "first"); env.Send(server, "second") })
			callAt(w, 7*ms, client, func(env node.Env) { env.Send(server, "third") })
			require.NoError(t, w.Run(time.Second))
			require.Equal(t, test.want, order)
			require.Zero(t, w.Pending())
		})
	}
}

func TestCrashOrExitCancelsTimers(t *testing.T) {
	tests := []struct {
		name string
		end  func(w *World, id node.ID)
	}{
		{"crash", func(w *World, id node.ID) { w.Crash(id) }},
		{"exit", func(w *World, id node.ID) { call(w, id, func(env node.Env) { env.Exit(nil) }) }},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			var order []string
			lives := node.Timer(0)
			w := New(Config{Seed: 1})
			id := w.AddServer(probing(func(p *probe) {
				lives++
				p.start = func() { p.env.SetTimer(lives, 10*ms) }
				p.timeout = func(timer node.Timer) { order = append(order, fmt.Sprint(p.env.Now(), " timer ", timer)) }
			}))
			w.At(5*ms, func() { test.end(w, id) })
			w.At(6*ms, func() { w.Restart(id) })
			require.NoError(t, w.Run(time.Second))
			require.Equal(t, []string{"16ms timer 2"}, order)
		})
	}
}

func TestCrashDiscardsExpiredTimerInInbox(t *testing.T) {
	w := New(Config{Seed: 1, CPU: CPU{PerMessage: Constant(10 * ms)}})
	id := w.AddServer(probing(func(p *probe) {
		p.receive = func(node.ID, node.Message) { p.env.SetTimer(0, 5*ms) }
		p.timeout = func(node.Timer) { t.Error("a crash must discard the expired timer") }
	}))
	callAt(w, 0, id, func(env node.Env) { env.Send(id, "set it") })
	w.At(6*ms, func() {
		require.False(t, w.machine(id).inbox.empty())
		w.Crash(id)
		w.Restart(id)
	})
	require.NoError(t, w.Run(time.Second))
	require.Zero(t, w.Pending())
}

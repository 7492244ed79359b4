package sim

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"quorumlab/node"
)

func TestName(t *testing.T) {
	w := New(Config{})
	require.EqualValues(t, 1, w.AddServer(idle))
	client := w.AddClient(idle)
	require.EqualValues(t, 2, w.AddServer(idle), "servers must be numbered separately from clients")
	require.Equal(t, "S2", Name(2))
	require.Equal(t, "C1", Name(client))
	require.Equal(t, "-", Name(0))
}

func TestAddServerEnforcesLimit(t *testing.T) {
	w := New(Config{})
	w.servers = make([]*machine, firstClient-1) // a thousand real servers would have a million links
	require.PanicsWithValue(t, "sim: more than 1000 servers", func() { w.AddServer(idle) })
}

func TestMachinesBootWhenWorldRuns(t *testing.T) {
	w := New(Config{})
	id := w.AddServer(idle)
	require.Nil(t, w.Handler(id))
	require.NoError(t, w.Run(0))
	require.IsType(t, &probe{}, w.Handler(id))
	require.Nil(t, w.Handler(99))

	late := w.AddServer(idle) // added after the run has started
	require.NoError(t, w.Run(time.Second))
	require.NotNil(t, w.Handler(late))
}

func TestCrashDiscardsUnsentAndQueuedMessages(t *testing.T) {
	w, server, client := costWorld(func(env node.Env, from node.ID, m node.Message) {
		require.NoError(t, env.Disk().Append("log", []byte(m.(text))))
		env.Send(from, m)
	})
	trace := observed(w)
	callAt(w, 0, client, func(env node.Env) { env.Send(server, text("aaa")); env.Send(server, text("b")) })
	w.At(5*ms, func() { w.Crash(server); w.Restart(server) }) // the first reply is due at 6 ms, and the second request is still in the inbox
	callAt(w, 20*ms, client, func(env node.Env) { env.Send(server, text("cc")) })
	require.NoError(t, w.Run(time.Second))

	var answers []node.Message
	for _, e := range trace.of(Sent) {
		if e.Machine == server {
			answers = append(answers, e.Message)
		}
	}
	require.Equal(t, []node.Message{text("cc")}, answers)
	dropped := trace.of(Dropped)
	require.Len(t, dropped, 1)
	require.Equal(t, MachineDown, dropped[0].Reason)
	require.Equal(t, text("b"), dropped[0].Message)
	require.Equal(t, client, dropped[0].Machine)
	require.Equal(t, server, dropped[0].Peer)
}

func TestInFlightMessagesSurviveSenderCrash(t *testing.T) {
	w, server, client := costWorld(echo)
	trace := observed(w)
	callAt(w, 0, client, func(env node.Env) { env.Send(server, text("aaa")) })
	w.At(6500*us, func() { w.Crash(server) }) // the reply was sent at 6 ms and arrives at 7 ms
	require.NoError(t, w.Run(time.Second))
	require.Equal(t, []time.Duration{ms, 7 * ms}, trace.times(Delivered))
	require.Nil(t, w.Handler(server))
}

func TestMessageToCrashedMachineIsDropped(t *testing.T) {
	w, server, client := costWorld(echo)
	trace := observed(w)
	callAt(w, 0, client, func(env node.Env) { env.Send(server, text("lost")) })
	w.At(500*us, func() { w.Crash(server) })
	callAt(w, 1500*us, client, func(env node.Env) { env.Send(server, text("found")) }) // arrives at 2.5 ms
	w.At(2*ms, func() { w.Restart(server) })
	require.NoError(t, w.Run(4*ms))
	require.Equal(t, []time.Duration{ms}, trace.times(Dropped))
	require.Equal(t, []time.Duration{2500 * us}, trace.times(Delivered))
}

func TestRestart(t *testing.T) {
	tests := []struct {
		name   string
		script func(w *World, id node.ID)
		up     bool
		boots  int
	}{
		{"while it runs", func(w *World, id node.ID) { w.Restart(id) }, true, 1},
		{"crashed", func(w *World, id node.ID) { w.Crash(id) }, false, 1},
		{"crashed twice", func(w *World, id node.ID) { w.Crash(id); w.Crash(id) }, false, 1},
		{"crashed and restarted", func(w *World, id node.ID) { w.Crash(id); w.Restart(id) }, true, 2},
		{"crashed twice, restarted once", func(w *World, id node.ID) { w.Crash(id); w.Crash(id); w.Restart(id) }, true, 2},
		{"restarted twice", func(w *World, id node.ID) { w.Crash(id); w.Restart(id); w.Restart(id) }, true, 2},
		{"exited", func(w *World, id node.ID) { exit(w, id) }, false, 1},
		{"exited and restarted", func(w *World, id node.ID) { exit(w, id); w.Restart(id) }, true, 2},
		{"exited and crashed", func(w *World, id node.ID) { exit(w, id); w.Crash(id) }, false, 1},
		{"exited, crashed and restarted", func(w *World, id node.ID) { exit(w, id); w.Crash(id); w.Restart(id) }, true, 2},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			w := New(Config{Seed: 1})
			id := w.AddServer(idle)
			require.NoError(t, w.Run(ms))
			test.script(w, id)
			require.NoError(t, w.Run(2*ms))
			require.Equal(t, test.up, w.Handler(id) != nil)
			require.Equal(t, test.boots, w.Stats().Boots)
		})
	}
}

func TestCrashOrRestartOfUnknownMachinePanics(t *testing.T) {
	w := New(Config{})
	require.PanicsWithValue(t, "sim: there is no machine 7", func() { w.Restart(7) })
	require.PanicsWithValue(t, "sim: there is no machine 7", func() { w.Crash(7) })
}

// leading is a probe that can report itself as the leader.
type leading struct {
	probe
	term  uint64
	leads bool
}

func (l *leading) Leads() (uint64, bool) { return l.term, l.leads }

// addLeading adds one server for each term. Each server reports itself as the leader of its term,
// unless the term is zero.
func addLeading(w *World, terms ...uint64) {
	for _, term := range terms {
		w.AddServer(func(env node.Env) node.Handler { return &leading{term: term, leads: term > 0} })
	}
}

func TestLeader(t *testing.T) {
	tests := []struct {
		terms []uint64
		want  node.ID
	}{
		{[]uint64{0, 0, 0}, 0},
		{[]uint64{0, 4, 0}, 2},
		{[]uint64{3, 5, 4}, 2}, // a partitioned former leader still considers itself the leader
		{[]uint64{5, 0, 6}, 3},
	}
	for _, test := range tests {
		w := New(Config{})
		addLeading(w, test.terms...)
		require.Zero(t, w.Leader(), "there must be no leader before the machines boot")
		require.NoError(t, w.Run(0))
		require.Equal(t, test.want, w.Leader(), "terms %v", test.terms)
		if test.want != 0 {
			w.Crash(test.want)
			require.NotEqual(t, test.want, w.Leader())
		}
	}
	w := New(Config{})
	w.AddServer(idle)
	require.NoError(t, w.Run(0))
	require.Zero(t, w.Leader(), "a handler without a Leads method must not be the leader")
}

// quitting returns a factory for handlers that exit after the given time.
func quitting(after time.Duration) node.Factory {
	return probing(func(p *probe) {
		p.start = func() { p.env.SetTimer(0, after) }
		p.timeout = func(node.Timer) { p.env.Exit(nil) }
	})
}

func TestRestartAfter(t *testing.T) {
	tests := []struct {
		name     string
		after    time.Duration
		schedule Schedule
		script   func(w *World)
		want     []time.Duration // start times of a process that exits after 10 ms
	}{
		{"never", 0, nil, nil, []time.Duration{0}},
		{"repeatedly", 5 * ms, nil, nil, []time.Duration{0, 15 * ms, 30 * ms, 45 * ms}},
		{"manual restart comes first", 20 * ms, nil, func(w *World) { w.At(12*ms, func() { w.Restart(1) }) }, []time.Duration{0, 12 * ms, 42 * ms}},
		{"delayed by a crash fault", 5 * ms, Schedule{Crash{Between(12*ms, 22*ms), "S1"}}, nil, []time.Duration{0, 22 * ms, 37 * ms}},
		{"end of a crash fault comes first", 20 * ms, Schedule{Crash{Between(11*ms, 13*ms), "S1"}}, nil, []time.Duration{0, 13 * ms, 43 * ms}},
		{"paused", 5 * ms, Schedule{Pause{Between(12*ms, 22*ms), "S1"}}, nil, []time.Duration{0, 22 * ms, 37 * ms}},
		{"healed", 0, Schedule{Heal{At(20 * ms), "S1"}}, nil, []time.Duration{0, 20 * ms}},
		{"healed, but crashed manually", 0, Schedule{Heal{At(20 * ms), "S1"}}, func(w *World) { w.At(12*ms, func() { w.Crash(1) }) }, []time.Duration{0}},
		{"other machine healed", 0, Schedule{Heal{At(20 * ms), "S2"}}, func(w *World) { w.AddServer(idle) }, []time.Duration{0, 0}},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			w := New(Config{Seed: 1, RestartAfter: test.after})
			w.AddServer(quitting(10 * ms))
			w.Inject(test.schedule)
			if test.script != nil {
				test.script(w)
			}
			trace := observed(w)
			require.NoError(t, w.Run(50*ms))
			require.Equal(t, test.want, trace.times(Started))
		})
	}
}

// TestExit checks that messages sent before Exit are still delivered, that written data is
// preserved, and that everything the handler does after Exit is ignored.
func TestExit(t *testing.T) {
	reason := errors.New("disk not to be trusted")
	for _, cost := range []time.Duration{0, 10 * ms} {
		t.Run(fmt.Sprint("cost ", cost), func(t *testing.T) {
			w := New(Config{Seed: 1, Network: Network{Latency: Constant(ms)}, CPU: CPU{PerMessage: Constant(cost)}})
			lives := 0
			server := w.AddServer(probing(func(p *probe) {
				lives++
				if lives > 1 {
					return
				}
				p.start = func() { p.env.SetTimer(0, 5*ms) }
				p.receive = func(from node.ID, m node.Message) {
					require.Equal(t, "exit", m, "the handler must not be called after Exit")
					disk := p.env.Disk()
					require.NoError(t, disk.Append("log", []byte("kept")))
					disk.Sync()
					p.env.Send(from, "before")
					p.env.Exit(reason)
					p.env.Exit(errors.New("another"))
					p.env.Send(from, "after")
					p.env.SetTimer(1, 0)
					p.env.Note("after")
					require.ErrorIs(t, disk.Append("log", []byte("gone")), node.ErrIO)
					require.ErrorIs(t, disk.Replace("log", nil), node.ErrIO)
					require.ErrorIs(t, disk.Truncate("log", 0), node.ErrIO)
					require.ErrorIs(t, disk.Remove("log"), node.ErrIO)
					require.Zero(t, disk.Sync())
				}
				p.timeout = func(node.Timer) { t.Error("timer after Exit") }
				p.synced = func(node.Sync, error) { t.Error("sync after Exit") }
			}))
			trace := observed(w)
			var got []node.Message
			client := w.AddClient(probing(func(p *probe) {
				p.receive = func(_ node.ID, m node.Message) { got = append(got, m) }
			}))
			callAt(w, 0, client, func(env node.Env) { env.Send(server, "exit"); env.Send(server, "more") })
			require.NoError(t, w.Run(50*ms))
			require.Equal(t, []node.Message{"before"}, got)
			require.Nil(t, w.Handler(server))
			require.Empty(t, trace.of(Noted))
			require.Len(t, trace.of(Exited), 1)
			require.Equal(t, reason, trace.of(Exited)[0].Err)
			require.Len(t, trace.of(Dropped), 1)
			require.Equal(t, 1, w.Stats().Exits)

			w.Restart(server)
			require.NotNil(t, w.Handler(server))
			call(w, server, func(env node.Env) {
				content, err := env.Disk().Read("log")
				require.NoError(t, err)
				require.Equal(t, "kept", string(content))
			})
			require.NoError(t, w.Run(100*ms))
			require.Equal(t, 2, lives)
		})
	}
}

func TestExitAtStart(t *testing.T) {
	w := New(Config{Seed: 1})
	id := w.AddServer(probing(func(p *probe) { p.start = func() { p.env.Exit(nil) } }))
	require.NoError(t, w.Run(time.Second))
	require.Nil(t, w.Handler(id))
	w.Restart(id)
	require.Nil(t, w.Handler(id))
	w.Crash(id)
	w.Restart(id)
	require.Nil(t, w.Handler(id))
	require.Equal(t, Stats{Boots: 3, Exits: 3, Crashes: 1}, w.Stats(), "a process that exits at startup must not restart automatically")
}

func exit(w *World, id node.ID) { call(w, id, func(env node.Env) { env.Exit(nil) }) }

// TestMachinesHaveIndependentRandomStreams checks that a machine's random numbers depend on the
// seed, but not on the other machines.
func TestMachinesHaveIndependentRandomStreams(t *testing.T) {
	draw := func(seed uint64, servers int) []uint64 {
		w := New(Config{Seed: seed})
		numbers := make([]uint64, servers)
		for i := range servers {
			w.AddServer(probing(func(p *probe) {
				p.start = func() {
					require.EqualValues(t, i+1, p.env.ID())
					numbers[i] = p.env.Rand().Uint64()
				}
			}))
		}
		require.NoError(t, w.Run(0))
		return numbers
	}
	three := draw(1, 3)
	require.Equal(t, three[:2], draw(1, 2))
	require.NotEqual(t, three[0], three[1])
	require.NotEqual(t, three, draw(2, 3))
}

func TestSendToSelfBypassesNetwork(t *testing.T) {
	w := New(Config{Seed: 1, Network: Network{Latency: Constant(ms), Loss: 1}})
	id := w.AddServer(idle)
	trace := observed(w)
	callAt(w, 0, id, func(env node.Env) { env.Send(id, "me") })
	require.NoError(t, w.Run(time.Second))
	require.Equal(t, []time.Duration{0}, trace.times(Delivered), "the message must arrive immediately, without latency or loss")
}

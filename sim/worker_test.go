package sim

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"quorumlab/node"
)

// costWorld returns a world with an idle client and a server that calls the function receive for
// each message. The network latency is 1 ms. On both machines, handling a message takes 2 ms of CPU
// time plus 1 ms per byte.
func costWorld(receive func(env node.Env, from node.ID, m node.Message)) (w *World, server, client node.ID) {
	w = New(Config{Seed: 1, Network: Network{Latency: Constant(ms)}, CPU: CPU{PerMessage: Constant(2 * ms), PerByte: ms}})
	server = w.AddServer(probing(func(p *probe) {
		p.receive = func(from node.ID, m node.Message) { receive(p.env, from, m) }
	}))
	return w, server, w.AddClient(idle)
}

func echo(env node.Env, from node.ID, m node.Message) { env.Send(from, m) }

func TestCPUCostDelaysOutgoingMessagesAndNextHandlerCall(t *testing.T) {
	w, server, client := costWorld(echo)
	trace := observed(w)
	callAt(w, 0, client, func(env node.Env) {
		for _, m := range []text{"aaa", "", "bb"} {
			env.Send(server, m)
		}
	})
	require.NoError(t, w.Run(time.Second))

	var handled, answered []string
	for _, e := range trace.of(Delivered) {
		if e.Machine == server {
			handled = append(handled, fmt.Sprint(e.At, " ", e.Message))
		}
	}
	for _, e := range trace.of(Sent) {
		if e.Machine == server {
			answered = append(answered, fmt.Sprint(e.At, " ", e.Message))
		}
	}
	require.Equal(t, []string{"1ms aaa", "6ms ", "8ms bb"}, handled, "messages must be handled in order, each taking 2 ms plus 1 ms per byte")
	require.Equal(t, []string{"6ms aaa", "8ms ", "12ms bb"}, answered)
}

func TestZeroCPUCostAddsNoDelay(t *testing.T) {
	w := New(Config{Seed: 1, Network: Network{Latency: Constant(ms)}})
	server := w.AddServer(probing(func(p *probe) {
		p.receive = func(from node.ID, m node.Message) { p.env.Send(from, m) }
	}))
	trace := observed(w)
	client := w.AddClient(idle)
	callAt(w, 0, client, func(env node.Env) { env.Send(server, "a"); env.Send(server, "b") })
	require.NoError(t, w.Run(time.Second))
	require.Equal(t, []time.Duration{ms, ms, 2 * ms, 2 * ms}, trace.times(Delivered))
}

// TestTimersAndSyncsWaitForWorker checks that timer and sync callbacks take no CPU time, but
// still wait until the worker is idle.
func TestTimersAndSyncsWaitForWorker(t *testing.T) {
	var order []string
	w := New(Config{Seed: 1, CPU: CPU{PerMessage: Constant(10 * ms)}, Disk: DiskTiming{Sync: Constant(3 * ms)}})
	id := w.AddServer(probing(func(p *probe) {
		p.receive = func(node.ID, node.Message) {
			p.env.SetTimer(0, 2*ms)
			p.env.Disk().Sync()
		}
		p.timeout = func(node.Timer) {
			order = append(order, fmt.Sprint("timer ", p.env.Now()))
			p.env.Send(1, "leaves at once")
		}
		p.synced = func(node.Sync, error) { order = append(order, fmt.Sprint("sync ", p.env.Now())) }
	}))
	trace := observed(w)
	callAt(w, 0, id, func(env node.Env) { env.Send(id, "go") })
	require.NoError(t, w.Run(15*ms))
	require.Equal(t, []string{"timer 10ms", "sync 10ms"}, order)
	require.Equal(t, []time.Duration{0, 10 * ms}, trace.times(Sent))
}

func TestCPUCostIsSampledPerMachine(t *testing.T) {
	// Messages to one machine must not change the CPU costs on another machine.
	costs := func(alsoFirst bool) []time.Duration {
		w := New(Config{Seed: 1, CPU: CPU{PerMessage: Uniform(ms, 10*ms)}})
		first, second := w.AddServer(idle), w.AddServer(probing(func(p *probe) {
			p.receive = func(node.ID, node.Message) { p.env.Send(1, "done") }
		}))
		trace := observed(w)
		client := w.AddClient(idle)
		callAt(w, 0, client, func(env node.Env) {
			for range 5 {
				if alsoFirst {
					env.Send(first, "x")
				}
				env.Send(second, "x")
			}
		})
		require.NoError(t, w.Run(time.Second))
		var done []time.Duration
		for _, e := range trace.of(Sent) {
			if e.Machine == second {
				done = append(done, e.At)
			}
		}
		return done
	}
	require.Len(t, costs(true), 5)
	require.Equal(t, costs(true), costs(false))
}

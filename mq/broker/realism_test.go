package broker

import (
	"fmt"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"quorumlab/host"
	"quorumlab/internal/testing/testport"
	"quorumlab/mq"
	"quorumlab/node"
	"quorumlab/rsm"
	"quorumlab/sim"
)

// BenchmarkRealism runs the same servers and clients both in the simulator and on real TCP
// connections and files. It configures the simulator with latencies measured on this machine.
// docs/trust/realism.md explains the differences between the results.
//
//	go test ./mq/broker -run '^$' -bench Realism -benchtime 5000x
func BenchmarkRealism(b *testing.B) {
	world := sim.Config{Seed: 1, Network: sim.Network{Latency: sim.Constant(measureNetwork(b))}, Disk: sim.DiskTiming{Sync: sim.Constant(measureDisk(b))}}
	b.Logf("network %v, disk %v", world.Network.Latency, world.Disk.Sync)
	for _, name := range Protocols() {
		for _, clients := range []int{1, 16} {
			b.Run(fmt.Sprintf("%s/clients=%d/simulated", name, clients), func(b *testing.B) {
				simulated(b, world, name, clients).report(b)
			})
			b.Run(fmt.Sprintf("%s/clients=%d/real", name, clients), func(b *testing.B) {
				onHost(b, name, clients).report(b)
			})
		}
	}
}

// trial is a client workload and its measurements. Each client publishes one message at a time.
// At the end, the trial crashes the leader.
type trial struct {
	env      node.Env
	clients  []rsm.Request // each client's pending request
	sent     []time.Duration
	server   node.ID // the server that the clients believe to be the leader
	deposed  node.ID // the leader that was crashed
	goal     int
	crash    func(leader node.ID)
	done     func()
	began    time.Duration
	crashed  time.Duration
	outage   time.Duration // time from the crash to the next response
	latency  []time.Duration
	measured time.Duration // duration of the measurement, which ends at the crash
}

const trialTimeout = 10 * time.Millisecond

func newTrial(clients, goal int) *trial {
	return &trial{clients: make([]rsm.Request, clients), sent: make([]time.Duration, clients), server: 1, goal: max(goal, 10)}
}

func (t *trial) Start() {
	t.clients[0] = rsm.Request{Client: 1, Sequence: 1, Command: mq.Encode(mq.DeclareQueue{Queue: "q"})}
	t.env.Send(t.server, t.clients[0])
	t.env.SetTimer(0, trialTimeout)
}

func (t *trial) publish(client int) {
	r := &t.clients[client]
	*r = rsm.Request{Client: rsm.ClientID(client + 1), Sequence: r.Sequence + 1, Command: mq.Encode(mq.Publish{Key: "q", Messages: [][]byte{make([]byte, 100)}})}
	t.sent[client] = t.env.Now()
	t.env.Send(t.server, *r)
}

func (t *trial) Receive(from node.ID, m node.Message) {
	r := m.(rsm.Reply)
	client, now := int(r.Client)-1, t.env.Now()
	switch {
	case r.Sequence != t.clients[client].Sequence || len(t.latency) == t.goal && t.outage > 0:
	case r.Status != rsm.OK:
		if r.Leader != 0 && r.Leader != t.deposed {
			t.server = r.Leader
			t.env.Send(t.server, t.clients[client])
		}
	case t.began == 0:
		t.began = now
		for client := range t.clients {
			t.publish(client)
		}
	case len(t.latency) < t.goal:
		if t.latency = append(t.latency, now-t.sent[client]); len(t.latency) == t.goal {
			t.crashed, t.measured, t.deposed = now, now-t.began, from
			t.crash(from)
		}
		t.publish(client)
	case from == t.deposed: // a response sent before the crash
	default:
		t.outage = now - t.crashed
		t.done()
	}
}

// Timeout retries pending requests on another server.
func (t *trial) Timeout(node.Timer) {
	now := t.env.Now()
	if t.began == 0 || t.crashed > 0 || now-slices.Min(t.sent) > 100*trialTimeout {
		t.server = t.server%3 + 1
		for i, r := range t.clients {
			if r.Client != 0 {
				t.env.Send(t.server, t.clients[i])
			}
		}
	}
	t.env.SetTimer(0, trialTimeout)
}

func (t *trial) Synced(node.Sync, error) {}

func (t *trial) report(b *testing.B) {
	slices.Sort(t.latency)
	b.ReportMetric(0, "ns/op")
	b.ReportMetric(float64(t.latency[len(t.latency)/2].Microseconds()), "p50-µs")
	b.ReportMetric(float64(t.latency[len(t.latency)*99/100].Microseconds()), "p99-µs")
	b.ReportMetric(float64(len(t.latency))/t.measured.Seconds(), "messages/s")
	b.ReportMetric(float64(t.outage.Milliseconds()), "failover-ms")
}

var trialServers = []node.ID{1, 2, 3}

func simulated(b *testing.B, config sim.Config, protocol string, clients int) *trial {
	w := sim.New(config)
	for range trialServers {
		w.AddServer(func(env node.Env) node.Handler {
			return protocols[protocol](env, protocolConfig{servers: trialServers, logBytes: defaultMemory / logDivisor}, mq.New())
		})
	}
	t, done := newTrial(clients, b.N), false
	t.crash, t.done = w.Crash, func() { done = true }
	w.AddClient(func(env node.Env) node.Handler { t.env = env; return t })
	for !done {
		require.True(b, w.Step())
	}
	return t
}

func onHost(b *testing.B, protocol string, clients int) *trial {
	dir, listeners, peers := b.TempDir(), map[node.ID]net.Listener{}, map[node.ID]string{}
	for _, id := range trialServers {
		l := testport.Listen(b)
		listeners[id], peers[id] = l, l.Addr().String()
	}
	quiet := slog.New(slog.DiscardHandler)
	running := map[node.ID]*host.Server{}
	for _, id := range trialServers {
		s, err := host.Start(host.Config{
			ID: id, Dir: filepath.Join(dir, fmt.Sprint(id)), Listener: listeners[id], Peers: peers, Log: quiet,
			Handler: func(env node.Env) node.Handler {
				return protocols[protocol](env, protocolConfig{servers: trialServers, logBytes: defaultMemory / logDivisor}, mq.New())
			},
		})
		require.NoError(b, err)
		running[id] = s
	}
	t, done := newTrial(clients, b.N), make(chan struct{})
	t.crash, t.done = func(leader node.ID) { go running[leader].Stop() }, sync.OnceFunc(func() { close(done) })
	client, err := host.Start(host.Config{ID: 1000, Peers: peers, Log: quiet, Handler: func(env node.Env) node.Handler { t.env = env; return t }})
	require.NoError(b, err)
	<-done
	require.NoError(b, client.Stop())
	for _, s := range running {
		require.NoError(b, s.Stop())
	}
	return t
}

// echo is a handler that either sends each message back or signals its arrival.
type echo struct {
	env  node.Env
	got  chan struct{}
	back bool
}

func (e *echo) Start()                  {}
func (e *echo) Timeout(node.Timer)      {}
func (e *echo) Synced(node.Sync, error) {}
func (e *echo) Receive(from node.ID, m node.Message) {
	if e.back {
		e.env.Send(from, m)
	} else {
		e.got <- struct{}{}
	}
}

// measureNetwork returns half the median round-trip time between two host.Server instances.
func measureNetwork(b *testing.B) time.Duration {
	l, err := host.Listen("")
	require.NoError(b, err)
	server, err := host.Start(host.Config{ID: 1, Listener: l, Handler: func(env node.Env) node.Handler { return &echo{env: env, back: true} }})
	require.NoError(b, err)
	defer server.Stop()
	e := &echo{got: make(chan struct{}, 1)}
	client, err := host.Start(host.Config{ID: 2, Peers: map[node.ID]string{1: l.Addr().String()}, Handler: func(env node.Env) node.Handler { e.env = env; return e }})
	require.NoError(b, err)
	defer client.Stop()
	return median(200, func() {
		for {
			client.Post(func(node.Handler) { e.env.Send(1, rsm.Reply{}) })
			select {
			case <-e.got:
				return
			case <-time.After(time.Second): // the connection was not yet established
			}
		}
	}) / 2
}

// measureDisk returns the median time of a sync after a short append.
func measureDisk(b *testing.B) time.Duration {
	f, err := os.Create(filepath.Join(b.TempDir(), "file"))
	require.NoError(b, err)
	defer f.Close()
	return median(200, func() {
		_, err := f.Write(make([]byte, 200))
		require.NoError(b, err)
		require.NoError(b, f.Sync())
	})
}

func median(trials int, do func()) time.Duration {
	all := make([]time.Duration, trials)
	for i := range all {
		began := time.Now()
		do()
		all[i] = time.Since(began)
	}
	slices.Sort(all)
	return all[trials/2]
}

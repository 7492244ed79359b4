package lab_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"quorumlab/internal/system/cputime"
	"quorumlab/lab"
	"quorumlab/linearizability"
	"quorumlab/node"
	"quorumlab/rsm"
	"quorumlab/sim"
)

// BenchmarkCommands measures the combined cost of a protocol and the simulator for each
// committed 16-byte command. Latency is constant, disk operations are instantaneous, and
// neither invariants nor the history are checked. It reports the process's CPU time, and
// alternates between the protocols because the host's speed varies. The number of messages per
// command shows how well a protocol batches outstanding commands.
//
//	go test ./lab -run '^$' -bench Commands -benchtime 1000000x
func BenchmarkCommands(b *testing.B) {
	for _, replicas := range []int{3, 5} {
		for _, outstanding := range []int{1, 16, 256} {
			b.Run(fmt.Sprintf("replicas=%d/outstanding=%d", replicas, outstanding), func(b *testing.B) {
				benchmarkCommands(b, replicas, outstanding)
			})
		}
	}
}

func benchmarkCommands(b *testing.B, replicas, outstanding int) {
	const turn = 20_000 // commands that each protocol runs before the next takes its turn
	var clusters []*loadedCluster
	for _, p := range lab.Protocols() {
		clusters = append(clusters, newLoadedCluster(p, replicas, outstanding))
	}
	b.ResetTimer()
	for left := b.N; left > 0; left -= turn {
		for _, c := range clusters {
			c.advance(b, min(left, turn))
		}
	}
	for i, p := range lab.Protocols() {
		c := clusters[i]
		b.ReportMetric(float64(b.N)/c.took.Seconds(), p.Name+"/cpu-s")
		b.ReportMetric(float64(c.world.Stats().MessagesSent-c.sent)/float64(b.N), p.Name+"-messages/op")
	}
	b.ReportMetric(clusters[1].took.Seconds()/clusters[0].took.Seconds(), "raft:paxos")
}

// loadedCluster is a cluster with one client that keeps it busy.
type loadedCluster struct {
	world *sim.World
	load  *loader
	sent  int           // messages sent before the measurement began
	took  time.Duration // CPU time used so far
}

func newLoadedCluster(p lab.Protocol, replicas, outstanding int) *loadedCluster {
	w := sim.New(sim.Config{Seed: 1, Network: sim.Network{Latency: sim.Constant(time.Millisecond)}})
	servers := make([]node.ID, replicas)
	for i := range servers {
		servers[i] = node.ID(i + 1)
	}
	factory := p.Server(servers, func() rsm.StateMachine { return rsm.NewKeyValue() }, lab.Settings{})
	for range servers {
		w.AddServer(factory)
	}
	for w.Leader() == 0 {
		w.Step()
	}
	load := &loader{leader: w.Leader(), outstanding: outstanding, command: rsm.Put("key-01", "value-01")}
	w.AddClient(func(env node.Env) node.Handler { load.env = env; return load })
	for load.answered < 1000 {
		w.Step()
	}
	return &loadedCluster{world: w, load: load, sent: w.Stats().MessagesSent}
}

// advance runs the cluster until it has completed the given number of additional commands.
func (c *loadedCluster) advance(b *testing.B, commands int) {
	began := cputime.Total()
	for goal := c.load.answered + commands; c.load.answered < goal; {
		if !c.world.Step() {
			b.Fatal("the simulation ran out of events")
		}
	}
	c.took += cputime.Total() - began
}

// loader is a client that keeps a fixed number of commands outstanding at the leader.
type loader struct {
	env         node.Env
	leader      node.ID
	outstanding int
	command     []byte
	answered    int
}

func (l *loader) Start() {
	for i := range l.outstanding {
		l.env.Send(l.leader, rsm.Request{Client: rsm.ClientID(i + 1), Sequence: 1, Command: l.command})
	}
}

func (l *loader) Receive(from node.ID, m node.Message) {
	reply := m.(rsm.Reply)
	if reply.Status == rsm.OK {
		l.answered++
		l.env.Send(from, rsm.Request{Client: reply.Client, Sequence: reply.Sequence + 1, Command: l.command})
	}
}

func (l *loader) Timeout(node.Timer)      {}
func (l *loader) Synced(node.Sync, error) {}

// BenchmarkSwarm measures how many seeds of the default swarm can be run and checked per
// second of CPU time. Each iteration runs one seed.
//
//	go test ./lab -run '^$' -bench Swarm -benchtime 300x
func BenchmarkSwarm(b *testing.B) {
	swarm, _ := lab.ByName("swarm")
	for _, p := range lab.Protocols() {
		b.Run(p.Name, func(b *testing.B) {
			b.ReportAllocs()
			began := cputime.Total()
			for i := range b.N {
				if r := lab.Run(swarm, p, uint64(i+1)); r.Verdict != linearizability.VerdictOK {
					b.Fatal(r.Violation)
				}
			}
			b.ReportMetric(float64(b.N)/(cputime.Total()-began).Seconds(), "seeds/cpu-s")
		})
	}
}

// BenchmarkIdle measures a five-server cluster that receives no requests. Each iteration
// simulates one second.
func BenchmarkIdle(b *testing.B) {
	for _, p := range lab.Protocols() {
		b.Run(p.Name, func(b *testing.B) {
			w := sim.New(sim.Config{Seed: 1, Network: sim.Network{Latency: sim.Constant(time.Millisecond)}})
			servers := []node.ID{1, 2, 3, 4, 5}
			factory := p.Server(servers, func() rsm.StateMachine { return rsm.NewKeyValue() }, lab.Settings{})
			for range servers {
				w.AddServer(factory)
			}
			for w.Leader() == 0 {
				w.Step()
			}
			b.ReportAllocs()
			b.ResetTimer()
			if err := w.Run(w.Now() + time.Duration(b.N)*time.Second); err != nil {
				b.Fatal(err)
			}
			b.ReportMetric(float64(b.N)/b.Elapsed().Seconds(), "virtual-s/s")
		})
	}
}

// BenchmarkLongQueueRuns compares the CPU time of a checked run with that of a run ten times
// as long. It alternates between ten short runs and one long run, because the host's speed
// varies.
//
//	go test ./lab -run '^$' -bench LongQueueRuns -benchtime 3x
func BenchmarkLongQueueRuns(b *testing.B) {
	for _, c := range []struct{ name, line string }{
		{"failover", "queue-failover"},
		{"polling", "queue-failover terms=own"},
		{"redeliveries", "queue-steady lease=20ms"},
		{"poison", "queue-poison-prefetch"},
		{"backlog", "queue-simple publish-rate=100"},
		{"limit", "queue-simple publish-rate=100 queue-limit=20"},
		{"blocked", "queue-simple publish-rate=100 queue-limit=20 overflow=block"},
	} {
		b.Run(c.name, func(b *testing.B) {
			var short, long time.Duration
			for b.Loop() {
				short += costOfRuns(b, c.line+" duration=12s", 10)
				long += costOfRuns(b, c.line+" duration=120s", 1)
			}
			b.ReportMetric(10*long.Seconds()/short.Seconds(), "long:short")
			b.ReportMetric(long.Seconds()/float64(b.N), "cpu-s/long")
		})
	}
}

// costOfRuns returns the CPU time needed to run the given number of seeds. The line contains
// the name of a built-in scenario, followed by settings.
func costOfRuns(b *testing.B, line string, seeds uint64) time.Duration {
	words := strings.Fields(line)
	s, err := lab.ByName(words[0])
	require.NoError(b, err)
	s, err = s.With(words[1:]...)
	require.NoError(b, err)
	began := cputime.Total()
	for seed := range seeds {
		r := lab.Run(s, lab.Raft, seed+1)
		require.Equal(b, linearizability.VerdictOK, r.Verdict, r.Violation)
	}
	return cputime.Total() - began
}

package mq_test

import (
	"fmt"
	"testing"
	"time"

	"quorumlab/internal/system/cputime"
	"quorumlab/mq"
	"quorumlab/node"
	"quorumlab/rsm"
	"quorumlab/sim"
)

// BenchmarkConsensus measures the cost of publishing, receiving and acknowledging a message
// on three replicas, including the protocol and the simulator. Network latency is constant,
// the disk is instantaneous, and there are no invariant checks and no history. Each of 64
// sessions publishes, receives and acknowledges batches of 16-byte messages. The
// constant-answers case replaces the queue with canned responses, which gives an upper
// bound on the throughput of any state machine.
//
//	go test ./mq -run '^$' -bench Consensus -benchmem
func BenchmarkConsensus(b *testing.B) {
	for _, p := range protocols {
		for _, batch := range []int{1, 16} {
			b.Run(fmt.Sprintf("%s/batch=%d", p.name, batch), func(b *testing.B) {
				benchmarkConsensus(b, p, newMachine, batch, 0, 0)
			})
		}
		b.Run(p.name+"/batch=1/constant-answers", func(b *testing.B) {
			constant := func() rsm.StateMachine { return &constantMachine{Machine: mq.New()} }
			benchmarkConsensus(b, p, constant, 1, 0, 0)
		})
	}
}

// BenchmarkConsensusSnapshots is like BenchmarkConsensus, but each replica takes a snapshot
// every 1000 commands (5333 messages). It runs with and without a backlog of a million
// messages.
//
//	go test ./mq -run '^$' -bench ConsensusSnapshots -benchtime 1000000x
func BenchmarkConsensusSnapshots(b *testing.B) {
	for _, p := range protocols {
		for _, backlog := range []int{0, 1_000_000} {
			b.Run(fmt.Sprintf("%s/backlog=%d", p.name, backlog), func(b *testing.B) {
				benchmarkConsensus(b, p, newMachine, 16, backlog, 1000)
			})
		}
	}
}

// constantMachine applies every queue declaration, but only the first command of each other
// kind. It returns the cached response for all later commands of that kind.
type constantMachine struct {
	*mq.Machine
	answers [256][]byte
}

func (m *constantMachine) Apply(command []byte) []byte {
	const declare = 1
	kind := command[16] // the first byte after the timestamp
	answer := &m.answers[kind]
	if *answer == nil || kind == declare {
		*answer = m.Machine.Apply(command)
	}
	return *answer
}

func benchmarkConsensus(b *testing.B, p protocol, machine func() rsm.StateMachine, batch, backlog, snapshotEvery int) {
	c := newCluster(b, p, machine, snapshotEvery)
	load := &loader{
		leader: c.world.Leader(), batch: batch, sessions: 64, fill: backlog,
		publish:     mq.Publish{Key: queueName, Messages: messages[:batch]},
		receive:     mq.Receive{Queue: queueName, Max: batch},
		acknowledge: mq.Acknowledge{Queue: queueName},
	}
	c.world.AddClient(func(env node.Env) node.Handler { load.env = env; return load })
	c.until(func() bool { return load.acknowledged >= 1000*batch })
	b.ReportAllocs()
	b.ResetTimer()
	began, goal := cputime.Total(), load.acknowledged+b.N
	c.until(func() bool { return load.acknowledged >= goal })
	b.StopTimer()
	b.ReportMetric(float64(b.N)/(cputime.Total()-began).Seconds(), "messages/cpu-s")
}

// cluster is a simulated cluster of three replicas.
type cluster struct {
	tb    testing.TB
	world *sim.World
}

func newCluster(tb testing.TB, p protocol, machine func() rsm.StateMachine, snapshotEvery int) *cluster {
	network := sim.Network{Latency: sim.Constant(time.Millisecond)}
	c := &cluster{tb: tb, world: sim.New(sim.Config{Seed: 1, Network: network})}
	factory := p.servers(machine, snapshotEvery)
	for range 3 {
		c.world.AddServer(factory)
	}
	c.until(func() bool { return c.world.Leader() != 0 })
	return c
}

// until runs the world until done returns true.
func (c *cluster) until(done func() bool) {
	for !done() {
		if !c.world.Step() {
			c.tb.Fatal("the simulation ran out of events")
		}
	}
}

// loader is a client that generates load on the leader from multiple concurrent sessions.
type loader struct {
	env             node.Env
	leader          node.ID
	batch, sessions int
	fill            int // number of messages to publish to a separate backlog queue first
	acknowledged    int

	// The commands are reused, as a fast client would do.
	publish     mq.Publish
	receive     mq.Receive
	acknowledge mq.Acknowledge
}

const queueName = "queue"

func (l *loader) Start() {
	l.ask(fillClient, 1, mq.DeclareQueue{Queue: "backlog"})
	for i := range l.fill / 1000 {
		l.ask(fillClient+rsm.ClientID(i)+1, 1, mq.Publish{Key: "backlog", Messages: messages})
	}
	l.ask(1, 1, mq.DeclareQueue{Queue: queueName})
}

const fillClient = 1_000_000

func (l *loader) Receive(_ node.ID, m node.Message) {
	r := m.(rsm.Reply)
	if r.Client >= fillClient {
		return
	}
	if r.Sequence == 1 && r.Client == 1 {
		for i := range l.sessions {
			l.ask(rsm.ClientID(i+1), 2, &l.publish)
		}
		return
	}
	switch r.Sequence % 3 {
	case 2:
		l.receive.Consumer = mq.ConsumerID(r.Client)
		l.ask(r.Client, r.Sequence+1, &l.receive)
	case 0:
		received, err := (mq.Receive{}).Result(r.Result)
		if err != nil {
			panic(err)
		}
		l.acknowledge.Consumer, l.acknowledge.Leases = mq.ConsumerID(r.Client), l.acknowledge.Leases[:0]
		for _, d := range received.Deliveries {
			l.acknowledge.Leases = append(l.acknowledge.Leases, d.Lease)
		}
		l.ask(r.Client, r.Sequence+1, &l.acknowledge)
	case 1:
		l.acknowledged += l.batch
		l.ask(r.Client, r.Sequence+1, &l.publish)
	}
}

var messages = bodies(1000)

func (l *loader) ask(client rsm.ClientID, sequence uint64, c mq.Command) {
	l.env.Send(l.leader, rsm.Request{Client: client, Sequence: sequence, Command: mq.Encode(c)})
}

func (l *loader) Timeout(node.Timer)      {}
func (l *loader) Synced(node.Sync, error) {}

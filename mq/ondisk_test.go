package mq_test

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"quorumlab/internal/testing/testflags"
	"quorumlab/mq"
	"quorumlab/node"
	"quorumlab/paxos"
	"quorumlab/raft"
	"quorumlab/rsm"
	"quorumlab/sim"
)

// TestBacklogOnDisk injects crashes and disk errors into replicas that keep their messages in
// snapshot files. Every replica must return the same responses as an in-memory queue. By the end,
// the queues must be empty and their files deleted.
func TestBacklogOnDisk(t *testing.T) {
	testflags.OnlySlow(t)
	for _, protocol := range []string{"raft", "paxos"} {
		var restored, failedReads int
		for seed := range testflags.SlowAmount[uint64](25, 100) {
			r := newDiskRun(protocol, seed)
			require.NoError(t, r.world.Run(25*time.Second), "%s, seed %d", protocol, seed)
			require.Zero(t, r.model.Waiting(), "%s, seed %d", protocol, seed)
			for id, replica := range r.replicas {
				require.Greater(t, replica.lastApplied, r.applied-20, "%s, seed %d: server %d is behind", protocol, seed, id)
				require.Less(t, replica.diskBytes, 50_000, "%s, seed %d: server %d must delete unused snapshot files", protocol, seed, id)
			}
			restored, failedReads = restored+r.restored, failedReads+r.failedReads
		}
		require.Positive(t, restored)
		require.Positive(t, failedReads)
	}
}

// diskRun holds the state of one TestBacklogOnDisk simulation.
type diskRun struct {
	world    *sim.World
	model    *mq.Machine
	answers  map[string]modelAnswer // the model's responses, by encoded command
	applied  int
	replicas map[node.ID]*diskReplica

	restored, failedReads int
}

type modelAnswer struct {
	number int
	answer []byte
}

const diskFaultsEnd = 8 * time.Second

func newDiskRun(protocol string, seed uint64) *diskRun {
	r := &diskRun{model: mq.New(), answers: map[string]modelAnswer{}, replicas: map[node.ID]*diskReplica{}}
	r.world = sim.New(sim.Config{
		Seed:    seed,
		Network: sim.Network{Latency: sim.LogNormal(time.Millisecond, 0.8), Loss: 0.002, Duplication: 0.02, Reordering: 0.02},
		Disk:    sim.DiskTiming{Sync: sim.Uniform(0, 4*time.Millisecond)}, RestartAfter: 100 * time.Millisecond,
	})
	random := rand.New(rand.NewPCG(seed, 0))
	servers, fileBytes := []node.ID{1, 2, 3}, []int{3000, 20_000, 150_000}[seed%3]
	raftInvariants, paxosInvariants := raft.NewInvariants(), paxos.NewInvariants()
	r.world.Watch(func(id node.ID, h node.Handler) error {
		if replica := r.replicas[id]; replica != nil && replica.applying {
			return nil // a read has failed, and the server has exited
		}
		switch s := h.(type) {
		case *raft.Server:
			return raftInvariants.Check(id, s)
		case *paxos.Server:
			return paxosInvariants.Check(id, s)
		}
		return nil
	})
	for range servers {
		r.world.AddServer(func(env node.Env) node.Handler {
			env = strictEnv{env}
			replica := &diskReplica{Machine: mq.New(), run: r, env: env}
			r.replicas[env.ID()] = replica
			if protocol == "raft" {
				c := raft.DefaultConfig(servers)
				c.SnapshotEntries, c.SnapshotBytes, c.SnapshotFileBytes, c.SnapshotChunkBytes = 40, 30_000, fileBytes, 16_000
				return raft.New(env, c, replica)
			}
			c := paxos.DefaultConfig(servers)
			c.SnapshotSlots, c.SnapshotBytes, c.SnapshotFileBytes, c.SnapshotChunkBytes = 40, 30_000, fileBytes, 16_000
			return paxos.New(env, c, replica)
		})
	}
	r.world.AddClient(func(env node.Env) node.Handler {
		config := rsm.ClientConfig{Servers: servers, Timeout: 100 * time.Millisecond, Pause: 10 * time.Millisecond}
		return &diskClient{env: env, run: r, random: random, session: rsm.NewClient(config, 0)}
	})
	r.world.Inject(diskFaults(random))
	return r
}

func diskFaults(random *rand.Rand) (schedule sim.Schedule) {
	targets := []sim.Target{sim.AnyOne, sim.AnyOne, sim.AnyOne, sim.Leader, sim.All}
	for range 30 {
		start := random.N(diskFaultsEnd - time.Second)
		span := sim.Between(start, start+time.Millisecond+random.N(400*time.Millisecond))
		switch target := targets[random.IntN(len(targets))]; random.IntN(6) {
		case 0:
			schedule = append(schedule, sim.Partition{Span: span, Side: sim.AnyOne})
		case 1:
			schedule = append(schedule, sim.DiskErrors{Span: span, Target: target, Read: 0.05, Write: 0.01})
		default:
			schedule = append(schedule, sim.Crash{Span: span, Target: target})
		}
	}
	return schedule
}

// strictEnv fails the run if a snapshot file is missing. Otherwise, the server would hide the bug
// by restarting and fetching a snapshot from a peer.
type strictEnv struct{ node.Env }

func (e strictEnv) Disk() node.Disk { return strictDisk{e.Env.Disk()} }

type strictDisk struct{ node.Disk }

func (d strictDisk) Read(name string) ([]byte, error) {
	content, err := d.Disk.Read(name)
	if errors.Is(err, fs.ErrNotExist) && strings.Contains(name, "~") {
		panic(name + " was removed while it was in use")
	}
	return content, err
}

// diskReplica is a state machine that compares each of its responses with the in-memory model's.
type diskReplica struct {
	*mq.Machine
	run         *diskRun
	env         node.Env
	applying    bool
	lastApplied int
	diskBytes   int
}

func (m *diskReplica) Apply(command []byte) (answer []byte) {
	r := m.run
	want, known := r.answers[string(command)]
	if !known {
		r.applied++
		want = modelAnswer{r.applied, r.model.Apply(command)}
		r.answers[string(command)] = want
	}
	m.applying, r.failedReads = true, r.failedReads+1
	answer = m.Machine.Apply(command)
	m.applying, r.failedReads = false, r.failedReads-1
	if !bytes.Equal(answer, want.answer) {
		panic(fmt.Sprintf("the response to command %d differs from the in-memory model's", want.number))
	}
	if want.number > m.lastApplied+1 {
		r.restored++
	}
	m.lastApplied = want.number
	if r.world.Now() > 24*time.Second {
		m.measureDisk()
	}
	return answer
}

func (m *diskReplica) measureDisk() {
	names, _ := m.env.Disk().List()
	m.diskBytes = 0
	for _, name := range names {
		content, _ := m.env.Disk().Read(name)
		m.diskBytes += len(content)
	}
}

// diskClient builds up a backlog, and drains it after the faults have ended.
type diskClient struct {
	env     node.Env
	run     *diskRun
	random  *rand.Rand
	session rsm.Client
	receive mq.Receive // the last request's first command, if that was a Receive
	leases  []mq.Lease // the leases that the Receive returned
	batch   mq.Batch
}

var diskQueues = []string{"a", "b", "dead"}

func (c *diskClient) Start() {
	c.begin(
		mq.DeclareQueue{Queue: "dead", Options: mq.QueueOptions{Lease: time.Second}},
		mq.DeclareLog{Log: "log"}, mq.DeclareExchange{Exchange: "all", Type: mq.Fanout},
		mq.DeclareQueue{Queue: "a", Options: mq.QueueOptions{DeadLetters: "dead", Lease: time.Second}},
		mq.DeclareQueue{Queue: "b", Options: mq.QueueOptions{DeadLetterExchange: mq.DefaultExchange, DeadLetterKey: "dead", MaxPriority: 2, Lease: time.Second, TTL: 5 * time.Second}},
		mq.Bind{Exchange: "all", Queue: "a"}, mq.Bind{Exchange: "all", Queue: "b"},
	)
}

func (c *diskClient) begin(commands ...mq.Command) {
	sequence := c.session.Request.Sequence + 1
	c.batch = mq.Batch{}
	c.receive, _ = commands[0].(mq.Receive)
	for _, command := range append(commands, mq.DescribeProducer{Producer: mq.ProducerID(sequence)}) { // make every batch unique
		c.batch.Add(command)
	}
	c.take(c.session.Begin(rsm.Request{Client: 1, Sequence: sequence, Command: mq.Encode(c.batch)}))
}

func (c *diskClient) take(step rsm.Step) {
	if step.To != 0 {
		c.env.Send(step.To, c.session.Request)
	}
	c.env.SetTimer(0, step.Wait)
}

func (c *diskClient) Synced(node.Sync, error) {}

func (c *diskClient) Timeout(node.Timer) {
	if c.session.Busy() {
		c.take(c.session.Timeout())
		return
	}
	c.begin(c.command())
}

func (c *diskClient) Receive(from node.ID, m node.Message) {
	reply := m.(rsm.Reply)
	if !c.session.Awaits(from, reply) {
		return
	}
	if step, ended := c.session.Receive(from, reply); !ended {
		c.take(step)
		return
	}
	if c.leases = nil; c.receive.Queue != "" {
		answers, _ := c.batch.Result(reply.Result)
		received, _ := c.receive.Result(answers[0])
		for _, d := range received.Deliveries {
			c.leases = append(c.leases, d.Lease)
		}
	}
	c.env.SetTimer(0, 5*time.Millisecond)
}

func (c *diskClient) command() mq.Command {
	queue := diskQueues[c.random.IntN(len(diskQueues))]
	if c.run.world.Now() > diskFaultsEnd+2*time.Second {
		return mq.Receive{Queue: queue, Consumer: 1, Max: 50, Remove: true}
	}
	switch n := c.random.IntN(200); {
	case len(c.leases) > 0 && n < 120:
		return mq.Acknowledge{Queue: c.receive.Queue, Consumer: 1, Leases: c.leases}
	case len(c.leases) > 0 && n < 180:
		return mq.Reject{Queue: c.receive.Queue, Consumer: 1, Leases: c.leases}
	case n == 0:
		return mq.Purge{Queue: queue}
	case n < 5:
		return mq.SetValue{Name: queue + "-value", Value: c.bytes(100)}
	case n < 10:
		return mq.Append{Log: "log", Records: []mq.Record{{Body: c.bytes(400)}}}
	case n < 15:
		return mq.Fetch{Log: "log", Max: 100}
	case n < 20:
		return mq.FindValues{Filter: "#"}
	case n < 70:
		return mq.Receive{Queue: queue, Consumer: 1, Max: 8}
	case n < 80:
		return mq.Publish{Exchange: "all", Messages: [][]byte{c.bytes(70_000)}, Properties: []byte{0, 0}}
	default:
		p := mq.Publish{Exchange: "all", Priority: uint8(n % 3)}
		for range 5 {
			p.Messages = append(p.Messages, c.bytes(500))
		}
		return p
	}
}

// bytes returns between 1 and maxLength random bytes.
func (c *diskClient) bytes(maxLength int) []byte {
	b := make([]byte, 1+c.random.IntN(maxLength))
	_, _ = rand.NewChaCha8([32]byte{byte(c.random.Uint32()), byte(c.random.Uint32())}).Read(b)
	return b
}

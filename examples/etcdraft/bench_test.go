package etcdraft_test

import (
	"fmt"
	"io/fs"
	"runtime"
	"strings"
	"testing"
	"time"

	"quorumlab/examples/etcdraft"
	"quorumlab/lab"
	"quorumlab/node"
	"quorumlab/raft"
	"quorumlab/rsm"
	"quorumlab/sim"
)

// BenchmarkCommands compares the throughput of package raft and etcd-io/raft for 16-byte commands.
// The implementations run in alternating rounds, with the same simulator and client. The benchmark
// reports each implementation's best rate in commands per CPU second, the ratio of the two rates,
// and the allocations and messages per command. CPU time includes the protocol, the simulator, the
// client and garbage collection. A baseline server, which only sends the essential messages and
// applies the commands, gives an upper bound on the ratio that any protocol could achieve.
//
// Disk writes are discarded, and syncs complete immediately. There are five request patterns:
//
//   - apart: requests arrive at evenly spaced times.
//   - singly: all outstanding requests arrive at the same time, but each is replicated in a
//     separate message.
//   - raw-node: like singly, but etcd's RawNode is used as in its own examples, without
//     AsyncStorageWrites or a write-ahead log; see RawNode.
//   - together: like singly, but simultaneous requests are batched into one message.
//   - as-made: each implementation uses its default behaviour. Package raft batches requests and
//     piggybacks the commit index on the next message, whereas etcd's RawNode sends each proposal
//     separately.
//
// In the first four patterns, both implementations notify followers of commits immediately, as etcd
// always does. They then send the same messages, except that etcd's followers respond to the
// notification.
//
//	go test -run '^$' -bench Commands
//	go test -run '^$' -bench Commands -modfile v36.mod -tags v36
func BenchmarkCommands(b *testing.B) {
	for _, replicas := range []int{3, 5} {
		for _, outstanding := range []int{1, 16, 256} {
			for _, requests := range []string{"apart", "singly", "raw-node", "together", "as-made"} {
				name := fmt.Sprintf("etcd=%s/replicas=%d/outstanding=%d/requests=%s", etcdraft.Version, replicas, outstanding, requests)
				b.Run(name, func(b *testing.B) {
					compare(b, replicas, outstanding, requests)
				})
			}
		}
	}
}

func compare(b *testing.B, replicas, outstanding int, requests string) {
	apart, together, asMade := requests == "apart", requests == "together", requests == "as-made"
	ours := newCluster(ourRaft(together || asMade, !asMade), replicas, outstanding, apart)
	etcds := newCluster(etcdRaft(together, requests == "raw-node"), replicas, outstanding, apart)
	baseline := newCluster(noProtocol(together || asMade), replicas, outstanding, apart)
	for b.Loop() {
		ours.turn()
		etcds.turn()
		baseline.turn()
	}
	ours.report(b, "raft")
	etcds.report(b, "etcd")
	baseline.report(b, "least")
	b.ReportMetric(ours.best/etcds.best, "ratio")
	b.ReportMetric(baseline.best/etcds.best, "highest-ratio")
	b.ReportMetric(0, "ns/op") // suppress ns/op, which mixes all the implementations
}

// ourRaft returns Quorumlab's Raft with the given batching and eager commit options.
func ourRaft(batching, eager bool) lab.Protocol {
	p := lab.Raft
	p.Server = func(servers []node.ID, machine func() rsm.StateMachine, _ lab.Settings) node.Factory {
		config := raft.DefaultConfig(servers)
		config.Batching, config.EagerCommit = batching, eager
		return func(env node.Env) node.Handler { return raft.New(env, config, machine()) }
	}
	return p
}

func etcdRaft(batching, rawNode bool) lab.Protocol {
	p := etcdraft.Protocol()
	p.Server = func(servers []node.ID, machine func() rsm.StateMachine, _ lab.Settings) node.Factory {
		config := etcdraft.DefaultConfig(servers)
		config.Batching = batching
		if rawNode {
			return func(env node.Env) node.Handler { return etcdraft.NewRawNode(env, config, machine()) }
		}
		return func(env node.Env) node.Handler { return etcdraft.New(env, config, machine()) }
	}
	return p
}

// noProtocol returns a baseline that does the minimum work required of any replication protocol.
// Server 1 forwards the requests, batched if together is set, and responds once a majority has
// received them.
func noProtocol(together bool) lab.Protocol {
	return lab.Protocol{
		Name: "none",
		Server: func(servers []node.ID, machine func() rsm.StateMachine, _ lab.Settings) node.Factory {
			return func(env node.Env) node.Handler {
				return &minimalServer{env: env, together: together, servers: servers, executor: rsm.NewExecutor(env, machine())}
			}
		},
	}
}

type minimalServer struct {
	env      node.Env
	together bool
	servers  []node.ID
	executor *rsm.Executor
	batch    []rsm.Request   // requests not yet forwarded
	sent     [][]rsm.Request // batches waiting for a majority
}

type received struct{}

func (s *minimalServer) Start()                           {}
func (s *minimalServer) Synced(node.Sync, error)          {}
func (s *minimalServer) Leads() (term uint64, leads bool) { return 1, s.env.ID() == 1 }

func (s *minimalServer) Receive(from node.ID, m node.Message) {
	switch m := m.(type) {
	case rsm.Request:
		if !s.executor.Admit(from, m) {
			return
		}
		s.batch = append(s.batch, m)
		if s.together {
			if len(s.batch) == 1 { // otherwise, the timer is already pending
				s.env.SetTimer(0, 0)
			}
			return
		}
		s.Timeout(0)
	case []rsm.Request:
		s.apply(m)
		s.env.Send(from, received{})
	case received: // responses arrive in server order, so the sender's ID shows when a majority has responded
		if int(from) == len(s.servers)/2+1 {
			s.apply(s.sent[0])
			s.sent = s.sent[1:]
		}
	}
}

func (s *minimalServer) Timeout(node.Timer) {
	var m node.Message = s.batch
	for _, id := range s.servers[1:] {
		s.env.Send(id, m)
	}
	s.sent, s.batch = append(s.sent, s.batch), nil
}

func (s *minimalServer) apply(requests []rsm.Request) {
	for _, r := range requests {
		s.executor.Apply(r)
	}
}

// oneWay is the one-way network latency.
const oneWay = time.Millisecond

// turnLength is the approximate duration of one measurement round. It must be long, because the
// operating system measures CPU time with a granularity of several milliseconds.
const turnLength = 300 * time.Millisecond

// cluster is a simulated cluster under constant client load, together with its benchmark results.
type cluster struct {
	world    *sim.World
	client   *loader
	perTurn  int     // commands per round
	best     float64 // commands per CPU second in the best round
	allocs   float64 // allocations per command in the last round
	messages float64
}

func newCluster(p lab.Protocol, replicas, outstanding int, apart bool) *cluster {
	w := sim.New(sim.Config{Seed: 1, Network: sim.Network{Latency: sim.Constant(oneWay)}})
	servers := make([]node.ID, replicas)
	for i := range servers {
		servers[i] = node.ID(i + 1)
	}
	factory := p.Server(servers, func() rsm.StateMachine { return rsm.NewKeyValue() }, lab.Settings{})
	for range servers {
		w.AddServer(func(env node.Env) node.Handler { return factory(&diskless{Env: env}) })
	}
	for w.Leader() == 0 {
		w.Step()
	}
	c := &cluster{world: w, client: &loader{leader: w.Leader(), outstanding: outstanding, command: command()}}
	if apart {
		c.client.apart = 4 * oneWay / time.Duration(outstanding) // each request takes four message delays
	}
	w.AddClient(func(env node.Env) node.Handler { c.client.env = env; return c.client })
	c.commit(1000)
	for began := time.Now(); time.Since(began) < turnLength; c.perTurn += 1000 {
		c.commit(1000)
	}
	return c
}

// command returns a 16-byte command.
func command() []byte {
	const size = 16
	c := rsm.Put("key", "")
	return rsm.Put("key", strings.Repeat("v", size-len(c)))
}

// commit runs the simulation until the given number of additional commands have completed.
func (c *cluster) commit(commands int) {
	for goal := c.client.completed + commands; c.client.completed < goal; {
		if !c.world.Step() {
			panic("the simulation ran out of events")
		}
	}
}

// turn runs one round of the benchmark and updates the results.
func (c *cluster) turn() {
	runtime.GC()
	sent, allocs, cpu := c.world.Stats().MessagesSent, allocations(), cpuTime()
	c.commit(c.perTurn)
	commands := float64(c.perTurn)
	c.best = max(c.best, commands/(cpuTime()-cpu).Seconds())
	c.allocs = float64(allocations()-allocs) / commands
	c.messages = float64(c.world.Stats().MessagesSent-sent) / commands
}

func (c *cluster) report(b *testing.B, name string) {
	b.ReportMetric(c.best, name+"-commands/cpu-s")
	b.ReportMetric(c.allocs, name+"-allocs/command")
	b.ReportMetric(c.messages, name+"-messages/command")
}

func allocations() uint64 {
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	return m.Mallocs
}

// loader is a client that keeps a fixed number of commands outstanding at the leader.
type loader struct {
	env         node.Env
	leader      node.ID
	outstanding int
	apart       time.Duration // spacing of the initial requests, which persists throughout the run
	command     []byte
	started     int
	completed   int
}

func (l *loader) Start() { l.Timeout(0) }

func (l *loader) Timeout(node.Timer) {
	for l.started < l.outstanding {
		l.started++
		l.env.Send(l.leader, rsm.Request{Client: rsm.ClientID(l.started), Sequence: 1, Command: l.command})
		if l.apart > 0 {
			l.env.SetTimer(0, l.apart)
			return
		}
	}
}

func (l *loader) Receive(from node.ID, m node.Message) {
	if reply := m.(rsm.Reply); reply.Status == rsm.OK {
		l.completed++
		l.env.Send(from, rsm.Request{Client: reply.Client, Sequence: reply.Sequence + 1, Command: l.command})
	}
}

func (l *loader) Synced(node.Sync, error) {}

// diskless wraps an Env so that all disk writes are discarded. Syncs still complete normally.
type diskless struct {
	node.Env
	disk node.Disk
}

func (d *diskless) Disk() node.Disk {
	if d.disk == nil {
		d.disk = noDisk{d.Env.Disk()}
	}
	return d.disk
}

type noDisk struct{ node.Disk }

func (noDisk) Read(string) ([]byte, error)  { return nil, fs.ErrNotExist }
func (noDisk) List() ([]string, error)      { return nil, nil }
func (noDisk) Append(string, []byte) error  { return nil }
func (noDisk) Replace(string, []byte) error { return nil }
func (noDisk) Truncate(string, int) error   { return nil }
func (noDisk) Remove(string) error          { return nil }

package raft_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"quorumlab/internal/system/cputime"
	"quorumlab/internal/testing/testflags"
	_ "quorumlab/internal/testing/testgc"
	"quorumlab/internal/wal"
	"quorumlab/node"
	"quorumlab/raft"
	"quorumlab/rsm"
	"quorumlab/sim"
)

// localNetwork simulates a cluster within a single data centre.
var localNetwork = sim.Config{Seed: 1, Network: sim.Network{Latency: sim.Uniform(time.Millisecond, 2*time.Millisecond)}}

// fiveServers returns a five-server cluster that has elected a leader. If judged is set,
// Invariants checks the servers after every event.
func fiveServers(b *testing.B, judged bool) (*sim.World, *raft.Invariants) {
	w := sim.New(localNetwork)
	config := raft.DefaultConfig(ids(5))
	for range config.Servers {
		w.AddServer(func(env node.Env) node.Handler { return raft.New(env, config, rsm.NewKeyValue()) })
	}
	checker := raft.NewInvariants()
	if judged {
		w.Watch(func(id node.ID, h node.Handler) error {
			if s, ok := h.(*raft.Server); ok {
				return checker.Check(id, s)
			}
			return nil
		})
	}
	require.NoError(b, w.Run(2*time.Second))
	require.NotZero(b, w.Leader())
	return w, checker
}

// BenchmarkServing measures simulated seconds per second of CPU time, with five servers and
// ten clients that each issue 100 operations per second. One iteration is a simulated second.
// The "judged" benchmark checks the invariants, and "unjudged" does not. The other two replace
// Raft with stubs: "least" measures the minimum that any protocol needs to store and apply the
// commands, and "simulator" measures the cost of the simulator alone.
//
//	go test ./raft -run '^$' -bench Serving -benchtime 1000x
func BenchmarkServing(b *testing.B) {
	b.Run("judged", func(b *testing.B) {
		w, checker := fiveServers(b, true)
		serve(b, w, w.Leader())
		require.NoError(b, checker.CheckAll())
	})
	b.Run("unjudged", func(b *testing.B) {
		w, _ := fiveServers(b, false)
		serve(b, w, w.Leader())
	})
	without := func(server node.Factory) func(*testing.B) {
		return func(b *testing.B) {
			w := sim.New(localNetwork)
			for range 5 {
				w.AddServer(server)
			}
			serve(b, w, 1)
		}
	}
	b.Run("least", without(func(env node.Env) node.Handler { return &storingStub{stubServer: stubServer{env: env}} }))
	b.Run("simulator", without(func(env node.Env) node.Handler { return &stubServer{env: env} }))
}

// serve runs ten clients for b.N simulated seconds, and reports the simulation speed.
func serve(b *testing.B, w *sim.World, leader node.ID) {
	var clients []*pacedClient
	for i := range 10 {
		w.AddClient(func(env node.Env) node.Handler {
			k := &pacedClient{env: env, leader: leader, first: i, command: rsm.Put("key-01", "value-01")}
			clients = append(clients, k)
			return k
		})
	}
	require.NoError(b, w.Run(w.Now()+time.Second))
	b.ReportAllocs()
	b.ResetTimer()
	began := cputime.Total()
	require.NoError(b, w.Run(w.Now()+time.Duration(b.N)*time.Second))
	took := cputime.Total() - began
	b.StopTimer()
	b.ReportMetric(float64(b.N)/took.Seconds(), "simulated-s/cpu-s")
	for _, k := range clients {
		require.GreaterOrEqual(b, k.answered, 100*b.N)
	}
}

// stubServer sends messages, writes and syncs as often as a Raft server, but does no other
// work. Server 1 acts as the leader.
type stubServer struct {
	env    node.Env
	from   node.ID // sender of the last message
	answer node.Message
}

func (h *stubServer) Start() {}

func (h *stubServer) Receive(from node.ID, m node.Message) {
	switch m.(type) {
	case rsm.Request:
		h.from, h.answer = from, rsm.Reply{Status: rsm.OK}
		h.env.SetTimer(0, 0)
	case raft.AppendEntries:
		h.from, h.answer = from, raft.AppendEntriesReply{}
		h.write()
	}
}

func (h *stubServer) Timeout(node.Timer) {
	h.write()
	for id := range node.ID(4) {
		h.env.Send(id+2, raft.AppendEntries{})
	}
}

func (h *stubServer) Synced(node.Sync, error) { h.env.Send(h.from, h.answer) }

func (h *stubServer) write() {
	h.env.Disk().Append("log", make([]byte, 48))
	h.env.Disk().Sync()
}

// storingStub is a stubServer that also applies each command and logs it with a checksum.
type storingStub struct {
	stubServer
	log      *wal.Log
	sessions *rsm.Sessions
	request  rsm.Request // the most recent request
	record   []byte
}

func (s *storingStub) Start() {
	s.log, _, _ = wal.Open(s.env, "log")
	s.sessions = rsm.NewSessions(rsm.NewKeyValue())
}

func (s *storingStub) Receive(from node.ID, m node.Message) {
	switch m := m.(type) {
	case rsm.Request:
		s.from, s.request = from, m
		s.env.SetTimer(0, 0)
	case raft.AppendEntries:
		s.store(&m.Entries[0].Request, from, raft.AppendEntriesReply{Success: true})
	}
}

func (s *storingStub) Timeout(node.Timer) {
	var m node.Message = raft.AppendEntries{Entries: []raft.Entry{{Request: s.request}}}
	for id := range node.ID(4) {
		s.env.Send(id+2, m)
	}
	s.store(&s.request, s.from, rsm.Reply{Status: rsm.OK})
}

func (s *storingStub) Synced(sync node.Sync, err error) { s.log.Synced(sync, err) }

func (s *storingStub) store(r *rsm.Request, from node.ID, answer node.Message) {
	s.record = r.AppendTo(s.record[:0])
	s.log.Append(s.record)
	s.log.Send(from, answer)
	s.log.Flush()
	s.sessions.Apply(*r)
}

// pacedClient sends 100 requests per second, rotating through ten sessions.
type pacedClient struct {
	env      node.Env
	leader   node.ID
	first    int // index of this client, used to stagger the clients' requests
	asked    int
	answered int
	command  []byte
}

func (k *pacedClient) Start() { k.env.SetTimer(0, time.Duration(k.first)*time.Millisecond) }

func (k *pacedClient) Timeout(node.Timer) {
	session := rsm.ClientID(10*k.first + k.asked%10 + 1)
	k.env.Send(k.leader, rsm.Request{Client: session, Sequence: uint64(k.asked/10 + 1), Command: k.command})
	k.asked++
	k.env.SetTimer(0, 10*time.Millisecond)
}

func (k *pacedClient) Receive(_ node.ID, m node.Message) {
	if m.(rsm.Reply).Status == rsm.OK {
		k.answered++
	}
}

func (k *pacedClient) Synced(node.Sync, error) {}

// BenchmarkElection measures the CPU time that a five-server cluster needs to replace a crashed
// leader. The time to restart the crashed server is excluded.
func BenchmarkElection(b *testing.B) {
	var w *sim.World
	var leader node.ID
	var took time.Duration
	for i := range b.N {
		if i%100 == 0 { // start a new cluster to keep the log short
			w, _ = fiveServers(b, false)
			w.Observe(sim.ObserverFunc(func(e *sim.Event) {
				if _, ok := e.Note.(raft.BecameLeader); ok {
					leader = e.Machine
				}
			}), sim.Noted)
		}
		crashed := w.Leader()
		leader = 0
		began := cputime.Total()
		w.Crash(crashed)
		for leader == 0 {
			w.Step()
		}
		took += cputime.Total() - began
		w.Restart(crashed)
		require.NoError(b, w.Run(w.Now()+time.Second))
	}
	b.ReportMetric(float64(took.Nanoseconds())/float64(b.N), "cpu-ns/election")
}

// With three servers, a 16-byte command costs at most five allocations: the client's request,
// one message shared by the followers, their two responses, and the reply to the client. The
// limit has a small margin for allocations that are amortised over many commands.
func TestAllocationsPerCommand(t *testing.T) {
	testflags.OnlySlow(t)
	for _, outstanding := range []int{1, 16, 256} {
		w := sim.New(sim.Config{Seed: 1, Network: sim.Network{Latency: sim.Constant(time.Millisecond)}})
		config := raft.DefaultConfig(ids(3))
		for range config.Servers {
			w.AddServer(func(env node.Env) node.Handler { return raft.New(env, config, rsm.NewKeyValue()) })
		}
		for w.Leader() == 0 {
			w.Step()
		}
		k := &closedLoopClient{leader: w.Leader(), outstanding: outstanding, command: rsm.Put("key-01", "value01")}
		require.Len(t, k.command, 16)
		w.AddClient(func(env node.Env) node.Handler { k.env = env; return k })
		advance := func() {
			for goal := k.answered + 3000; k.answered < goal; {
				w.Step()
			}
		}
		advance()
		perCommand := testing.AllocsPerRun(1, advance) / 3000
		t.Logf("%d outstanding: %.3f allocations per command", outstanding, perCommand)
		require.LessOrEqual(t, perCommand, 5.05)
	}
}

// closedLoopClient keeps a fixed number of commands outstanding at the leader.
type closedLoopClient struct {
	env                   node.Env
	leader                node.ID
	outstanding, answered int
	command               []byte
}

func (k *closedLoopClient) Start() {
	for i := range k.outstanding {
		k.env.Send(k.leader, rsm.Request{Client: rsm.ClientID(i + 1), Sequence: 1, Command: k.command})
	}
}

func (k *closedLoopClient) Receive(_ node.ID, m node.Message) {
	if r := m.(rsm.Reply); r.Status == rsm.OK {
		k.answered++
		k.env.Send(k.leader, rsm.Request{Client: r.Client, Sequence: r.Sequence + 1, Command: k.command})
	}
}

func (k *closedLoopClient) Timeout(node.Timer)      {}
func (k *closedLoopClient) Synced(node.Sync, error) {}

package etcdraft

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"go.etcd.io/raft/v3"

	"quorumlab/lab"
	"quorumlab/node"
	"quorumlab/rsm"
	"quorumlab/sim"
)

// transferSpy is a server's environment. It panics if the server acknowledges a leadership transfer
// before the library has elected the target. Package lab checks this only for the built-in protocols,
// because other protocols may respond earlier.
type transferSpy struct {
	node.Env
	server       *Server
	won          map[node.ID]uint64 // the latest term in which each server has led; shared by the cluster
	acknowledged func()
}

func (spy transferSpy) Send(to node.ID, m node.Message) {
	if spy.server.leads || spy.server.raft.BasicStatus().RaftState == raft.StateLeader {
		spy.won[spy.ID()] = spy.server.term
	}
	if reply, ok := m.(rsm.AdminReply); ok && reply.Status == rsm.OK {
		target := spy.server.transfer.to
		if reply.Leader == spy.ID() {
			target = spy.ID()
		}
		if reply.Leader != target || spy.won[target] < spy.won[spy.ID()] {
			panic(fmt.Sprintf("S%d acknowledged a transfer to S%d, which has not won", spy.ID(), target))
		}
		spy.acknowledged()
	}
	spy.Env.Send(to, m)
}

// spiedProtocol is like Protocol, but gives each server a transferSpy.
func spiedProtocol(acknowledged func()) lab.Protocol {
	p := Protocol()
	plain := p.Server
	p.Server = func(servers []node.ID, machine func() rsm.StateMachine, settings lab.Settings) node.Factory {
		factory, won := plain(servers, machine, settings), make(map[node.ID]uint64)
		return func(env node.Env) node.Handler {
			s := factory(env).(*Server)
			s.env = transferSpy{env, s, won, acknowledged}
			return s
		}
	}
	return p
}

func TestTransfersInSwarm(t *testing.T) {
	swarm, err := lab.SwarmScenario(map[string]string{"transfers": "200ms", "theme": ""})
	require.NoError(t, err)
	acknowledged := 0
	p := spiedProtocol(func() { acknowledged++ })
	for seed := uint64(1); seed <= 20; seed++ {
		r := lab.Run(swarm, p, seed)
		require.NoError(t, r.Err)
		require.Empty(t, r.Violation, "seed %d", seed)
	}
	assert.Greater(t, acknowledged, 20)
}

// requester is a client that records the responses to its requests.
type requester struct {
	env     node.Env
	replies []rsm.AdminReply
}

func (r *requester) Start() {}
func (r *requester) Receive(_ node.ID, m node.Message) {
	r.replies = append(r.replies, m.(rsm.AdminReply))
}
func (r *requester) Timeout(node.Timer)      {}
func (r *requester) Synced(node.Sync, error) {}

// The target fails at a random point of the transfer, sometimes with the third server, so that there is
// no next leader. Each implementation must respond once to each of two administrators, and all three
// must produce the same kinds of response.
func TestTransferToFailingServer(t *testing.T) {
	const ms = time.Millisecond
	for _, p := range []lab.Protocol{spiedProtocol(func() {}), lab.Raft, lab.Paxos} {
		outcomes := make(map[rsm.Status]int)
		for seed := range uint64(100) {
			r, delay := rand.New(rand.NewPCG(seed, 1)), sim.Uniform(ms/2, 3*ms/2)
			w := sim.New(sim.Config{Seed: seed, Network: sim.Network{Latency: delay}, Disk: sim.DiskTiming{Sync: delay}})
			factory := p.Server([]node.ID{1, 2, 3}, func() rsm.StateMachine { return rsm.NewCounter() }, lab.Settings{})
			for range 3 {
				w.AddServer(factory)
			}
			admins := []*requester{{}, {}}
			for _, admin := range admins {
				w.AddClient(func(env node.Env) node.Handler { admin.env = env; return admin })
			}
			require.NoError(t, w.Run(2*time.Second))
			leader := w.Leader()
			target, targetLed := leader%3+1, false
			w.Watch(func(id node.ID, _ node.Handler) error {
				targetLed = targetLed || w.Leader() == target
				return nil
			})
			for _, admin := range admins {
				admin.env.Send(leader, rsm.TransferLeadership{To: target})
			}
			failed := []node.ID{target, target%3 + 1}[:1+r.IntN(2)]
			at := w.Now() + time.Duration(r.IntN(15_000))*time.Microsecond
			w.InjectMore(sim.Schedule{sim.Crash{Span: sim.Between(at, 0), Target: sim.Machines(failed...)}})
			require.NoError(t, w.Run(5*time.Second))
			for _, admin := range admins {
				require.Len(t, admin.replies, 1, "%s, seed %d", p.Name, seed)
				require.True(t, targetLed || admin.replies[0].Status != rsm.OK, "%s, seed %d", p.Name, seed)
				outcomes[admin.replies[0].Status]++
			}
		}
		t.Log(p.Name, outcomes)
		for _, status := range []rsm.Status{rsm.OK, rsm.NotLeader, rsm.Refused} {
			assert.Positive(t, outcomes[status], "%s: no transfer ended with %v", p.Name, status)
		}
	}
}

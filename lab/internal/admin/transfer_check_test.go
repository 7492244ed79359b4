package admin

import (
	"errors"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/testing/testflags"
	"quorumlab/lab/internal/schedules"
	"quorumlab/lab/workload"
	"quorumlab/node"
	"quorumlab/paxos"
	"quorumlab/raft"
	"quorumlab/rsm"
	"quorumlab/sim"
)

const ms = time.Millisecond

var protocols = map[string]func(env node.Env, members []node.ID) node.Handler{
	"raft": func(env node.Env, members []node.ID) node.Handler {
		return raft.New(env, raft.DefaultConfig(members), rsm.NewCounter())
	},
	"paxos": func(env node.Env, members []node.ID) node.Handler {
		return paxos.New(env, paxos.DefaultConfig(members), rsm.NewCounter())
	},
}

// requester is a client that records the responses to its administrative requests.
type requester struct {
	workload.Idle
	env     node.Env
	replies []rsm.AdminReply
}

func (r *requester) Receive(_ node.ID, m node.Message) {
	if reply, ok := m.(rsm.AdminReply); ok {
		r.replies = append(r.replies, reply)
	}
}

func addRequester(w *sim.World) *requester {
	r := new(requester)
	w.AddClient(func(env node.Env) node.Handler { r.env = env; return r })
	return r
}

// checkedWorld returns a world whose servers are watched by a TransferCheck.
func checkedWorld(config sim.Config, servers int, server func(node.Env, []node.ID) node.Handler) *sim.World {
	w := sim.New(config)
	for range servers {
		w.AddServer(func(env node.Env) node.Handler { return server(env, schedules.Servers(servers)) })
	}
	check := NewTransferCheck(w, servers)
	check.ExpectRequests()
	w.Watch(func(id node.ID, h node.Handler) error {
		if int(id) > servers {
			return nil
		}
		return check.Check(id, h)
	})
	return w
}

// puppet is a server whose leadership and responses are set by the test.
type puppet struct {
	workload.Idle
	env  node.Env
	term uint64 // zero unless the server leads
}

func (p *puppet) Leads() (term uint64, leads bool) { return p.term, p.term != 0 }

func TestTransferCheck(t *testing.T) {
	for name, test := range map[string]struct {
		request   node.Message
		targetLed uint64 // the term in which S2 led; S1 leads term 5
		named     node.ID
		violation string
	}{
		"target won":             {rsm.TransferLeadership{To: 2}, 6, 2, ""},
		"chosen target won":      {rsm.TransferLeadership{}, 6, 2, ""},
		"target is the leader":   {rsm.TransferLeadership{To: 1}, 0, 1, ""},
		"change without an ID":   {rsm.ChangeMembership{}, 0, 0, ""},
		"target never led":       {rsm.TransferLeadership{To: 2}, 0, 2, "S2 has won no election since S1 became the leader"},
		"target led earlier":     {rsm.TransferLeadership{To: 2}, 4, 2, "S2 has won no election since S1 became the leader"},
		"another server won":     {rsm.TransferLeadership{To: 3}, 6, 2, "to S2, which no client had requested"},
		"next leader is unknown": {rsm.TransferLeadership{To: 2}, 0, 0, "without knowing the next leader"},
	} {
		t.Run(name, func(t *testing.T) {
			w := checkedWorld(sim.Config{}, 3, func(env node.Env, _ []node.ID) node.Handler {
				return &puppet{env: env, term: map[node.ID]uint64{1: 5, 2: test.targetLed}[env.ID()]}
			})
			admin := addRequester(w)
			require.NoError(t, w.Run(ms))
			admin.env.Send(1, test.request)
			require.NoError(t, w.Run(time.Second))
			leader := w.Handler(1).(*puppet)
			leader.env.Send(admin.env.ID(), rsm.AdminReply{Status: rsm.OK, Leader: test.named})
			leader.env.SetTimer(0, 0) // the check reports after the next call
			err := w.Run(2 * time.Second)
			if test.violation == "" {
				require.NoError(t, err)
				return
			}
			v, ok := errors.AsType[*node.Violation](err)
			require.True(t, ok, "%v", err)
			assert.Equal(t, TransferInvariant.Name, v.Invariant)
			assert.Contains(t, v.Detail, test.violation)
		})
	}
}

// runTransfer makes two administrators request the same transfer, while the given faults occur. It
// returns the first one's response, and whether the target was the next leader.
func runTransfer(t *testing.T, w *sim.World, servers int, isBusy bool, faults func(leader, target node.ID) sim.Schedule) (rsm.Status, bool) {
	admins := []*requester{addRequester(w), addRequester(w)}
	require.NoError(t, w.Run(10*time.Second))
	leader := w.Leader()
	require.NotZero(t, leader)
	target, next := leader%node.ID(servers)+1, node.ID(0)
	w.Observe(sim.ObserverFunc(func(e *sim.Event) {
		switch e.Note.(type) {
		case raft.BecameLeader, paxos.BecameLeader:
			if next == 0 {
				next = e.Machine
			}
		}
	}))
	for i := 0; isBusy && i < 50; i++ {
		write := rsm.Request{Client: rsm.ClientID(i + 1), Sequence: 1, Command: rsm.Add(1)}
		w.At(w.Now()+time.Duration(i)*2*ms, func() { admins[0].env.Send(leader, write) })
	}
	for _, admin := range admins {
		admin.env.Send(leader, rsm.TransferLeadership{To: target})
	}
	w.InjectMore(faults(leader, target))
	require.NoError(t, w.Run(w.Now()+4*time.Second))
	for _, admin := range admins {
		require.Len(t, admin.replies, 1, "the leader stays up, so it must respond exactly once")
	}
	return admins[0].replies[0].Status, next == target
}

func TestTransferUnderFaults(t *testing.T) {
	testflags.OnlySlow(t)
	for name, server := range protocols {
		outcomes := make(map[rsm.Status]int)
		for seed := range uint64(300) {
			r := rand.New(rand.NewPCG(seed, 1))
			servers, delay := 3+2*r.IntN(2), sim.Uniform(ms/2, 3*ms/2)
			w := checkedWorld(sim.Config{Seed: seed, Network: sim.Network{Latency: delay}, Disk: sim.DiskTiming{Sync: delay}}, servers, server)
			status, _ := runTransfer(t, w, servers, r.IntN(2) == 0, func(leader, target node.ID) (faults sim.Schedule) {
				for range 1 + r.IntN(2) {
					from := w.Now() + 2*ms + time.Duration(r.IntN(8000))*time.Microsecond
					span := sim.Between(from, from+[]time.Duration{20 * ms, 250 * ms, 2 * time.Second}[r.IntN(3)])
					anyone := sim.Machine([]node.ID{leader, target, target%node.ID(servers) + 1}[r.IntN(3)])
					faults = append(faults, []sim.Fault{
						sim.Crash{Span: span, Target: sim.Machine(target)},
						sim.Partition{Span: span, Side: anyone},
						sim.Pause{Span: span, Target: anyone},
						sim.SlowDisk{Span: span, Target: anyone, PerSync: sim.Constant(200 * ms)},
						sim.Partition{Span: sim.Between(from, 0), Side: sim.Machine(leader)}, // it never hears from a successor
					}[r.IntN(5)])
				}
				return faults
			})
			outcomes[status]++
		}
		for _, status := range []rsm.Status{rsm.OK, rsm.NotLeader, rsm.Refused} {
			assert.Positive(t, outcomes[status], "%s: no transfer ended with %v", name, status)
		}
	}
}

// The former leader must wait long enough for an election on a slow network.
func TestSuccessfulTransferIsAcknowledged(t *testing.T) {
	testflags.OnlySlow(t)
	for name, server := range protocols {
		for _, latency := range []time.Duration{ms, 20 * ms, 50 * ms} {
			won := 0
			for seed := range uint64(20) {
				network := sim.Network{Latency: sim.Uniform(latency/2, 3*latency/2)}
				w := checkedWorld(sim.Config{Seed: seed, Network: network, Disk: sim.DiskTiming{Sync: sim.Constant(latency)}}, 3, server)
				status, targetWon := runTransfer(t, w, 3, false, func(_, _ node.ID) sim.Schedule { return nil })
				if targetWon {
					won++
					assert.Equal(t, rsm.OK, status, "%s, latency %v, seed %d", name, latency, seed)
				}
			}
			assert.Greater(t, won, 15, "%s, latency %v", name, latency)
		}
	}
}

package paxos_test

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"quorumlab/internal/testing/testflags"
	"quorumlab/node"
	"quorumlab/paxos"
	"quorumlab/rsm"
	"quorumlab/sim"
)

// closedLoopClient keeps a fixed number of 16-byte commands outstanding at a server.
type closedLoopClient struct {
	env         node.Env
	to          node.ID
	outstanding int
	answered    int
}

var sixteenBytes = rsm.Put("key-1", "value-01")

func (l *closedLoopClient) Start() {
	for i := range l.outstanding {
		l.env.Send(l.to, rsm.Request{Client: rsm.ClientID(i + 1), Sequence: 1, Command: sixteenBytes})
	}
}

func (l *closedLoopClient) Receive(from node.ID, m node.Message) {
	reply := m.(rsm.Reply)
	l.answered++
	l.env.Send(from, rsm.Request{Client: reply.Client, Sequence: reply.Sequence + 1, Command: sixteenBytes})
}

func (l *closedLoopClient) Timeout(node.Timer)      {}
func (l *closedLoopClient) Synced(node.Sync, error) {}

// A command costs five allocations across all machines, including the client: one per message, with
// a single Accept shared by both followers. Amortised allocations add a small margin. Concurrent
// commands cost less, because they share messages.
func TestAllocationsPerCommand(t *testing.T) {
	testflags.OnlySlow(t)
	require.Len(t, sixteenBytes, 16)
	for outstanding, allowed := range map[int]float64{1: 5.05, 16: 3, 256: 3} {
		t.Run(fmt.Sprintf("%d outstanding", outstanding), func(t *testing.T) {
			w := sim.New(sim.Config{Network: sim.Network{Latency: sim.Constant(ms)}})
			servers := []node.ID{1, 2, 3}
			for range servers {
				w.AddServer(func(env node.Env) node.Handler {
					return paxos.New(env, paxos.DefaultConfig(servers), rsm.NewKeyValue())
				})
			}
			for w.Leader() == 0 {
				w.Step()
			}
			load := &closedLoopClient{to: w.Leader(), outstanding: outstanding}
			w.AddClient(func(env node.Env) node.Handler {
				load.env = env
				return load
			})
			const commands = 3000
			run := func() {
				for goal := load.answered + commands; load.answered < goal; {
					w.Step()
				}
			}
			run()
			n := testing.AllocsPerRun(1, run) / commands
			t.Log(n)
			require.LessOrEqual(t, n, allowed)
		})
	}
}

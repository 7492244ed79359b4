package stalls

import (
	"math/rand/v2"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"quorumlab/internal/testing/testflags"
	"quorumlab/node"
	"quorumlab/raft"
	"quorumlab/rsm"
	"quorumlab/sim"
)

func TestLeaderRefusesTransferToItselfDuringTransfer(t *testing.T) {
	for _, protocol := range protocols {
		c := start(t, setup{protocol: protocol, seed: 1, members: 3})
		old, target := c.Leader(), c.followers()[0]
		c.send(rsm.TransferLeadership{To: target})
		c.wait(2 * ms)
		c.send(rsm.TransferLeadership{To: old})
		c.wait(second)
		require.Equal(t, []rsm.AdminReply{
			{Status: rsm.Refused, Leader: old, Reason: "another hand-over is under way"},
			{Status: rsm.OK, Leader: target},
		}, c.admin, protocol)
	}
}

// A membership change and a transfer reach a healthy Raft cluster within a few milliseconds, in either
// order. Clients must not wait for an election timeout.
func TestChangeDoesNotSpoilTransfer(t *testing.T) {
	// Each function returns the new members. The transfer's target is f[0].
	for name, members := range map[string]func(leader node.ID, f []node.ID) []node.ID{
		"remove one":        func(leader node.ID, f []node.ID) []node.ID { return []node.ID{leader, f[0], f[1], f[2]} },
		"remove two":        func(leader node.ID, f []node.ID) []node.ID { return []node.ID{leader, f[0], f[1]} },
		"remove the leader": func(_ node.ID, f []node.ID) []node.ID { return f[:3] },
		"remove the target": func(leader node.ID, f []node.ID) []node.ID { return []node.ID{leader, f[1], f[2]} },
		"add one":           func(node.ID, []node.ID) []node.ID { return ids(6) },
	} {
		t.Run(name, func(t *testing.T) {
			steps := testflags.Amount[uint64](10, 100)
			for seed := range steps {
				c := start(t, setup{protocol: "raft", seed: seed + 1, members: 5, spares: 1})
				leader, f := c.Leader(), c.followers()
				change := rsm.ChangeMembership{ID: 1, Servers: members(leader, f)}
				c.At(c.Now()+2*ms, func() { c.client.Send(leader, change) })
				c.wait(time.Duration(seed) * 10 * ms / time.Duration(steps))
				c.send(rsm.TransferLeadership{To: f[0]})
				c.wait(20 * ms)
				c.awaitWrite(100 * ms)
			}
		})
	}
}

// administrator sends one request, and records the responses.
type administrator struct {
	env     node.Env
	request node.Message
	to      node.ID
	replies []node.Message
}

func (a *administrator) Start()                            { a.env.Send(a.to, a.request) }
func (a *administrator) Receive(_ node.ID, m node.Message) { a.replies = append(a.replies, m) }
func (a *administrator) Timeout(node.Timer)                {}
func (a *administrator) Synced(node.Sync, error)           {}

// addAdministrator adds a client that requests a random transfer or membership change among five servers.
func (c *cluster) addAdministrator(r *rand.Rand, id uint64) *administrator {
	a := &administrator{to: max(c.Leader(), 1), request: rsm.TransferLeadership{To: node.ID(r.IntN(6))}}
	if r.IntN(2) == 0 {
		servers := ids(5)
		r.Shuffle(5, func(i, j int) { servers[i], servers[j] = servers[j], servers[i] })
		a.request = rsm.ChangeMembership{ID: id, Servers: servers[:3+r.IntN(3)]}
	}
	c.AddClient(func(env node.Env) node.Handler {
		a.env = env
		return a
	})
	return a
}

// Bursts of transfers and changes meet message loss and partitions. No server crashes, so each request
// must receive exactly one response.
func TestOverlappingRequestsReceiveOneResponse(t *testing.T) {
	for _, protocol := range protocols {
		for seed := range testflags.Amount[uint64](3, 60) {
			r := rand.New(rand.NewPCG(seed, 1))
			c := start(t, setup{protocol: protocol, seed: seed + 1, members: 3, spares: 2})
			if r.IntN(2) == 0 {
				c.drops = func(_, to node.ID, _ node.Message) bool { return to <= 5 && r.IntN(10) == 0 }
			}
			var all []*administrator
			for range 8 {
				heal := func() {}
				if r.IntN(4) == 0 {
					heal = c.Begin(sim.Partition{Side: sim.Machine(node.ID(1 + r.IntN(5)))})
				}
				for range 4 {
					all = append(all, c.addAdministrator(r, uint64(len(all)+1)))
					c.put("x", 1)
					c.wait(time.Duration(r.IntN(4000)) * time.Microsecond)
				}
				c.wait(500 * ms)
				heal()
			}
			c.drops = nil
			c.wait(5 * second)
			for _, a := range all {
				require.Len(t, a.replies, 1, "%s, seed %d: %v to S%d", protocol, c.seed, a.request, a.to)
			}
			c.awaitWrite(5 * second)
		}
	}
}

// persistentAdministrator repeats its request after every response.
type persistentAdministrator struct{ administrator }

func (a *persistentAdministrator) Receive(node.ID, node.Message) { a.Start() }

// One administrator replaces a crashed server, while another keeps requesting a transfer to that server.
func TestFailedTransfersDoNotStarveChange(t *testing.T) {
	for _, protocol := range protocols {
		for _, rounds := range []int{1, 10} {
			c := start(t, setup{protocol: protocol, seed: 1, members: 3, spares: 1, raft: func(c *raft.Config) { c.LearningRounds = rounds }})
			leader, f := c.Leader(), c.followers()
			c.Crash(f[0])
			c.send(rsm.ChangeMembership{ID: 1, Servers: []node.ID{leader, f[1], 4}})
			c.wait(2 * ms)
			c.AddClient(func(env node.Env) node.Handler {
				return &persistentAdministrator{administrator{env: env, to: leader, request: rsm.TransferLeadership{To: f[0]}}}
			})
			c.await("a response to the change", second, func() bool { return len(c.admin) > 0 })
			require.Equal(t, rsm.OK, c.admin[0].Status, "%s: %v", protocol, c.admin[0])
		}
	}
}

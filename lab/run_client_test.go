package lab_test

import (
	"math/rand/v2"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/testing/testflags"
	"quorumlab/lab"
	"quorumlab/node"
	"quorumlab/rsm"
	"quorumlab/sim"
)

// stale is a server with a fixed, possibly wrong, view of who the leader is. It serves requests
// if it considers itself the leader, and otherwise redirects them. If silent is set, it ignores
// all requests.
type stale struct {
	env    node.Env
	leader node.ID // zero if unknown
	silent bool
	store  *rsm.Executor
}

func (s *stale) Start()                  { s.store = rsm.NewExecutor(s.env, rsm.NewKeyValue()) }
func (s *stale) Timeout(node.Timer)      {}
func (s *stale) Synced(node.Sync, error) {}
func (s *stale) Leads() (uint64, bool)   { return 1, s.leader == s.env.ID() }
func (s *stale) Receive(from node.ID, m node.Message) {
	r, ok := m.(rsm.Request)
	switch {
	case !ok || s.silent:
	case s.leader != s.env.ID():
		s.store.Redirect(from, r, s.leader)
	case s.store.Admit(from, r):
		s.store.Apply(r)
	}
}

// Clients must find the leader even if every other server redirects them to the wrong server,
// knows of no leader, or does not respond.
func TestClientsTryEveryServer(t *testing.T) {
	testflags.OnlySlow(t)
	const servers = 6
	for seed := range uint64(100) {
		r := rand.New(rand.NewPCG(seed, 1))
		leader := node.ID(1 + r.IntN(servers))
		views := make([]stale, servers+1)
		for id := range views {
			views[id] = stale{leader: node.ID(r.IntN(servers + 1)), silent: r.IntN(6) == 0}
			if views[id].leader == leader || views[id].leader == node.ID(id) {
				views[id].leader = 0 // no other server knows the real leader
			}
		}
		views[leader] = stale{leader: leader}
		s, err := lab.ByName("steady")
		require.NoError(t, err)
		s.Servers = servers
		s.Faults = func(*rand.Rand, int) sim.Schedule { return nil }
		p := lab.Protocol{Name: "stale", Server: func([]node.ID, func() rsm.StateMachine, lab.Settings) node.Factory {
			return func(env node.Env) node.Handler {
				v := views[env.ID()]
				v.env = env
				return &v
			}
		}}
		result := lab.Run(s, p, seed)
		require.Empty(t, result.Violation, "seed %d: S%d leads, views %+v", seed, leader, views[1:])
		assert.Zero(t, result.Summary().Operations.Unknown)
	}
}

// If the maxPause setting is positive, a client that cannot find a leader retries less and less
// often.
func TestClientBackoffGrowsWithoutLeader(t *testing.T) {
	testflags.OnlySlow(t)
	requests := func(longest string) int {
		s, err := lab.SwarmScenario(map[string]string{
			"maxPause": longest, "theme": "", "clients": "1", "openRate": "0", "patient": "false", "changes": "0s", "transfers": "0s",
		})
		require.NoError(t, err)
		p := lab.Protocol{Name: "leaderless", Server: func([]node.ID, func() rsm.StateMachine, lab.Settings) node.Factory {
			return func(env node.Env) node.Handler { return &stale{env: env} }
		}}
		r := lab.Run(s.WithFaults(nil), p, 1)
		require.Equal(t, lab.Live, r.Failure.Judge, r.Violation)
		return r.Stats.MessagesDelivered
	}
	equal, growing := requests("0s"), requests("100ms")
	assert.Less(t, growing, equal/2)
}

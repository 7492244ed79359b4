package lab

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"quorumlab/internal/testing/testflags"
	"quorumlab/lab/internal/schedules"
	"quorumlab/node"
	"quorumlab/rsm"
	"quorumlab/sim"
)

// A leader lasts as long as it is of use: no server that comes back, and none that is slow
// or heard in one direction only, makes the others replace a leader that a quorum hears.
func TestReturningServersDoNotDeposeTheLeader(t *testing.T) {
	testflags.OnlySlow(t)
	const s = sim.Duration(time.Second)
	span := sim.Span{Start: 2 * s, End: 3 * s}
	cut := func(side sim.Target, direction sim.Direction) sim.Schedule {
		return sim.Schedule{sim.Partition{Span: span, Side: side, Direction: direction}}
	}
	const before, after = 2 * time.Second, 3 * time.Second
	for _, test := range []struct {
		name    string
		servers int
		from    time.Duration // when to look who leads: from then on that server has to
		faults  func(leader, first, second sim.Target) sim.Schedule
	}{
		{"leader and follower cut off", 5, after, func(l, a, _ sim.Target) sim.Schedule { return cut(l+"+"+a, "") }},
		{"leader cut off", 3, after, func(l, _, _ sim.Target) sim.Schedule { return cut(l, "") }},
		{"leader crashes", 3, after, func(l, _, _ sim.Target) sim.Schedule { return sim.Schedule{sim.Crash{Span: span, Target: l}} }},
		{"leader pauses", 3, after, func(l, _, _ sim.Target) sim.Schedule { return sim.Schedule{sim.Pause{Span: span, Target: l}} }},
		{"leader and follower pause", 5, after, func(l, a, _ sim.Target) sim.Schedule { return sim.Schedule{sim.Pause{Span: span, Target: l + "+" + a}} }},
		{"two followers cut off", 5, before, func(_, a, b sim.Target) sim.Schedule { return cut(a+"+"+b, "") }},
		{"follower cut off", 3, before, func(_, a, _ sim.Target) sim.Schedule { return cut(a, "") }},
		{"follower cannot hear", 3, before, func(_, a, _ sim.Target) sim.Schedule { return cut(a, sim.Inward) }},
		{"follower cannot be heard", 3, before, func(_, a, _ sim.Target) sim.Schedule { return cut(a, sim.Outward) }},
		{"two followers cannot hear", 5, before, func(_, a, b sim.Target) sim.Schedule {
			return sim.Schedule{sim.Partition{Span: span, Side: a + "+" + b, Direction: sim.Inward}}
		}},
		{"two followers cannot hear the leader", 5, before, func(l, a, b sim.Target) sim.Schedule {
			return sim.Schedule{sim.Partition{Span: span, Side: a + "+" + b, Other: l}}
		}},
		{"follower pauses", 3, before, func(_, a, _ sim.Target) sim.Schedule { return sim.Schedule{sim.Pause{Span: span, Target: a}} }},
		{"follower crashes", 3, before, func(_, a, _ sim.Target) sim.Schedule { return sim.Schedule{sim.Crash{Span: span, Target: a}} }},
		{"follower cannot hear while the other restarts", 3, before, func(_, a, b sim.Target) sim.Schedule {
			return append(cut(a, sim.Inward), sim.Crash{Span: sim.Span{Start: 2*s + s/2, End: 2*s + s/2 + s/100}, Target: b})
		}},
		{"follower is slow", 3, before, func(_, a, _ sim.Target) sim.Schedule {
			return sim.Schedule{sim.SlowCPU{Span: span, Target: a, PerMessage: sim.Constant(100 * time.Millisecond)}}
		}},
	} {
		for _, p := range []Protocol{Raft, Paxos} {
			t.Run(fmt.Sprintf("%s/%s", test.name, p.Name), func(t *testing.T) {
				deposed, seeds := 0, uint64(200)
				for seed := range seeds {
					w := sim.New(sim.Config{Seed: seed, Network: localNetwork().Network, Disk: localNetwork().Disk})
					servers := schedules.Servers(test.servers)
					factory := p.Server(servers, func() rsm.StateMachine { return rsm.NewKeyValue() }, Settings{})
					for range servers {
						w.AddServer(factory)
					}
					require.NoError(t, w.Run(1900*time.Millisecond))
					leader := w.Leader()
					other := func(i int) sim.Target { return sim.Machine((leader+node.ID(i)-1)%node.ID(test.servers) + 1) }
					w.Inject(test.faults(sim.Machine(leader), other(1), other(2)))
					require.NoError(t, w.Run(test.from))
					working, ok := w.Handler(w.Leader()).(node.Leader)
					require.True(t, ok)
					term, _ := working.Leads()
					require.NoError(t, w.Run(6*time.Second))
					if now, leads := working.Leads(); !leads || now != term {
						deposed++
					}
				}
				require.Zero(t, deposed, "of %d", seeds)
			})
		}
	}
}

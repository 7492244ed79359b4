package lab

import (
	"fmt"
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/simulation/runrecord"
	"quorumlab/internal/testing/testflags"
	"quorumlab/lab/internal/schedules"
	"quorumlab/lab/internal/swarm"
	"quorumlab/linearizability"
	"quorumlab/node"
	"quorumlab/paxos"
	"quorumlab/raft"
	"quorumlab/rsm"
	"quorumlab/sim"
)

func TestMostDown(t *testing.T) {
	for _, c := range []struct {
		g               Guarantees
		one, four, five int // expected results for clusters of one, four and five servers
	}{
		{Guarantees{}, 1, 4, 5},
		{Guarantees{NoDisk: true}, 0, 1, 2},
		{Guarantees{MaxDown: Minority}, 0, 1, 2},
		{Guarantees{MaxDown: 1}, 1, 1, 1},
		{Guarantees{MaxDown: 1, NoDisk: true}, 0, 1, 1},
		{Guarantees{MaxDown: NoServer}, 0, 0, 0},
	} {
		assert.Equal(t, []int{c.one, c.four, c.five}, []int{c.g.MostDown(1), c.g.MostDown(4), c.g.MostDown(5)}, "%+v", c.g)
	}
}

// For any schedule that the swarm generates, the limited schedule must stop no more servers than the
// guarantees allow, and limiting it a second time must change nothing.
func TestSwarmSchedulesRespectMaxDown(t *testing.T) {
	testflags.OnlySlow(t)
	s := namedSwarm()
	stopping := 0
	for seed := range uint64(300) {
		drawn := s.shownFor(seed)
		for _, g := range []Guarantees{{NoDisk: true}, {MaxDown: 1}, {MaxDown: NoServer}} {
			limited := planOf(drawn, Protocol{Guarantees: g}, seed)
			schedule := limited.schedule
			require.NoError(t, schedule.ValidateFor(drawn.Servers+drawn.Spares, len(drawn.Clients)), "seed %d", seed)
			var stopped []node.ID
			other := 0
			for _, f := range schedule {
				by := schedules.ServersIn(sim.TraitsOf(f).Stops, drawn.Servers)
				stopped, other = append(stopped, by.Named...), other+by.Other
				require.False(t, g.NoDisk && schedules.IsDiskFault(f), "%v", f)
			}
			slices.Sort(stopped)
			stopped = slices.Compact(stopped)
			require.LessOrEqual(t, len(stopped)+other, g.MostDown(drawn.Servers), "seed %d, %+v: %v", seed, g, schedule)
			stopping += len(stopped)
			if target, heals := schedules.HealedTarget(schedule); heals {
				for _, id := range schedules.Servers(drawn.Servers) {
					_, lost := schedules.LostMachines(schedule)[id]
					require.True(t, lost || target.Includes(sim.All) || target.Includes(sim.Machine(id)), "seed %d: %s is not healed", seed, target)
				}
			}
			limited.Faults = func(*rand.Rand, int) sim.Schedule { return schedule }
			require.True(t, reflect.DeepEqual(schedule, g.limit(limited.schedule, limited.Servers, limited.Spares, faultStream(seed+1))), "seed %d", seed)
		}
	}
	assert.Greater(t, stopping, 300)
}

// If a schedule contains only crashes, different servers may crash one after another. A crash that
// targets too many servers is narrowed to fewer.
func TestLimitDownRetargetsCrashes(t *testing.T) {
	crash := func(target sim.Target, from, to time.Duration) sim.Fault {
		return sim.Crash{Span: sim.Between(from*time.Millisecond, to*time.Millisecond), Target: target}
	}
	limited := func(schedule ...sim.Fault) sim.Schedule {
		return schedules.LimitDown(schedule, 1, 3, rand.New(rand.NewPCG(1, 1)))
	}
	apart := sim.Schedule{crash(sim.Leader, 1000, 2000), crash(sim.Follower, 2500, 3000)}
	assert.Equal(t, apart, limited(apart...))
	assert.Equal(t, sim.Schedule{crash(sim.Minority, 1000, 2000)}, limited(crash(sim.All, 1000, 2000)))
	deposed := limited(swarm.Deafen(Swarm{Theme: Deposed}, 0, time.Second)...)
	assert.Len(t, deposed, 2, "a permanently partitioned server must count as down: %v", deposed)
	close := limited(crash(sim.Leader, 1000, 2000), crash(sim.Follower, 2499, 3000))
	require.Len(t, close, 2)
	assert.Equal(t, close[0].(sim.Crash).Target, close[1].(sim.Crash).Target, "both crashes must target the same server, because it may still be recovering")
}

// The message types and files that each protocol lists as fault targets must exist.
func TestFaultTargetsExist(t *testing.T) {
	s, err := ByName("steady")
	require.NoError(t, err)
	s.Settings.SnapshotEvery = 20
	for _, c := range []struct {
		protocol Protocol
		targets  node.FaultTargets
	}{{Raft, raft.FaultTargets()}, {Paxos, paxos.FaultTargets()}} {
		var world *sim.World
		var disk node.Disk
		p := c.protocol
		p.Server = func(servers []node.ID, machine func() rsm.StateMachine, settings Settings) node.Factory {
			factory := c.protocol.Server(servers, machine, settings)
			return func(env node.Env) node.Handler {
				if env.ID() == 1 {
					disk = env.Disk()
				}
				return factory(env)
			}
		}
		_, err := Measure(s, p, 1, func(w *sim.World) { world = w })
		require.NoError(t, err)
		types := world.Handler(1).(node.MessageLister).MessageTypes()
		for purpose, names := range c.targets.Messages {
			if c.protocol.Name == "raft" && node.Purpose(purpose) == node.Alive {
				assert.Empty(t, names, "Raft has no separate heartbeat response")
				continue
			}
			for name := range strings.SplitSeq(names, "+") {
				assert.True(t, slices.Contains(types, name), fmt.Sprintf("%s, purpose %d: %q", c.protocol.Name, purpose, name))
			}
		}
		for _, file := range c.targets.Files {
			_, err := disk.Read(file)
			assert.NoError(t, err, "%s: %s", c.protocol.Name, file)
		}
	}
}

// A protocol is recognised as built-in by its Server function, not by its name. A user's protocol
// must therefore have its message types discovered even if it is named "raft".
func TestBuiltInProtocolIsIdentifiedByServerFunction(t *testing.T) {
	renamed, replaced := Raft, Raft
	renamed.Name = "mine"
	replaced.Server = Paxos.Server
	assert.True(t, renamed.is(Raft))
	assert.False(t, renamed.is(Paxos))
	assert.False(t, replaced.isBuiltIn())

	fingerprints := func(name string) (all []uint64) {
		own := Protocol{Name: name, Server: viewstamped.Server, Guarantees: viewstamped.Guarantees}
		var lock sync.Mutex
		Test(t, Scenario{Protocols: []Protocol{own}, Servers: 3, Seeds: 4, Set: map[string]string{"byType": "500ms/300ms"}, Bites: func(r *Result) error {
			lock.Lock()
			defer lock.Unlock()
			all = append(all, r.Fingerprint)
			return nil
		}})
		return all
	}
	assert.ElementsMatch(t, fingerprints("mine"), fingerprints("raft"))
}

// This test enables candidate backoff, so that the rarely used timers and messages also occur.
func TestProtocolTimersAndMessagesHaveNames(t *testing.T) {
	testflags.OnlySlow(t)
	for _, p := range Protocols() {
		for seed := range uint64(4) {
			c := swarm.DrawSwarm(seed)
			require.NoError(t, c.Set("candidateBackoff", "true"))
			r := Run(swarmScenario(c, seed), p, seed)
			o := r.Overview()
			all := r.CloseUp(1, uint64(len(o.Times)))
			for i, e := range all.Events {
				if e.Kind == sim.Expired && int(e.Machine) <= all.Servers {
					require.NotRegexp(t, `^timer \d`, all.Timers[i], p.Name)
				}
				if e.Kind == sim.Sent && strings.HasPrefix(fmt.Sprintf("%T", e.Message), p.Name+".") {
					require.Contains(t, o.MessageTypes(), MessageName(e.Message), p.Name)
				}
			}
			require.NotEmpty(t, all.Legend.Replies, p.Name)
			require.Subset(t, o.MessageTypes(), all.Legend.Replies, p.Name)
			for _, f := range all.Legend.Fields {
				described := func(s runrecord.ServerState) bool {
					return strings.Contains(s.Text, f.Name+"=") || strings.Contains(s.Text, f.Name+" ")
				}
				require.True(t, slices.ContainsFunc(all.States, described), "%s: no server's state includes the legend field %q", p.Name, f.Name)
			}
		}
	}
}

func TestInvalidConfigIsNotReportedAsViolation(t *testing.T) {
	factories := map[string]node.Factory{
		"HeartbeatInterval": func(env node.Env) node.Handler {
			config := raft.DefaultConfig([]node.ID{1, 2, 3})
			config.HeartbeatInterval = 0
			return raft.New(env, config, rsm.NewKeyValue())
		},
		"Quorum": func(env node.Env) node.Handler {
			config := paxos.DefaultConfig([]node.ID{1, 2, 3})
			config.Phase1Quorum, config.Phase2Quorum = 1, 1
			return paxos.New(env, config, rsm.NewKeyValue())
		},
	}
	plain := Scenario{Duration: time.Second, Schedule: sim.Schedule{}}
	expecting, wanting := plain, plain
	expecting.Expect = []Expectation{LeaderCount(sim.Between(0, time.Second), sim.All, 1)}
	wanting.WantViolation = "Linearizability"
	outside := plain.OutsideOnly()
	queue := Queues{"q": {}}.Scenario(Producer{Queue: "q", Rate: 1}, Consumer{Queue: "q"})
	scenarios := map[string]Scenario{"plain": plain, "expecting": expecting, "wanting": wanting, "outside": outside, "queue": queue}

	for field, factory := range factories {
		server := func([]node.ID, func() rsm.StateMachine, Settings) node.Factory { return factory }
		for name, s := range scenarios {
			t.Run(field+"/"+name, func(t *testing.T) {
				r := Run(s, Protocol{Name: "invalid", Server: server}, 1)
				require.ErrorContains(t, r.Err, field)
				require.Equal(t, linearizability.VerdictUnknown, r.Verdict)
				require.Empty(t, r.Violation)
			})
		}
	}
}

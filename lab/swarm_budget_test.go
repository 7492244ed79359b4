package lab_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"quorumlab/internal/testing/testflags"
	"quorumlab/lab"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/node"
	"quorumlab/rsm"
	"quorumlab/sim"
)

// swarmForSeed returns the scenario, configuration and fault schedule that the swarm generates for
// a seed.
func swarmForSeed(t *testing.T, seed uint64) (lab.Scenario, lab.Swarm, sim.Schedule) {
	s, err := lab.ByName("swarm")
	require.NoError(t, err)
	s = s.Vary(seed)
	return s, s.Config.(lab.Swarm), s.Faults(rand.New(rand.NewPCG(seed, 0)), s.Servers)
}

// The swarm must not corrupt or wipe more servers than the protocols can tolerate, and must end by
// healing enough servers for the cluster to recover.
func TestSwarmStaysWithinFaultModel(t *testing.T) {
	testflags.OnlySlow(t)
	kinds, healed := map[string]int{}, map[string]int{}
	for seed := range uint64(2000) {
		s, c, schedule := swarmForSeed(t, seed)
		require.NoError(t, schedule.ValidateFor(s.Servers+s.Spares, len(s.Clients)), "seed %d", seed)
		quorum := c.Servers/2 + 1
		if c.FlexibleQuorums {
			quorum = max(quorum, c.Servers+1-(quorum-1))
		}
		hurt, lost, lies := map[sim.Target]bool{}, map[sim.Target]sim.Duration{}, []sim.LyingDisk{}
		for _, f := range schedule {
			kinds[f.Kind()]++
			switch f := f.(type) {
			case sim.BitRot:
				hurt[f.Target] = true
				require.True(t, f.Settled || f.File != "", "seed %d: %v", seed, f)
			case sim.LostWrite:
				hurt[f.Target] = true
				require.True(t, f.Settled, "seed %d: %v", seed, f)
			case sim.MisdirectedWrite:
				hurt[f.Target] = true
				require.True(t, f.Settled, "seed %d: %v", seed, f)
			case sim.StaleFile:
				hurt[f.Target] = true
				require.Contains(t, []string{"raft-vote-1", "paxos-promise-1", "raft-snapshot", "paxos-snapshot"}, f.File, "seed %d", seed)
			case sim.Wipe:
				hurt[f.Target] = true
				require.NotContains(t, lost, f.Target, "seed %d: wiped twice", seed)
				lost[f.Target] = f.Start
				require.Zero(t, f.End, "seed %d: a wiped server must not return, because it has forgotten its promises", seed)
			case sim.LyingDisk:
				lies = append(lies, f)
			}
		}
		require.LessOrEqual(t, len(hurt), c.Servers-quorum, "seed %d", seed)
		for target := range hurt {
			require.Contains(t, s.Changes.Frail, server(target), "seed %d", seed)
		}
		for _, lie := range lies {
			at, ok := lost[lie.Target]
			require.True(t, ok && lie.End == at, "seed %d: the server must be wiped when %v ends", seed, lie)
			for _, f := range schedule {
				if crash, ok := f.(sim.Crash); ok {
					require.False(t, lie.Start <= crash.Start && crash.Start < at, "seed %d: %v could expose the data loss from %v", seed, crash, lie)
				}
			}
		}
		if c.Theme == lab.Deaf || c.Theme == lab.Deposed { // these profiles end with their own faults instead of a heal
			require.Empty(t, hurt, "seed %d", seed)
			continue
		}
		heal := schedule[len(schedule)-1].(sim.Heal)
		names := strings.Split(string(heal.Target), "+")
		require.Contains(t, names, "clients", "seed %d", seed)
		guarded := c.Changes == 0 && !c.NoPreVote && !c.NoCheckQuorum
		switch {
		case names[0] == string(sim.All):
			healed["all"]++
			require.Empty(t, lost, "seed %d", seed)
		case names[0] == string(sim.Majority):
			healed["any majority"]++
			require.True(t, guarded && len(hurt) == 0 && !c.FlexibleQuorums, "seed %d", seed)
		case guarded:
			healed["a quorum"]++
			require.Len(t, names, quorum+1, "seed %d", seed)
			for _, name := range names {
				require.NotContains(t, hurt, sim.Target(name), "seed %d", seed)
			}
		default:
			healed["all but the lost"]++
			require.Len(t, names, s.Servers+s.Spares-len(lost)+1, "seed %d", seed)
			for _, name := range names {
				require.NotContains(t, lost, sim.Target(name), "seed %d", seed)
			}
		}
	}
	t.Log(kinds, healed)
	for _, kind := range []string{"bit-rot", "lost-write", "misdirected-write", "stale-file", "lying-disk", "wipe"} {
		assert.Positive(t, kinds[kind], "the swarm never generated a %s fault", kind)
	}
	for _, who := range []string{"all", "any majority", "a quorum", "all but the lost"} {
		assert.Positive(t, healed[who], "the swarm never generated a heal of %s", who)
	}
}

func server(target sim.Target) (id node.ID) {
	fmt.Sscanf(string(target), "S%d", &id)
	return id
}

// listening is a server that, as S1, replies to every membership change with a random status.
type listening struct {
	env node.Env
}

func (l listening) Start()                  {}
func (l listening) Timeout(node.Timer)      {}
func (l listening) Synced(node.Sync, error) {}
func (l listening) Receive(from node.ID, m node.Message) {
	if change, ok := m.(rsm.ChangeMembership); ok && l.env.ID() == 1 {
		l.env.Send(from, rsm.AdminReply{ID: change.ID, Status: []rsm.Status{rsm.OK, rsm.Refused, rsm.NotLeader}[l.env.Rand().IntN(3)]})
	}
}

// The administrator client requests membership changes of many sizes. No change may leave the
// cluster without a quorum of reliable servers, or add a wiped machine.
func TestMembershipChangesKeepReliableQuorum(t *testing.T) {
	testflags.OnlySlow(t)
	for _, oneByOne := range []bool{false, true} {
		sorts := map[int]int{}
		for seed := range uint64(40) {
			var asked []rsm.ChangeMembership
			frail := []node.ID{2, 5}
			s := lab.Scenario{
				Name: "changes", Servers: 5, Spares: 3, Workload: lab.KeyValueWorkload(1, false),
				Settings: lab.Settings{OneByOne: oneByOne},
				Changes:  lab.Changes{Every: 100 * time.Millisecond, Frail: frail},
				Clients:  []lab.Load{},
				Duration: 10 * time.Second,
				Faults: func(*rand.Rand, int) sim.Schedule {
					return sim.Schedule{sim.Wipe{Span: sim.Span{Start: sim.Duration(time.Second)}, Target: "S2"}}
				},
			}
			p := lab.Protocol{Name: "listening", Guarantees: lab.Guarantees{ChangesMembers: true},
				Server: func([]node.ID, func() rsm.StateMachine, lab.Settings) node.Factory {
					return func(env node.Env) node.Handler { return listening{env} }
				}}
			removed := false // whether the client has learned, since the wipe, that S2 is not a member
			// Observe only the run itself, and not its repetition without the wipe.
			lab.Observe(s, p, seed, func(w *sim.World) {
				w.Observe(sim.ObserverFunc(func(e *sim.Event) {
					if change, ok := e.Message.(rsm.ChangeMembership); ok && e.Machine == 1 {
						asked = append(asked, change)
						addsWiped := removed && slices.Contains(change.Servers, 2)
						assert.False(t, addsWiped, "seed %d: %v must not add the wiped machine", seed, change)
					}
					if reply, ok := e.Message.(rsm.AdminReply); ok && reply.Status == rsm.OK && e.At >= time.Second {
						latest := asked[len(asked)-1]
						removed = removed || reply.ID == latest.ID && !slices.Contains(latest.Servers, 2)
					}
				}), sim.Delivered)
			})
			require.NotEmpty(t, asked)
			before := []node.ID{1, 2, 3, 4, 5}
			for i, change := range asked {
				count := 0
				for _, id := range frail {
					if slices.Contains(change.Servers, id) {
						count++
					}
				}
				require.LessOrEqual(t, count, (len(change.Servers)-1)/2, "seed %d: %v", seed, change)
				require.Equal(t, len(change.Servers), len(slices.Compact(slices.Sorted(slices.Values(change.Servers)))))
				if i > 0 && change.ID == asked[i-1].ID {
					require.Equal(t, asked[i-1], change, "a retry must repeat the same change")
				}
				sorts[difference(before, change.Servers)]++
				before = change.Servers
			}
			require.True(t, removed, "seed %d: a change without the wiped machine must succeed", seed)
			last := asked[len(asked)-1]
			require.NotContains(t, last.Servers, node.ID(2), "seed %d: the wiped machine must have been removed", seed)
		}
		t.Log(sorts)
		assert.Positive(t, sorts[1])
		if !oneByOne {
			assert.Positive(t, sorts[2])
			assert.Greater(t, len(sorts), 4)
		}
	}
}

func difference(a, b []node.ID) (count int) {
	for _, id := range slices.Concat(a, b) {
		if slices.Contains(a, id) != slices.Contains(b, id) {
			count++
		}
	}
	return count
}

// The swarm must omit the faults that a protocol does not claim to tolerate.
func TestSwarmOmitsUnsupportedFaults(t *testing.T) {
	testflags.OnlySlow(t)
	s, err := lab.ByName("swarm")
	require.NoError(t, err)
	p := lab.Raft
	p.Guarantees.RepairsDisks, p.Guarantees.ChangesMembers = false, false
	for seed := range uint64(30) {
		r := lab.Run(s, p, seed)
		require.Empty(t, r.Violation, "seed %d", seed)
		for _, f := range r.Faults {
			require.NotContains(t, []string{"bit-rot", "lost-write", "misdirected-write"}, f.Kind())
		}
		require.Len(t, r.States, r.Scenario.Servers)
		require.Zero(t, r.Marks["raft: membership changed"]+r.Marks["raft: damage found"])
	}
}

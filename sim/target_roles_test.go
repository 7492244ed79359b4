package sim

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/node"
)

// fixedLeader is an idle server handler. These tests use it to make S1 the leader whenever S1 is
// up.
type fixedLeader struct{ leads bool }

func (fixedLeader) Start()                        {}
func (fixedLeader) Timeout(node.Timer)            {}
func (fixedLeader) Synced(node.Sync, error)       {}
func (fixedLeader) Receive(node.ID, node.Message) {}
func (r fixedLeader) Leads() (uint64, bool)       { return 1, r.leads }

// rolesIn runs the given faults, and returns the world and the servers that each fault selected.
func rolesIn(t *testing.T, servers int, seed uint64, faults Schedule, listed []Choice) (*World, [][]node.ID) {
	w := New(Config{Seed: seed})
	for range servers {
		w.AddServer(func(env node.Env) node.Handler { return fixedLeader{env.ID() == 1} })
	}
	w.Observe(sender{}) // as in package lab, whose shrinker may remove a fault that another refers to
	w.CoordinateRoles(listed...)
	w.Inject(faults)
	require.NoError(t, w.Run(10*time.Second))
	var hit [][]node.ID
	for _, a := range w.planned {
		hit = append(hit, serversAmong(slices.DeleteFunc(slices.Clone(w.servers), func(m *machine) bool { return !a.targets.has(m) })))
	}
	return w, hit
}

func listedAll(faults Schedule) (all []Choice) {
	for _, f := range faults {
		all = append(all, Choice{Fault: f})
	}
	return all
}

func shared(a, b []node.ID) []node.ID {
	return slices.DeleteFunc(slices.Clone(a), func(id node.ID) bool { return !slices.Contains(b, id) })
}

var (
	firstSpan = Between(time.Second, 5*time.Second)
	laterSpan = Between(2*time.Second, 4*time.Second)
	roleSizes = map[Target]int{AnyOne: 1, Follower: 1, Minority: 2, Majority: 3, LeaderMinority: 2} // in a cluster of five servers
)

func TestRolesPreferServersThatAreUp(t *testing.T) {
	for _, down := range []Target{"S2", "S1+S2", "S2+S3+S4", "S2+S3+S4+S5"} {
		ids, _ := down.Machines()
		for _, role := range randomRoles {
			for _, span := range []Span{firstSpan, laterSpan} {
				seen := make(map[node.ID]bool)
				for seed := range uint64(40) {
					faults := Schedule{Pause{span, role}, Crash{firstSpan, down}}
					_, hit := rolesIn(t, 5, seed, faults, listedAll(faults))
					up := 5 - len(ids)
					if role == Follower && ids[0] != 1 {
						up--
					}
					want := max(0, roleSizes[role]-up)
					if role == LeaderMinority && ids[0] == 1 && span == firstSpan {
						want++ // S1 is still the leader when both faults begin
					}
					require.Len(t, hit[0], roleSizes[role], faults)
					require.Len(t, shared(hit[0], ids), want, faults)
					seen[hit[0][len(hit[0])-1]] = true
				}
				if down == "S2" {
					assert.Greater(t, len(seen), 1, "%s must still be chosen at random", role)
				}
			}
		}
	}
}

func TestRolesOfSimultaneousFaults(t *testing.T) {
	for seed := range uint64(40) {
		hitBy := func(faults ...Fault) [][]node.ID {
			_, hit := rolesIn(t, 5, seed, faults, listedAll(faults))
			reversed := slices.Clone(faults)
			slices.Reverse(reversed)
			_, again := rolesIn(t, 5, seed, reversed, listedAll(reversed))
			assert.ElementsMatch(t, hit, again, "the schedule order must not matter: %v", faults)
			return hit
		}
		for _, role := range append([]Target{Leader, Followers}, randomRoles...) {
			hit := hitBy(Crash{firstSpan, role}, Partition{Span: firstSpan, Side: role}, SlowDisk{Span: Between(time.Second, 0), Target: role})
			assert.Equal(t, [][]node.ID{hit[0], hit[0], hit[0]}, hit, role)
		}
		for _, pair := range [][2]Fault{
			{Crash{firstSpan, Follower}, Crash{firstSpan, Follower}},
			{Pause{firstSpan, Minority}, Pause{Between(time.Second, 0), Minority}},
			{Pause{firstSpan, AnyOne}, Pause{firstSpan, "S1+S2+S3"}},
			{Crash{firstSpan, Leader}, Crash{firstSpan, Majority}},
			{Crash{firstSpan, Leader}, Pause{firstSpan, Follower}},
			{Pause{firstSpan, Majority}, FullDisk{firstSpan, Minority}},
			{Pause{firstSpan, Majority}, FullDisk{firstSpan, LeaderMinority}},
		} {
			hit := hitBy(pair[:]...)
			assert.Empty(t, shared(hit[0], hit[1]), pair)
		}
		both := Schedule{Partition{Span: firstSpan, Side: Minority, Other: Majority}}
		w, _ := rolesIn(t, 5, seed, both, listedAll(both))
		choices, _ := w.Choices()
		all, _ := (choices[0].Servers[0] + "+" + choices[0].Servers[1]).Machines()
		assert.ElementsMatch(t, []node.ID{1, 2, 3, 4, 5}, all)
	}
}

// TestRoleCoordinationIgnoresRepairsAndSingleFaults checks that CoordinateRoles changes neither the
// servers that a single fault selects, nor those that a Recovery or Heal selects.
func TestRoleCoordinationIgnoresRepairsAndSingleFaults(t *testing.T) {
	for seed := range uint64(20) {
		for _, role := range roles {
			for _, faults := range []Schedule{
				{Crash{firstSpan, role}},
				{Crash{Between(0, time.Second), role}}, // this crash begins before there is a leader
				{Filter{Span: firstSpan, To: role, Drop: 1}},
				{Crash{firstSpan, "S2+S3"}, Recovery{Instant: At(2 * time.Second), Target: role, Of: PartPower}},
				{Crash{firstSpan, "S2+S3"}, Heal{At(2 * time.Second), role}},
			} {
				alone, want := rolesIn(t, 5, seed, faults, nil)
				w, got := rolesIn(t, 5, seed, faults, listedAll(faults))
				_, corrected := w.Choices()
				assert.Equal(t, want, got, faults)
				assert.Equal(t, alone.Fingerprint(), w.Fingerprint(), faults)
				assert.False(t, corrected, faults)
			}
		}
	}
}

func TestFaultCanTargetSameServersAsEarlierFault(t *testing.T) {
	for seed := range uint64(20) {
		for _, role := range append([]Target{Leader}, randomRoles...) {
			crash := Crash{firstSpan, role}
			pause := Pause{Between(6*time.Second, 0), HitBy(crash)}
			faults := Schedule{pause, crash, Recovery{Instant: At(2 * time.Second), Target: HitBy(crash), Of: PartPower}}
			for _, listed := range [][]Choice{nil, listedAll(faults)} {
				_, hit := rolesIn(t, 5, seed, faults, listed)
				assert.Equal(t, [][]node.ID{hit[1], hit[1], hit[1]}, hit)
			}
			read, err := ParseFault(FaultText(pause))
			require.NoError(t, err)
			assert.Equal(t, pause, read)
		}
	}
	early := Schedule{Pause{firstSpan, "crash@2s"}, Crash{laterSpan, "S2"}}
	w, _ := rolesIn(t, 3, 1, early, listedAll(early))
	assert.Contains(t, w.Hits()[0].Obstacle, "does not refer to an earlier fault")
	assert.ErrorContains(t, Schedule{Pause{firstSpan, "crash@1"}}.Validate(), "such as crash@1s")
}

// TestRemovingFaultPreservesOtherTargets generates schedules and replays each one with a fault
// removed. Only followers are crashed, because crashing the leader would change which server leads.
func TestRemovingFaultPreservesOtherTargets(t *testing.T) {
	for seed := range uint64(300) {
		r := rand.New(rand.NewPCG(seed, 0))
		var faults Schedule
		for range 2 + r.IntN(5) {
			start := time.Duration(1+r.IntN(3)) * time.Second
			span, role := Between(start, start+time.Duration(1+r.IntN(4))*time.Second), randomRoles[r.IntN(len(randomRoles))]
			if i := r.IntN(10); i < len(faults) && faults[i].(interface{ startsBefore(Span) bool }).startsBefore(span) {
				role = HitBy(faults[i])
			}
			faults = append(faults, []Fault{Crash{span, Follower}, Pause{span, role}, FullDisk{span, role}}[r.IntN(3)])
		}
		servers := 3 + r.IntN(3)
		w, want := rolesIn(t, servers, seed, faults, listedAll(faults))
		saved, _ := w.Choices()
		again, _ := rolesIn(t, servers, seed, faults, saved)
		require.Equal(t, w.Fingerprint(), again.Fingerprint())
		for i := range faults {
			rest := slices.Delete(slices.Clone(faults), i, i+1)
			_, got := rolesIn(t, servers, seed, rest, slices.Delete(slices.Clone(saved), i, i+1))
			require.Equal(t, slices.Delete(slices.Clone(want), i, i+1), got, fmt.Sprintf("seed %d without fault %d of\n%v", seed, i+1, faults))
		}
	}
}

func (s Span) startsBefore(other Span) bool { return s.Start < other.Start }

// lastTargets runs the faults on seven machines, of which S1 is the leader, and returns the servers
// that the last fault selected.
func lastTargets(t *testing.T, seed uint64, members []node.ID, faults ...Fault) []node.ID {
	w := New(Config{Seed: seed})
	for range 7 {
		w.AddServer(func(env node.Env) node.Handler { return fixedLeader{env.ID() == 1} })
	}
	w.CoordinateRoles(listedAll(faults)...)
	w.TrackMembers(func() []node.ID { return members })
	w.Inject(faults)
	require.NoError(t, w.Run(5*time.Second))
	last := w.planned[len(faults)-1]
	return serversAmong(slices.DeleteFunc(slices.Clone(w.servers), func(m *machine) bool { return !last.targets.has(m) }))
}

func TestRolesSelectOnlyCurrentClusterMembers(t *testing.T) {
	span := Between(time.Second, 2*time.Second)
	for _, members := range [][]node.ID{{1}, {1, 7}, {1, 2, 3}, {2, 4, 6}, {1, 3, 5, 7}, {3, 4, 5, 6, 7}} {
		n := len(members)
		sizes := map[Target]int{
			AnyOne: 1, Leader: 1, Followers: n - 1, Follower: min(1, n-1),
			Minority: (n - 1) / 2, LeaderMinority: (n - 1) / 2, Majority: n/2 + 1,
		}
		for seed := range uint64(10) {
			for role, size := range sizes {
				selected := lastTargets(t, seed, members, Crash{Span: span, Target: role})
				assert.Len(t, selected, size, "%s of %v", role, members)
				assert.Subset(t, members, selected, role)
			}
			assert.Len(t, lastTargets(t, seed, members, Crash{Span: span, Target: All}), 7)
		}
	}
}

func TestRandomRolesPreferAvailableServers(t *testing.T) {
	early, late := Between(time.Second, 4*time.Second), Between(2*time.Second, 4*time.Second)
	members := []node.ID{1, 2, 3, 4, 5}
	outages := []Fault{
		Crash{Span: early, Target: "S2+S3"},
		Pause{Span: early, Target: "S2+S3"},
		Partition{Span: early, Side: "S2+S3"},
		Partition{Span: early, Side: "S2+S3", Direction: Inward},
		Partition{Span: early, Side: "S2+S3", Direction: Outward},
		Partition{Span: early, Side: "S1+S4+S5"}, // the other side has a majority of the machines, but not of the members
		Disturbance{Span: early, Target: "S2+S3", Loss: 1},
	}
	for seed := range uint64(20) {
		for _, outage := range outages {
			for _, role := range randomRoles {
				assert.Subset(t, []node.ID{1, 4, 5}, lastTargets(t, seed, members, outage, Pause{Span: late, Target: role}), "%s after %v", role, outage)
			}
		}
		paused, crashed := Pause{Span: early, Target: "S2"}, Crash{Span: early, Target: "S3"}
		assert.Equal(t, []node.ID{2}, lastTargets(t, seed, members[:3], paused, crashed, Crash{Span: late, Target: Follower}),
			"a paused server is preferable to a server that is already down")
	}
}

func TestRoleSelectionIgnoresPartialPartitionsAndPastFaults(t *testing.T) {
	members := []node.ID{1, 2, 3}
	crash := Crash{Span: Between(2*time.Second, 3*time.Second), Target: Follower}
	partial := Partition{Span: Between(time.Second, 4*time.Second), Side: "S2", Other: "S3"}
	ended := Pause{Span: Between(time.Second, 1500*time.Millisecond), Target: "S2"}
	for seed := range uint64(20) {
		assert.Equal(t, lastTargets(t, seed, members, crash), lastTargets(t, seed, members, partial, ended, crash))
	}
}

func TestMembershipAcceptsServerRoles(t *testing.T) {
	validate := func(members Target) error {
		return Schedule{Membership{Instant: At(time.Second), Members: members}}.Validate()
	}
	for _, members := range []Target{"S1+S30", Followers, "followers+S4", "leader+follower", Majority, All, "crash@1s"} {
		assert.NoError(t, validate(members), members)
	}
	for _, members := range []Target{"", "S1+S1", "S31", "C1", Clients, "followers+clients", "folowers", "S1+", "JP"} {
		assert.ErrorContains(t, validate(members), "members", members)
	}
}

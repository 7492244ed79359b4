package sim

import (
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/node"
)

// lastTargets runs the faults on seven machines, of which S1 is the leader, and returns the servers
// that the last fault selected.
func lastTargets(t *testing.T, seed uint64, members []node.ID, faults ...Fault) []node.ID {
	w := New(Config{Seed: seed})
	for range 7 {
		w.AddServer(func(env node.Env) node.Handler { return ruler{env.ID() == 1} })
	}
	w.CoordinateRoles(listedAll(faults)...)
	w.TrackMembers(func() []node.ID { return members })
	w.Inject(faults)
	require.NoError(t, w.Run(5*time.Second))
	last := w.planned[len(faults)-1]
	return serversAmong(slices.DeleteFunc(slices.Clone(w.servers), func(m *machine) bool { return !last.targets.has(m) }))
}

func TestRolesSelectMembers(t *testing.T) {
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

func TestRandomRolesPreferServersInService(t *testing.T) {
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

func TestRolesIgnorePartialAndEndedFaults(t *testing.T) {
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

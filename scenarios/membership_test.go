package scenarios_test

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"

	"quorumlab/lab"
	"quorumlab/node"
	"quorumlab/sim"
)

// A newly added server catches up with the rest of the cluster.
func TestAddServer(t *testing.T) {
	scenario := lab.Scenario{Title: "A fourth server joins the cluster", Servers: 3, Spares: 2}
	scenario.RunScript(t, func(t *testing.T, s *lab.Script) {
		s.Put("x", "1")
		s.ChangeMembership(1, 2, 3, 4)
		s.WaitForSameState(1, 4)
	})
}

// A removed server no longer counts towards the quorum, so both remaining servers are needed to
// commit.
func TestRemoveServer(t *testing.T) {
	scenario := lab.Scenario{Title: "One of three servers is removed", Servers: 3}
	scenario.RunScript(t, func(t *testing.T, s *lab.Script) {
		s.Put("x", "1")
		s.ChangeMembership(1, 2)
		s.Crash("S3")
		s.Put("x", "2")
		s.Crash("S2")
		assert.False(t, s.TryPut("x", "3"), "one of two servers is not a majority")
	})
}

// When the leader is removed from the cluster, the remaining servers elect a new leader.
func TestRemoveLeader(t *testing.T) {
	scenario := lab.Scenario{Title: "The leader is removed from the cluster", Servers: 5}
	scenario.RunScript(t, func(t *testing.T, s *lab.Script) {
		old := s.WaitForLeader()
		s.ChangeMembership(s.Followers()...)
		s.WaitForLeader(old)
		s.Crash(sim.Machine(old))
		s.Put("x", "1")
	})
}

// A spare server replaces a crashed server.
func TestReplaceCrashedServer(t *testing.T) {
	scenario := lab.Scenario{Title: "A spare replaces a crashed server", Servers: 3, Spares: 2}
	scenario.RunScript(t, func(t *testing.T, s *lab.Script) {
		s.Put("x", "1")
		gone := s.Followers()[0]
		s.Crash(sim.Machine(gone))
		s.ChangeMembership(without([]node.ID{1, 2, 3, 4}, gone)...)
		s.WaitForSameState(without([]node.ID{1, 2, 3, 4}, gone)...)
	})
}

// A spare server replaces a server whose disk has been wiped.
func TestReplaceServerThatLostItsDisk(t *testing.T) {
	scenario := lab.Scenario{Title: "A spare replaces a server that has lost its disk", Servers: 3, Spares: 2}
	scenario.RunScript(t, func(t *testing.T, s *lab.Script) {
		s.Put("x", "1")
		lost := s.Followers()[0]
		s.Crash(sim.Machine(lost))
		s.Begin(sim.Wipe{Target: sim.Machine(lost)})
		s.ChangeMembership(without([]node.ID{1, 2, 3, 4}, lost)...)
		s.WaitForSameState(without([]node.ID{1, 2, 3, 4}, lost)...)
	})
}

// The data survives when all servers are replaced.
func TestReplaceAllServers(t *testing.T) {
	scenario := lab.Scenario{Title: "Three spares replace all servers", Servers: 3, Spares: 3}
	scenario.RunScript(t, func(t *testing.T, s *lab.Script) {
		s.Put("x", "1")
		s.ChangeMembership(4, 5, 6)
		s.WaitForLeader(1, 2, 3)
		s.Crash("S1+S2+S3")
		assert.Equal(t, "1", s.Get("x"))
	})
}

// without returns all with the given ID removed. It modifies the slice in place.
func without(all []node.ID, gone node.ID) []node.ID {
	return slices.DeleteFunc(all, func(id node.ID) bool { return id == gone })
}

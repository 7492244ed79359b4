package scenarios_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"quorumlab/lab"
	"quorumlab/node"
	"quorumlab/sim"
)

// The network drops, duplicates and reorders messages, each with a probability of 10%. Clients and
// servers retransmit lost messages, and client sessions ensure that each command is applied only
// once.
func TestLossy(t *testing.T) {
	bad := sim.Between(time.Second, 8*time.Second)
	lab.Test(t, lab.Scenario{
		Title:   "The network drops, duplicates and reorders messages",
		Servers: 5,
		Seeds:   2,
		Schedule: sim.Schedule{
			sim.Disturbance{Span: bad, Loss: 0.1, Duplication: 0.1, Reordering: 0.1},
		},
		Expect: []lab.Expectation{
			lab.AnswersWithin(sim.Between(9*time.Second, 12*time.Second), 50*time.Millisecond),
			lab.CaughtUpBy(9*time.Second, sim.All),
		},
	})
}

// A leader that can send but not receive is replaced.
func TestLeaderThatReceivesNothing(t *testing.T) {
	scenario := lab.Scenario{Title: "The leader can send but not receive", Servers: 3}
	scenario.RunScript(t, func(t *testing.T, s *lab.Script) {
		old := s.WaitForLeader()
		s.CutOneWay(sim.All, sim.Leader)
		s.WaitForLeader(old)
		s.Put("x", "1")
	})
}

// A leader that can receive but not send is replaced.
func TestLeaderThatSendsNothing(t *testing.T) {
	scenario := lab.Scenario{Title: "The leader can receive but not send", Servers: 3}
	scenario.RunScript(t, func(t *testing.T, s *lab.Script) {
		old := s.WaitForLeader()
		s.CutOneWay(sim.Leader, sim.All)
		s.WaitForLeader(old)
		s.Put("x", "1")
	})
}

// The link between the leader and one follower fails, but both still reach the third server. The
// follower times out repeatedly, yet it cannot depose the leader, because the third server rejects
// its pre-votes.
func TestOneBrokenLink(t *testing.T) {
	scenario := lab.Scenario{Title: "The link between the leader and one follower fails", Servers: 3}
	scenario.RunScript(t, func(t *testing.T, s *lab.Script) {
		s.Put("x", "1")
		s.WaitForSameState()
		leader := s.Leader()
		term := s.Status(leader).Term
		follower := s.Followers()[0]
		s.Partition(sim.Machine(leader), sim.Machine(follower))
		s.Wait(2 * time.Second)
		assert.NotEqual(t, node.FollowerRole, s.Status(follower).Role, "the follower should have timed out")
		assert.Equal(t, term, s.Status(leader).Term, "the leader should keep its term")
		s.Client(leader).Put("x", "2")
	})
}

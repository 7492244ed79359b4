package scenarios_test

import (
	"testing"
	"time"

	"quorumlab/lab"
	"quorumlab/sim"
)

// The network drops, duplicates and reorders messages, each with a probability of 10%. Clients and
// servers retransmit lost messages, and client sessions ensure that each command is applied only
// once.
func TestLossy(t *testing.T) {
	bad := sim.Between(time.Second, 8*time.Second)
	lab.Test(t, lab.Scenario{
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
	lab.Scenario{Servers: 3}.RunScript(t, func(t *testing.T, s *lab.Script) {
		old := s.WaitForLeader()
		s.CutOneWay(sim.All, sim.Leader)
		s.WaitForLeader(old)
		s.Put("x", "1")
	})
}

// A leader that can receive but not send is replaced.
func TestLeaderThatSendsNothing(t *testing.T) {
	lab.Scenario{Servers: 3}.RunScript(t, func(t *testing.T, s *lab.Script) {
		old := s.WaitForLeader()
		s.CutOneWay(sim.Leader, sim.All)
		s.WaitForLeader(old)
		s.Put("x", "1")
	})
}

// The service stays available when two servers can reach the third, but not each other.
func TestOneBrokenLink(t *testing.T) {
	lab.Scenario{Servers: 3}.RunScript(t, func(t *testing.T, s *lab.Script) {
		s.Put("x", "1")
		s.Partition("S1", "S2")
		s.Put("x", "2")
	})
}

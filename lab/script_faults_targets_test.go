package lab

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"quorumlab/sim"
)

func TestScriptReportsClientCreatedAfterFault(t *testing.T) {
	var cases wantingCases
	for name, inject := range map[string]func(*Script){
		"partition": func(s *Script) { s.Partition(sim.All, sim.Clients) },
		"filter":    func(s *Script) { s.Begin(sim.Filter{To: sim.Clients, Drop: 1}) },
	} {
		for earlier := range 2 {
			cases.fail(fmt.Sprint(name, earlier), func(t *testing.T, s Scenario) {
				s.RunScript(t, func(_ *testing.T, cluster *Script) {
					for range earlier {
						cluster.Put("x", "1")
					}
					inject(cluster)
					cluster.Put("x", "2")
					cluster.Heal()
				})
			}, Scenario{}, "a client was created later")
		}
	}
	cases.verify(t)
}

func TestWaitForSameStateComparesOnlyMembers(t *testing.T) {
	Scenario{Spares: 2}.RunScript(t, func(t *testing.T, cluster *Script) {
		cluster.Put("x", "1")
		cluster.WaitForSameState()
		cluster.ChangeMembership(2, 3, 4)
		cluster.Cut("S4")
		cluster.Put("x", "2")
		cluster.Heal()
		cluster.WaitForSameState()
		assert.Equal(t, cluster.State(2), cluster.State(4))
	})
}

func TestForcedTimeoutWorksAsFirstStep(t *testing.T) {
	Scenario{Seeds: 5}.RunScript(t, func(t *testing.T, cluster *Script) {
		cluster.Begin(sim.Expiry{Target: "S3"})
		assert.EqualValues(t, 3, cluster.WaitForLeader())
		assert.Less(t, cluster.Now(), 50*time.Millisecond)
		cluster.Put("x", "1")
	})
}

func TestStepsResolveRolesToServers(t *testing.T) {
	for want, inject := range map[string]func(*Script){
		`leader \(S1\) partitioned from follower \(S[23]\)`:                     func(s *Script) { s.Partition(sim.Leader, sim.Follower) },
		`S2 partitioned from leader \(S1\)`:                                     func(s *Script) { s.Partition("S2", sim.Leader) },
		`followers \(S3\) partitioned from S2`:                                  func(s *Script) { s.Partition(sim.Followers, "S2") },
		`leader \(S1\) partitioned from the other servers`:                      func(s *Script) { s.Cut(sim.Leader) },
		`one-way partition blocking messages from leader \(S1\) to all servers`: func(s *Script) { s.CutOneWay(sim.Leader, sim.All) },
		`one-way partition blocking messages from all servers to leader \(S1\)`: func(s *Script) { s.CutOneWay(sim.All, sim.Leader) },
		`crash of one server \(S\d\)`:                                           func(s *Script) { s.Crash(sim.AnyOne) },
		`pause of followers \(S2\+S3\)`:                                         func(s *Script) { s.Pause(sim.Followers) },
	} {
		s := Scenario{Protocols: []Protocol{Raft}, Set: map[string]string{"leader": "S1"}}.Script(new(errorRecorder))
		s.WaitForLeader()
		inject(s)
		assert.Regexp(t, `^\S+ +`+want+`$`, s.steps[len(s.steps)-1])
	}
}

func TestScriptAcceptsPointerToFault(t *testing.T) {
	Scenario{Seeds: 1}.RunScript(t, func(t *testing.T, cluster *Script) {
		cluster.Put("x", "1")
		leader := cluster.Leader()
		crash := &sim.Crash{Target: sim.Leader}
		end := cluster.Begin(crash)
		cluster.Put("x", "2")
		assert.NotEqual(t, leader, cluster.Leader())
		end()
		assert.Equal(t, sim.Crash{Target: sim.Leader}, *crash)
	})
}

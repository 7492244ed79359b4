package scenarios_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"quorumlab/lab"
	"quorumlab/rsm"
	"quorumlab/sim"
)

// Every server applies the same commands in the same order.
func TestSameCommandsInSameOrder(t *testing.T) {
	lab.Scenario{Servers: 5}.RunScript(t, func(t *testing.T, s *lab.Script) {
		s.Put("x", "1")
		s.Put("x", "2")
		s.WaitForSameState()
		for _, server := range s.Followers() {
			assert.Equal(t, [][]byte{rsm.Put("x", "1"), rsm.Put("x", "2")}, s.Applied(server))
		}
	})
}

// A minority of the servers cannot commit a write.
func TestMinorityCommitsNothing(t *testing.T) {
	lab.Scenario{Servers: 5}.RunScript(t, func(t *testing.T, s *lab.Script) {
		s.Put("x", "1")
		s.Crash("S1+S2+S3")
		assert.False(t, s.TryPut("x", "2"))
		s.Restart("S1")
		s.Put("x", "3")
	})
}

// Logs that diverge during a partition converge after it heals.
func TestDivergentLogsBecomeEqual(t *testing.T) {
	lab.Scenario{Servers: 5}.RunScript(t, func(t *testing.T, s *lab.Script) {
		old := s.WaitForLeader()
		s.Cut(sim.Leader)
		s.Client(old).Start(rsm.Put("x", "lost")).Wait()
		s.Client(s.WaitForLeader(old)).Put("x", "kept")
		s.Reconnect(sim.All)
		s.WaitForSameState()
		assert.Equal(t, "x=kept", s.State(old))
	})
}

// A new leader overwrites a long run of uncommitted entries on the old leader.
func TestUncommittedEntriesAreReplaced(t *testing.T) {
	lab.Scenario{Servers: 5}.RunScript(t, func(t *testing.T, s *lab.Script) {
		old := s.WaitForLeader()
		s.Partition(sim.Machines(old, s.Followers()[0]), sim.All)
		for range 50 {
			s.Client(old).Start(rsm.Put("x", "lost"))
		}
		s.Client(s.WaitForLeader(old)).Put("x", "kept")
		s.Wait(3 * time.Second)
		s.Reconnect(sim.All)
		s.WaitForSameState()
		assert.Equal(t, "x=kept", s.State(old))
	})
}

// Two leaders write different entries at the same index, as in Figure 8 of the Raft paper. At most
// one of the entries is applied. Run "quorumlab story figure-8" to see the exact sequence from the
// paper.
func TestFigure8(t *testing.T) {
	lab.Scenario{Servers: 5}.RunScript(t, func(t *testing.T, s *lab.Script) {
		first := s.WaitForLeader()
		near := s.Followers()[0]
		s.Partition(sim.Machines(first, near), sim.All)
		s.Client(first).Start(rsm.Put("x", "first")) // reaches two servers
		second := s.WaitForLeader(first)             // elected by the other three
		s.Cut(sim.Machine(second))
		s.Client(second).Start(rsm.Put("x", "second")) // reaches only one server
		s.Wait(10 * time.Millisecond)
		s.Crash(sim.Machine(second))
		s.Reconnect(sim.Machines(first, near))
		s.Wait(time.Second) // let a third leader replicate its log
		s.Crash(sim.Leader)
		s.Heal()
		s.WaitForSameState() // applying a conflicting entry would also fail the test
		assert.NotEqual(t, "x=second", s.State(second))
	})
}

// A follower catches up after it restarts.
func TestFollowerCatchesUp(t *testing.T) {
	lab.Scenario{Servers: 3}.RunScript(t, func(t *testing.T, s *lab.Script) {
		s.Put("x", "1")
		away := s.Followers()[0]
		s.Crash(sim.Machine(away))
		s.Put("x", "2")
		s.Restart(sim.Machine(away))
		s.WaitForSameState()
		assert.Equal(t, "x=2", s.State(away))
	})
}

// A follower that has fallen far behind catches up from a snapshot.
func TestFollowerGetsASnapshot(t *testing.T) {
	lab.Scenario{Servers: 3, Settings: lab.Settings{SnapshotEvery: 10}}.RunScript(t, func(t *testing.T, s *lab.Script) {
		s.Put("x", "1")
		away := s.Followers()[0]
		s.Crash(sim.Machine(away))
		for range 100 {
			s.Put("x", "2")
		}
		s.Restart(sim.Machine(away))
		s.WaitForSameState()
		assert.Less(t, len(s.Applied(away)), 50, "most commands should have been covered by the snapshot")
	})
}

// A write completes even if the leader crashes before committing it.
func TestCrashDuringWrite(t *testing.T) {
	lab.Scenario{}.RunScript(t, func(t *testing.T, cluster *lab.Script) {
		cluster.Put("x", "1")
		write := cluster.Start(rsm.Put("x", "2"))
		cluster.WaitForMessage("replicate", sim.Follower)
		cluster.Crash(sim.Leader)
		assert.False(t, write.Answered())
		assert.True(t, write.Wait())
		assert.Equal(t, "2", cluster.Get("x"))
	})
}

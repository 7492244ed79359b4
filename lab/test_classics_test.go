package lab_test

import (
	"testing"
	"time"

	"quorumlab/lab"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/node"
	"quorumlab/rsm"
	"quorumlab/sim"
)

// classic is a behaviour of consensus that courses and engineers test, as a Script.
type classic struct {
	name     string
	scenario lab.Scenario
	play     func(t *testing.T, s *lab.Script)
}

// play runs classic behaviours on every protocol.
func play(t *testing.T, all []classic) {
	for _, c := range all {
		for _, p := range lab.Protocols() {
			t.Run(c.name+"/"+p.Name, func(t *testing.T) {
				t.Parallel()
				scenario := c.scenario // the protocols run at the same time
				scenario.Protocols = []lab.Protocol{p}
				c.play(t, scenario.Script(t))
			})
		}
	}
}

// count is what a counter stands at.
func count(t *testing.T, s *lab.Script) int64 {
	t.Helper()
	result, err := rsm.DecodeCounterResult(s.Read(rsm.ReadCounter()))
	require.NoError(t, err)
	return result.Value
}

var (
	three    = lab.Scenario{Servers: 3}
	five     = lab.Scenario{Servers: 5}
	spare    = lab.Scenario{Servers: 3, Spares: 2}
	counting = lab.Scenario{Servers: 3, Workload: lab.CounterWorkload()}
)

// TestClassicsOfElections: which server leads, and what an old leader may do.
func TestClassicsOfElections(t *testing.T) {
	play(t, []classic{
		{"a leader is elected", five, func(t *testing.T, s *lab.Script) {
			s.WaitForLeader()
			assert.Len(t, s.Followers(), 4)
		}},
		{"the leader stays while nothing fails", five, func(t *testing.T, s *lab.Script) {
			leader := s.WaitForLeader()
			s.Wait(5 * time.Second)
			assert.Equal(t, leader, s.Leader())
		}},
		{"the leader crashes and another takes over", three, func(t *testing.T, s *lab.Script) {
			s.Put("x", "1")
			old := s.Leader()
			s.Crash(sim.Leader)
			s.WaitForLeader(old)
			assert.Equal(t, "1", s.Get("x"))
		}},
		{"the old leader returns as a follower", five, func(t *testing.T, s *lab.Script) {
			old := s.WaitForLeader()
			s.Crash(sim.Leader)
			leader := s.WaitForLeader(old)
			s.Restart(sim.Machine(old))
			s.Wait(2 * time.Second)
			assert.Equal(t, leader, s.Leader())
		}},
		{"all boot at once and one wins", five, func(t *testing.T, s *lab.Script) {
			s.Crash(sim.All)
			s.Restart(sim.All)
			s.WaitForLeader()
			s.Put("x", "1")
		}},
		{"without a majority there is no new leader", three, func(t *testing.T, s *lab.Script) {
			s.WaitForLeader()
			s.Crash(sim.Leader)
			s.Crash("S1+S2+S3")
			s.Restart("S2")
			s.Wait(3 * time.Second)
			assert.Zero(t, s.Leader())
			s.Restart("S3")
			s.WaitForLeader()
		}},
		{"a follower that was cut off does not depose the leader", three, func(t *testing.T, s *lab.Script) {
			leader := s.WaitForLeader()
			away := sim.Machine(s.Followers()[0])
			s.Cut(away)
			s.Wait(2 * time.Second)
			s.Reconnect(away)
			s.Wait(2 * time.Second)
			assert.Equal(t, leader, s.Leader())
		}},
		{"a leader that receives nothing is replaced", three, func(t *testing.T, s *lab.Script) {
			old := s.WaitForLeader()
			s.CutOneWay(sim.All, sim.Leader)
			s.WaitForLeader(old)
			s.Put("x", "1")
		}},
		{"a leader whose messages are lost is replaced", three, func(t *testing.T, s *lab.Script) {
			old := s.WaitForLeader()
			s.CutOneWay(sim.Leader, sim.All)
			s.WaitForLeader(old)
			s.Put("x", "1")
		}},
		{"the leadership is transferred", three, func(t *testing.T, s *lab.Script) {
			s.Put("x", "1")
			to := s.Followers()[0]
			s.TransferLeadership(to)
			assert.Equal(t, "1", s.Client(to).Get("x"))
		}},
		{"a paused leader is replaced and does not know it", three, func(t *testing.T, s *lab.Script) {
			s.Put("x", "1")
			old := s.Leader()
			s.Pause(sim.Leader)
			s.WaitForLeader(old)
			s.Put("x", "2")
			s.Resume(sim.Machine(old))
			assert.NotEqual(t, "1", s.Client(old).StartRead(rsm.Get("x")).Value())
		}},
		{"a follower sends clients to the leader", three, func(t *testing.T, s *lab.Script) {
			s.Put("x", "1")
			_, answered := s.Client(s.Followers()[0]).TryGet("x")
			assert.False(t, answered)
		}},
	})
}

// TestClassicsOfLogs: what is committed, what is not, and how logs become equal again.
func TestClassicsOfLogs(t *testing.T) {
	play(t, []classic{
		{"every server applies the same commands in the same order", five, func(t *testing.T, s *lab.Script) {
			s.Put("x", "1")
			s.Put("x", "2")
			s.WaitForSameState()
			for _, server := range s.Followers() {
				assert.Equal(t, [][]byte{rsm.Put("x", "1"), rsm.Put("x", "2")}, s.Applied(server))
			}
		}},
		{"a minority commits nothing", five, func(t *testing.T, s *lab.Script) {
			s.Put("x", "1")
			s.Crash("S1+S2+S3")
			assert.False(t, s.TryPut("x", "2"))
			s.Restart("S1")
			s.Put("x", "3")
		}},
		{"half of four servers commit nothing", lab.Scenario{Servers: 4}, func(t *testing.T, s *lab.Script) {
			s.Put("x", "1")
			s.Partition("S1+S2", "S3+S4")
			assert.False(t, s.TryPut("x", "2"))
			s.Reconnect(sim.All)
			s.Put("x", "3")
		}},
		{"a deposed leader acknowledges no write", five, func(t *testing.T, s *lab.Script) {
			old := s.WaitForLeader()
			s.Cut(sim.Leader)
			assert.False(t, s.Client(old).TryPut("x", "1"))
		}},
		{"a deposed leader answers no stale read", five, func(t *testing.T, s *lab.Script) {
			s.Put("x", "1")
			old := s.Leader()
			s.Cut(sim.Leader)
			s.Client(s.WaitForLeader(old)).Put("x", "2")
			_, answered := s.Client(old).TryGet("x")
			assert.False(t, answered)
		}},
		{"logs that differ become equal", five, func(t *testing.T, s *lab.Script) {
			old := s.WaitForLeader()
			s.Cut(sim.Leader)
			s.Client(old).Start(rsm.Put("x", "lost")).Wait()
			s.Client(s.WaitForLeader(old)).Put("x", "kept")
			s.Reconnect(sim.All)
			s.WaitForSameState()
			assert.Equal(t, "x=kept", s.State(old))
		}},
		{"a long log of uncommitted entries is replaced", five, func(t *testing.T, s *lab.Script) {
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
		}},
		{"Figure 8: an old entry on a majority is not safe yet", five, func(t *testing.T, s *lab.Script) {
			first := s.WaitForLeader()
			near := s.Followers()[0]
			s.Partition(sim.Machines(first, near), sim.All)
			s.Client(first).Start(rsm.Put("x", "first")) // on two servers
			second := s.WaitForLeader(first)             // of the three others
			s.Cut(sim.Machine(second))
			s.Client(second).Start(rsm.Put("x", "second")) // on one
			s.Wait(10 * time.Millisecond)
			s.Crash(sim.Machine(second))
			s.Reconnect(sim.Machines(first, near))
			s.WaitForLeader(second) // copies what it has to the others
			s.Crash(sim.Leader)
			s.Heal()
			s.WaitForSameState() // and no server has applied anything else in between
		}},
		{"a follower that crashed catches up", three, func(t *testing.T, s *lab.Script) {
			s.Put("x", "1")
			away := s.Followers()[0]
			s.Crash(sim.Machine(away))
			s.Put("x", "2")
			s.Restart(sim.Machine(away))
			s.WaitForSameState()
			assert.Equal(t, "x=2", s.State(away))
		}},
		{"a follower that is far behind gets a snapshot", lab.Scenario{Servers: 3, Settings: lab.Settings{SnapshotEvery: 10}},
			func(t *testing.T, s *lab.Script) {
				s.Put("x", "1")
				away := s.Followers()[0]
				s.Crash(sim.Machine(away))
				for range 100 {
					s.Put("x", "2")
				}
				s.Restart(sim.Machine(away))
				s.WaitForSameState()
				assert.Less(t, len(s.Applied(away)), 50, "the rest came with the snapshot")
			}},
		{"an entry that is committed survives its leader", five, func(t *testing.T, s *lab.Script) {
			for _, value := range []string{"1", "2", "3"} {
				s.Put("x", value)
				s.Crash(sim.Leader)
				assert.Equal(t, value, s.Get("x"))
				s.Restart(sim.All)
			}
		}},
		{"two clients race and one wins", three, func(t *testing.T, s *lab.Script) {
			a, b := s.Start(rsm.PutIfAbsent("x", "a")), s.Start(rsm.PutIfAbsent("x", "b"))
			require.True(t, a.Wait() && b.Wait())
			assert.NotEqual(t, a.Answer(), b.Answer())
		}},
		{"requests that are under way when the leader crashes are answered", three, func(t *testing.T, s *lab.Script) {
			s.WaitForLeader()
			var all []*lab.Request
			for range 10 {
				all = append(all, s.Start(rsm.Put("x", "1")))
			}
			s.Wait(time.Millisecond)
			s.Crash(sim.Leader)
			for _, r := range all {
				assert.True(t, r.Wait())
			}
		}},
	})
}

// TestClassicsOfClients: a command is applied once, whatever is lost or repeated.
func TestClassicsOfClients(t *testing.T) {
	play(t, []classic{
		{"a request that comes twice is applied once", counting, func(t *testing.T, s *lab.Script) {
			c := s.Client()
			c.Do(rsm.Add(1))
			c.Repeat()
			assert.EqualValues(t, 1, count(t, s))
		}},
		{"a repeated request is recognised by the next leader", counting, func(t *testing.T, s *lab.Script) {
			c := s.Client()
			c.Do(rsm.Add(1))
			s.Crash(sim.Leader)
			c.Repeat()
			assert.EqualValues(t, 1, count(t, s))
		}},
		{"a reply is lost and the retry is answered", counting, func(t *testing.T, s *lab.Script) {
			s.WaitForLeader()
			r := s.Start(rsm.Add(1))
			s.CutOneWay(sim.All, sim.Clients)
			s.Wait(500 * time.Millisecond)
			s.Heal()
			assert.True(t, r.Wait())
			assert.EqualValues(t, 1, count(t, s))
		}},
		{"messages are lost, doubled and late", counting, func(t *testing.T, s *lab.Script) {
			s.Begin(sim.Disturbance{Loss: 0.1, Duplication: 0.5, Reordering: 0.2})
			for range 20 {
				s.Do(rsm.Add(1))
			}
			assert.EqualValues(t, 20, count(t, s))
		}},
		{"many clients count at once", counting, func(t *testing.T, s *lab.Script) {
			var last *lab.Request
			for range 20 {
				last = s.Start(rsm.Add(1))
			}
			last.Wait()
			s.Wait(time.Second)
			assert.EqualValues(t, 20, count(t, s))
		}},
		{"a client reads what it wrote, and what others wrote before", three, func(t *testing.T, s *lab.Script) {
			a, b := s.Client(), s.Client()
			a.Put("x", "1")
			assert.Equal(t, "1", b.Get("x"))
			b.Put("x", "2")
			assert.Equal(t, "2", a.Get("x"))
		}},
		{"a lease ends before another leads", lab.Scenario{Servers: 3, Settings: lab.Settings{Reads: lab.ReadLease}},
			func(t *testing.T, s *lab.Script) {
				s.Put("x", "1")
				s.Wait(time.Second)
				old := s.Leader()
				s.Cut(sim.Leader)
				assert.Equal(t, "1", s.Client(old).Get("x"), "its lease goes on")
				s.Client(s.WaitForLeader(old)).Put("x", "2")
				_, answered := s.Client(old).TryGet("x")
				assert.False(t, answered)
			}},
	})
}

// TestClassicsOfMembers: servers join and leave.
func TestClassicsOfMembers(t *testing.T) {
	play(t, []classic{
		{"a server is added and catches up", spare, func(t *testing.T, s *lab.Script) {
			s.Put("x", "1")
			s.ChangeMembership(1, 2, 3, 4)
			s.WaitForSameState(1, 4)
		}},
		{"a server is removed and not missed", three, func(t *testing.T, s *lab.Script) {
			s.Put("x", "1")
			s.ChangeMembership(1, 2)
			s.Crash("S3")
			s.Put("x", "2")
			s.Crash("S2")
			assert.False(t, s.TryPut("x", "3"), "one of two")
		}},
		{"the leader is removed", five, func(t *testing.T, s *lab.Script) {
			old := s.WaitForLeader()
			s.ChangeMembership(s.Followers()...)
			s.WaitForLeader(old)
			s.Crash(sim.Machine(old))
			s.Put("x", "1")
		}},
		{"a server that is gone is replaced", spare, func(t *testing.T, s *lab.Script) {
			s.Put("x", "1")
			gone := s.Followers()[0]
			s.Crash(sim.Machine(gone))
			s.ChangeMembership(without([]node.ID{1, 2, 3, 4}, gone)...)
			s.WaitForSameState(without([]node.ID{1, 2, 3, 4}, gone)...)
		}},
		{"all servers are replaced", lab.Scenario{Servers: 3, Spares: 3}, func(t *testing.T, s *lab.Script) {
			s.Put("x", "1")
			s.ChangeMembership(4, 5, 6)
			s.WaitForLeader(1, 2, 3)
			s.Crash("S1+S2+S3")
			assert.Equal(t, "1", s.Get("x"))
		}},
	})
}

func without(all []node.ID, gone node.ID) (rest []node.ID) {
	for _, id := range all {
		if id != gone {
			rest = append(rest, id)
		}
	}
	return rest
}

// TestClassicsOfMachines: disks, clocks and power.
func TestClassicsOfMachines(t *testing.T) {
	play(t, []classic{
		{"a power cut loses nothing that was acknowledged", three, func(t *testing.T, s *lab.Script) {
			s.Put("x", "1")
			s.Crash(sim.All)
			s.Restart(sim.All)
			assert.Equal(t, "1", s.Get("x"))
		}},
		{"a crash between write and sync", three, func(t *testing.T, s *lab.Script) {
			s.WaitForLeader()
			r := s.Start(rsm.Put("x", "1"))
			s.Wait(1500 * time.Microsecond) // the request takes one millisecond, the sync another
			s.Crash(sim.All)
			assert.False(t, r.Answered())
			s.Restart(sim.All)
			s.WaitForSameState()
		}},
		{"the leader's disk is full", three, func(t *testing.T, s *lab.Script) {
			s.WaitForLeader()
			end := s.Begin(sim.FullDisk{Target: sim.Leader})
			s.Put("x", "1")
			end()
			s.WaitForSameState()
		}},
		{"one slow disk does not slow the service", three, func(t *testing.T, s *lab.Script) {
			s.WaitForLeader()
			s.Begin(sim.SlowDisk{Target: sim.Follower, PerSync: sim.Constant(time.Second)})
			before := s.Now()
			s.Put("x", "1")
			assert.Less(t, s.Now()-before, 100*time.Millisecond)
		}},
		{"the leader's clock jumps", three, func(t *testing.T, s *lab.Script) {
			s.Put("x", "1")
			s.Begin(sim.ClockJump{Target: sim.Leader, By: sim.Duration(time.Hour)})
			assert.Equal(t, "1", s.Get("x"))
		}},
		{"servers restart one after the other", three, func(t *testing.T, s *lab.Script) {
			s.Put("x", "1")
			for _, server := range []sim.Target{"S1", "S2", "S3"} {
				s.Crash(server)
				assert.Equal(t, "1", s.Get("x"))
				s.Restart(server)
				s.WaitForSameState()
			}
		}},
		{"a server that lost its disk is replaced", spare, func(t *testing.T, s *lab.Script) {
			s.Put("x", "1")
			lost := s.Followers()[0]
			s.Crash(sim.Machine(lost))
			s.Begin(sim.Wipe{Target: sim.Machine(lost)})
			s.ChangeMembership(without([]node.ID{1, 2, 3, 4}, lost)...)
			s.WaitForSameState(without([]node.ID{1, 2, 3, 4}, lost)...)
		}},
		{"two servers see the third and not each other", three, func(t *testing.T, s *lab.Script) {
			s.Put("x", "1")
			s.Partition("S1", "S2")
			s.Put("x", "2")
		}},
	})
}

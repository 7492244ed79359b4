package scenarios_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/lab"
	"quorumlab/rsm"
	"quorumlab/sim"
)

// A read returns the latest acknowledged write, whichever client issued it.
func TestReadsSeeEarlierWrites(t *testing.T) {
	scenario := lab.Scenario{Title: "Two clients read each other's writes", Servers: 3}
	scenario.RunScript(t, func(t *testing.T, s *lab.Script) {
		a, b := s.Client(), s.Client()
		a.Put("x", "1")
		assert.Equal(t, "1", b.Get("x"))
		b.Put("x", "2")
		assert.Equal(t, "2", a.Get("x"))
	})
}

// Two clients race to create the same key, and only one succeeds.
func TestTwoClientsRace(t *testing.T) {
	scenario := lab.Scenario{Title: "Two clients race to create a key", Servers: 3}
	scenario.RunScript(t, func(t *testing.T, s *lab.Script) {
		a, b := s.Start(rsm.PutIfAbsent("x", "a")), s.Start(rsm.PutIfAbsent("x", "b"))
		require.True(t, a.Wait() && b.Wait())
		assert.NotEqual(t, a.Answer(), b.Answer())
	})
}

// Twenty clients increment a counter concurrently, and no increment is lost.
func TestManyClientsCount(t *testing.T) {
	scenario := lab.Scenario{
		Title:    "Twenty clients increment a counter concurrently",
		Servers:  3,
		Workload: lab.CounterWorkload(),
	}
	scenario.RunScript(t, func(t *testing.T, s *lab.Script) {
		var last *lab.Request
		for range 20 {
			last = s.Start(rsm.Add(1))
		}
		last.Wait()
		s.Wait(time.Second)
		assert.EqualValues(t, 20, count(t, s))
	})
}

// A duplicate request is applied only once.
func TestRepeatedRequest(t *testing.T) {
	scenario := lab.Scenario{Title: "A client sends the same request twice", Servers: 3, Workload: lab.CounterWorkload()}
	scenario.RunScript(t, func(t *testing.T, s *lab.Script) {
		c := s.Client()
		c.Do(rsm.Add(1))
		c.Repeat()
		assert.EqualValues(t, 1, count(t, s))
	})
}

// A new leader detects a duplicate of a request that the previous leader applied.
func TestRepeatedRequestAfterCrash(t *testing.T) {
	scenario := lab.Scenario{
		Title:    "A client repeats a request after the leader has crashed",
		Servers:  3,
		Workload: lab.CounterWorkload(),
	}
	scenario.RunScript(t, func(t *testing.T, s *lab.Script) {
		c := s.Client()
		c.Do(rsm.Add(1))
		s.Crash(sim.Leader)
		c.Repeat()
		assert.EqualValues(t, 1, count(t, s))
	})
}

// Each of twenty increments is applied exactly once, even if messages are lost, duplicated or
// reordered.
func TestCountingOnABadNetwork(t *testing.T) {
	scenario := lab.Scenario{
		Title:    "Clients increment a counter over an unreliable network",
		Servers:  3,
		Workload: lab.CounterWorkload(),
	}
	scenario.RunScript(t, func(t *testing.T, s *lab.Script) {
		s.Begin(sim.Disturbance{Loss: 0.1, Duplication: 0.5, Reordering: 0.2})
		for range 20 {
			s.Do(rsm.Add(1))
		}
		assert.EqualValues(t, 20, count(t, s))
	})
}

// If a response is lost, the client's retry succeeds without applying the command a second time.
func TestLostReply(t *testing.T) {
	scenario := lab.Scenario{Title: "A response is lost, and the client retries", Servers: 3, Workload: lab.CounterWorkload()}
	scenario.RunScript(t, func(t *testing.T, s *lab.Script) {
		s.WaitForLeader()
		r := s.Start(rsm.Add(1))
		s.CutOneWay(sim.All, sim.Clients)
		s.Wait(500 * time.Millisecond)
		s.Heal()
		assert.True(t, r.Wait())
		assert.EqualValues(t, 1, count(t, s))
	})
}

// count returns the current value of the replicated counter.
func count(t *testing.T, s *lab.Script) int64 {
	t.Helper()
	result, err := rsm.DecodeCounterResult(s.Read(rsm.ReadCounter()))
	require.NoError(t, err)
	return result.Value
}

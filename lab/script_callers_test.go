package lab

import (
	"runtime"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/lab/internal/guard"
	"quorumlab/rsm"
	"quorumlab/sim"
)

// callingMachine is a key-value store that calls a function whenever it applies a command.
type callingMachine struct {
	*rsm.KeyValue
	onApply *func()
}

func (m callingMachine) Apply(command []byte) []byte {
	(*m.onApply)()
	return m.KeyValue.Apply(command)
}

func scenarioCalling(onApply *func()) Scenario {
	machine := func() rsm.StateMachine { return callingMachine{rsm.NewKeyValue(), onApply} }
	return Scenario{Workload: Workload{Machine: machine}}
}

func TestOverlappingCallsFail(t *testing.T) {
	for name, call := range map[string]func(*Script){
		"Put":    func(s *Script) { s.Put("y", "1") },
		"Status": func(s *Script) { s.Status(1) },
		"Leader": func(s *Script) { s.Leader() },
		"Crash":  func(s *Script) { s.Crash(sim.Follower) },
		"Heal":   (*Script).Heal,
	} {
		onApply := func() {}
		r, complaint := playScript(scenarioCalling(&onApply), func(s *Script) {
			var other sync.WaitGroup
			onApply = sync.OnceFunc(func() {
				other.Go(func() { call(s) })
				for !s.callers.Overlapped() {
					runtime.Gosched()
				}
			})
			s.Put("x", "1")
			other.Wait()
		})
		assert.Nil(t, r, name)
		assert.Contains(t, complaint, guard.ErrOverlap.Error(), name)
	}
}

func TestCallsThatDoNotOverlapPass(t *testing.T) {
	onApply := func() {}
	_, complaint := playScript(scenarioCalling(&onApply), func(s *Script) {
		onApply = func() { s.Leader() } // simulated code may inspect the script
		t.Run("another goroutine", func(*testing.T) { s.Put("x", "1") })
		assert.Equal(t, "1", s.Get("x"))
		onApply = func() {}
	})
	assert.Empty(t, complaint)
}

// The condition holds on the first call, so that Never returns without depending on real time.
func TestNeverIsRejected(t *testing.T) {
	r, complaint := playScript(Scenario{}, func(s *Script) {
		s.Put("x", "1")
		s.Cut(sim.Leader)
		assert.Never(new(errorRecorder), func() bool { return s.Leader() != 0 }, time.Hour, time.Millisecond)
	})
	require.Nil(t, r)
	assert.Equal(t, guard.ErrRealTime.Error(), complaint)
}

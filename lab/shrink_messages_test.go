package lab

import (
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/sim"
)

// Replacing a random network fault with an explicit fault for each affected message must not change
// the clients' results or their timing.
func TestPerMessageFaultsReproduceRandomFault(t *testing.T) {
	for _, fault := range []string{
		"bare-quorums,probability=1",
		"stragglers,probability=0.5,anyType=true",
		"echo,probability=0.3,delay=uniform(1ms,50ms)",
		"filter,drop=0.2,delay=uniform(0s,9ms)",
		"disturbance,loss=0.1,duplication=0.2,reordering=0.2,corruption=0.1",
	} {
		s := Scenario{Clients: []Load{{Rate: 30}}, Duration: time.Second, Roam: true}
		s = s.WithFaults(parsed(t, fault+",start=1ms,end=900ms"))
		p := casPaxos("")
		random := Run(s, p, 1).Freeze()
		random.Duration = time.Second
		r := random.Run(s, p)
		candidates := newShrinker(t.Context(), random, s, r, Budget{}, nil).withSingleMessages()
		require.Len(t, candidates, 2, fault)
		exact := candidates[1]
		assert.False(t, slices.ContainsFunc(exact.Schedule, drawsMessages), fault)
		assert.Greater(t, len(r.Operations), 5, fault)
		assert.Equal(t, r.Operations, exact.Run(s, p).Operations, fault)
		assert.NotEqual(t, r.Operations, exact.with().Run(s, p).Operations, fault)
	}
}

// relabelledPause is a pause with arbitrary display text.
type relabelledPause struct {
	sim.Pause
	text string
}

func (f relabelledPause) Label() string      { return f.text }
func (f relabelledPause) String() string     { return f.text }
func (f relabelledPause) Traits() sim.Traits { return sim.TraitsOf(f.Pause) }

// Either fault alone causes the failure, so the order in which the shrinker tries to remove them
// determines which fault remains.
func TestFaultGroupOrderIgnoresDisplayText(t *testing.T) {
	span := sim.Between(300*time.Millisecond, 400*time.Millisecond)
	for _, texts := range [][2]string{{"a", "z"}, {"z", "a"}, {"same", "same"}} {
		s := shrinkerWithOneFault(t, func(r *Result) bool { return len(r.Faults) > 0 })
		s.best.Schedule = sim.Schedule{
			relabelledPause{sim.Pause{Span: span, Target: "S1"}, texts[0]},
			relabelledPause{sim.Pause{Span: span, Target: "S2"}, texts[1]},
		}
		s.groupsOfMessages()
		require.Len(t, s.best.Schedule, 1, "labels %q", texts)
		assert.Equal(t, sim.Target("S2"), sim.TargetOf(s.best.Schedule[0]), "labels %q", texts)
	}
}

// The keys that group per-message faults affect the result of shrinking, so they must not depend on
// display text.
func TestPerMessageFaultGroupKeysAreStable(t *testing.T) {
	for want, f := range map[string]sim.OneMessage{
		"message from S1 to S2 lost":    {From: "S1", To: "S2", Is: sim.Lost},
		"Accept from S2 to S3 late":     {Types: "Accept", From: "S2", To: "S3", Is: sim.Late, After: sim.Duration(time.Second)},
		"Accept from S2 to S3 repeated": {Types: "Accept", From: "S2", To: "S3", Is: sim.Repeated, Nth: 3},
	} {
		assert.Equal(t, want, groupOf(f))
	}
}

// shrinkerWithPauses returns a shrinker whose initial run resembles an mqsim run: it has a pause and
// a request every two seconds. The nth pause lasts n milliseconds, so its length identifies it.
func shrinkerWithPauses(t *testing.T, fails func(r *Result) bool) *shrinker {
	const faults = 16
	base := mustFind("steady")
	f := Replay{Scenario: base.Name, Protocol: Raft.Name, Seed: 1, Servers: 3, Clients: make([]Load, 1)}
	for n := 1; n <= faults; n++ {
		at := time.Duration(n) * 2 * time.Second
		f.Schedule = append(f.Schedule, sim.Pause{Span: sim.Between(at, at+time.Duration(n)*time.Millisecond), Target: "S1"})
		f.Clients[0].Calls = append(f.Clients[0].Calls, Call{At: at, Number: n})
		f.Duration = at + time.Second
	}
	r := f.Run(base, Raft)
	require.NoError(t, r.Err)
	s := newShrinker(t.Context(), f, base, r, Budget{}, func(Shrinking) {})
	s.reseedable = false
	s.same = fails
	return s
}

// hasPause reports whether a run contains the given pause from shrinkerWithPauses, and the
// corresponding request.
func hasPause(r *Result, number int) bool {
	isPause := func(f sim.Fault) bool {
		start, end := f.Window()
		return end-start == time.Duration(number)*time.Millisecond
	}
	isRequest := func(o Operation) bool { return o.Number == number }
	return slices.ContainsFunc(r.Faults, isPause) && slices.ContainsFunc(r.Operations, isRequest)
}

func TestShrinkerIsolatesResponsibleFaultInFewRuns(t *testing.T) {
	for _, number := range []int{1, 11, 16} {
		s := shrinkerWithPauses(t, func(r *Result) bool { return hasPause(r, number) })
		s.narrow()
		assert.Len(t, s.best.Schedule, 1)
		assert.Equal(t, []Call{{At: s.earliest, Number: number}}, s.best.Clients[0].Calls)
		assert.LessOrEqual(t, s.runs, 7)
	}
}

// A program that recovers slowly appears to fail in any run that does not wait for it, so the
// shrinker must confirm its result with a run that waits.
func TestShrinkerDoesNotMistakeSlowRecoveryForFailure(t *testing.T) {
	s := shrinkerWithPauses(t, nil)
	s.class = Class{Outside, "Check"}
	s.same = func(r *Result) bool {
		waited := r.Scenario.expected == Class{}
		return !waited || hasPause(r, 5)
	}
	s.shrinkMessages()
	assert.Len(t, s.best.Schedule, 1)
	assert.True(t, hasPause(s.best.Run(s.base, Raft), 5))
}

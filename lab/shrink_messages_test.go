package lab

import (
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/sim"
)

// rowOfFaults returns a search that starts from a run like those of mqsim: a pause with a request every two
// seconds. Each pause is a millisecond longer than the last one, so its length is its number.
func rowOfFaults(t *testing.T, fails func(r *Result) bool) *shrinker {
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

// hasPause reports whether a run has a pause of rowOfFaults, and its request.
func hasPause(r *Result, number int) bool {
	isPause := func(f sim.Fault) bool {
		start, end := f.Window()
		return end-start == time.Duration(number)*time.Millisecond
	}
	isRequest := func(o Operation) bool { return o.Number == number }
	return slices.ContainsFunc(r.Faults, isPause) && slices.ContainsFunc(r.Operations, isRequest)
}

func TestNarrowFindsTheFaultInFewRuns(t *testing.T) {
	for _, number := range []int{1, 11, 16} {
		s := rowOfFaults(t, func(r *Result) bool { return hasPause(r, number) })
		s.narrow()
		assert.Len(t, s.best.Schedule, 1)
		assert.Equal(t, []Call{{At: s.earliest, Number: number}}, s.best.Clients[0].Calls)
		assert.LessOrEqual(t, s.runs, 7)
	}
}

// A program that recovers slowly looks broken in every run that doesn't wait for it.
func TestShrinkMessagesKeepsOnlyALastingFailure(t *testing.T) {
	s := rowOfFaults(t, nil)
	s.class = Class{Outside, "Check"}
	s.same = func(r *Result) bool {
		waited := r.Scenario.expected == Class{}
		return !waited || hasPause(r, 5)
	}
	s.shrinkMessages()
	assert.Len(t, s.best.Schedule, 1)
	assert.True(t, hasPause(s.best.Run(s.base, Raft), 5))
}

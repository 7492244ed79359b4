package mqjudge

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"quorumlab/internal/testing/testflags"
	lin "quorumlab/linearizability"
)

// randomHistory applies random operations to a queue, and records each with an interval around its
// linearization point. Some of the operations receive no response.
func randomHistory(r *rand.Rand, leases bool) (h lin.History) {
	var stored []string
	held := make(map[string]bool)
	overlap := 1 + r.Int64N(5)
	for i := range 6 + r.IntN(12) {
		op := lin.Operation{Outcome: lin.OutcomeOK, Call: int64(2*i) - r.Int64N(overlap), Return: int64(2*i) + r.Int64N(overlap)}
		switch choice := r.IntN(7); {
		case choice < 2:
			stored = append(stored, fmt.Sprint("m", i))
			op.Input = lin.Enqueue{Value: stored[len(stored)-1]}
		case choice < 5 || !leases || len(stored) == 0:
			op.Input = lin.Dequeue{}
			if leases {
				op.Input = lin.Receive{}
			}
			if first := slices.IndexFunc(stored, func(m string) bool { return !held[m] }); first >= 0 {
				op.Output = stored[first]
				held[stored[first]] = true
			}
		default:
			m := stored[r.IntN(len(stored))]
			op.Input, op.Output = lin.Expire{Value: m}, held[m]
			if choice == 5 && held[m] {
				op.Input = lin.Acknowledge{Value: m}
				stored = slices.DeleteFunc(stored, func(other string) bool { return other == m })
			}
			held[m] = false
		}
		if r.IntN(5) == 0 {
			op.Outcome, op.Output = lin.OutcomeUnknown, nil
		}
		h = append(h, op)
	}
	return anonymous(h)
}

func porcupineAccepts(t *testing.T, model lin.Model, histories ...lin.History) bool {
	return !slices.ContainsFunc(histories, func(h lin.History) bool {
		report, err := lin.CheckerPorcupine.Check(model, h, 0)
		require.NoError(t, err)
		return report.Verdict != lin.VerdictOK
	})
}

func TestWindowsOfLinearizableHistoryAreLinearizable(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 0))
	count := testflags.Amount(100, 3000)
	var correct, wrong, found int
	for i := range count {
		model := []lin.Model{lin.LeasedQueue(), lin.Queue()}[i%2]
		h := randomHistory(r, i%2 == 0)
		for range r.IntN(3) {
			moved, shift := &h[r.IntN(len(h))], r.Int64N(31)-15
			moved.Call += shift
			moved.Return += shift
		}
		r.Shuffle(len(h), func(i, j int) { h[i], h[j] = h[j], h[i] })
		if porcupineAccepts(t, model, h) {
			correct++
			size := 1 + r.IntN(windowSize)
			require.True(t, porcupineAccepts(t, model, slices.Collect(windows(h, size))...), "windows of %d in %v", size, h)
			continue
		}
		wrong++
		if !porcupineAccepts(t, model, slices.Collect(windows(h, windowSize))...) {
			found++
		}
	}
	t.Logf("%d correct histories; the windows detect %d of %d incorrect histories", correct, found, wrong)
	require.Greater(t, correct, count/2)
	require.Greater(t, wrong, count/10)
	require.Greater(t, found, wrong*3/4)
}

func TestWindowedCheckDetectsEachAnomalyAtEveryPosition(t *testing.T) {
	at := func(moment int64, input lin.Input, output any) lin.Operation {
		return lin.Operation{Input: input, Output: output, Call: moment, Return: moment + 1, Outcome: lin.OutcomeOK}
	}
	// Each function returns the consumer operations for message m, which was published at time now.
	usual := func(now int64, m string) lin.History {
		return lin.History{at(now+4, lin.Receive{}, m), at(now+6, lin.Acknowledge{Value: m}, true)}
	}
	mistakes := map[string]func(int64, string) lin.History{
		"none":          usual,
		"lost":          func(int64, string) lin.History { return nil },
		"overtaken":     func(now int64, m string) lin.History { return usual(now+1000, m) },
		"leased twice":  func(now int64, m string) lin.History { return append(usual(now, m), at(now+2, lin.Receive{}, m)) },
		"invented":      func(now int64, m string) lin.History { return append(usual(now, m), at(now+8, lin.Receive{}, "x")) },
		"falsely empty": func(now int64, m string) lin.History { return append(usual(now, m), at(now+2, lin.Receive{}, nil)) },
	}
	const messages = 9
	for name, mistake := range mistakes {
		for victim := range int64(messages) {
			h := lin.History{at(10*messages, lin.Receive{}, nil)}
			for i := range int64(messages) {
				consume, m := usual, fmt.Sprint("m", i)
				if i == victim {
					consume = mistake
				}
				h = slices.Concat(h, lin.History{at(10*i, lin.Enqueue{Value: m}, nil)}, consume(10*i, m))
			}
			agreed, err := crossCheckWindows(lin.LeasedQueue(), anonymous(h))
			require.Equal(t, name == "none", agreed, "%s: m%d", name, victim)
			require.Equal(t, name == "none", err == nil, "%s: m%d", name, victim)
		}
	}
}

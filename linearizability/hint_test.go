package linearizability

import (
	"fmt"
	"io"
	"math/rand/v2"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/anishathalye/porcupine"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/checkers/witness"
	"quorumlab/internal/system/watchdog"
)

// hintCase is a random history of up to two keys, each holding an instance of the automaton,
// together with the order in which its writes took effect.
type hintCase struct {
	automaton
	h      History
	writes []int64
	// isExplained is set if the write order is enough to find a linearization: every response is
	// correct, no read changes the state, and the call times are distinct.
	isExplained bool
}

var hintKeys = []string{"x", "y"}

func newHintCase(r *rand.Rand) hintCase {
	readsWrite, hasDistinctTimes := r.IntN(4) == 0, r.IntN(2) == 0
	c := hintCase{automaton: newAutomaton(r, readsWrite), isExplained: hasDistinctTimes && !readsWrite}
	states, keys := make(map[string]int), hintKeys[:1+r.IntN(2)]
	for i := range 2 + r.Int64N(11) {
		key, command := keys[r.IntN(len(keys))], automatonCommands[r.IntN(len(automatonCommands))]
		next, response := c.apply(states[key], command)
		if r.IntN(10) == 0 {
			response, c.isExplained = fmt.Sprint(r.IntN(2)), false
		}
		op := done(int(i), 10+i-r.Int64N(3)*r.Int64N(4), 10+i+r.Int64N(3)*r.Int64N(4), Command{command}, response)
		op.Key = key
		if hasDistinctTimes {
			op.Call, op.Return = 100*op.Call-i, 100*op.Return+i
		}
		// A read that changes the state must not time out, because Model.normalize would discard it.
		mayTimeOut := !readsWrite || !isAutomatonRead(command)
		takesEffect := true
		switch choice := r.IntN(12); {
		case choice == 0:
			op.Outcome, op.Output, takesEffect = OutcomeFailed, nil, false
		case choice <= 2 && mayTimeOut:
			op.Outcome, op.Output, takesEffect = OutcomeUnknown, nil, choice == 1
		}
		if takesEffect {
			states[key] = next
		}
		if takesEffect && !isAutomatonRead(command) {
			c.writes = append(c.writes, op.Call)
		}
		c.h = append(c.h, op)
	}
	r.Shuffle(len(c.h), func(i, j int) { c.h[i], c.h[j] = c.h[j], c.h[i] })
	return c
}

// plainVerdictOf checks each key of h with Porcupine alone.
func (c hintCase) plainVerdictOf(h History) Verdict {
	for _, key := range hintKeys {
		ofKey := slices.DeleteFunc(slices.Clone(h), func(op Operation) bool { return op.Key != key || op.Outcome == OutcomeFailed })
		if c.plainVerdict(ofKey) == VerdictViolation {
			return VerdictViolation
		}
	}
	return VerdictOK
}

// hints returns the correct hint, followed by corrupt hints.
func (c hintCase) hints(r *rand.Rand) [][]int64 {
	var all []int64
	for _, op := range c.h {
		all = append(all, op.Call)
	}
	shuffled := slices.Clone(c.writes)
	r.Shuffle(len(shuffled), func(i, j int) { shuffled[i], shuffled[j] = shuffled[j], shuffled[i] })
	incomplete := slices.DeleteFunc(slices.Clone(c.writes), func(int64) bool { return r.IntN(3) == 0 })
	extra := slices.Insert(slices.Clone(c.writes), r.IntN(len(c.writes)+1), all[r.IntN(len(all))], -1)
	return [][]int64{c.writes, shuffled, incomplete, extra, all}
}

func TestHintsMatchPlainPorcupine(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 0))
	checkers := []Checker{CheckerFast, CheckerPorcupine, CheckerBoth}
	violations, misleading := 0, 0
	for n := range count() {
		c := newHintCase(r)
		plain := Own("automaton", 0, c.apply, isAutomatonRead)
		checker, want := checkers[n%len(checkers)], c.plainVerdictOf(c.h)
		unhinted, err := checker.Check(plain, c.h, 0)
		require.NoError(t, err)
		if want == VerdictViolation {
			violations++
		}
		for i, hint := range c.hints(r) {
			m, about := plain.WithHint(hint), fmt.Sprintf("hint %v, %v\n%s", hint, c.automaton, listing(c.h))
			report, err := checker.Check(m, c.h, 0)
			require.NoError(t, err, about)
			require.Equal(t, want, report.Verdict, about)
			require.Equal(t, unhinted.Core, report.Core, about)
			require.Equal(t, unhinted.Order, report.Order, about)
			for _, p := range m.parts(c.h) {
				isFollowed := requireSoundHint(t, m, m.normalize(p.history()), c.plainVerdictOf(p.history()), about)
				if i == 0 && c.isExplained {
					require.True(t, isFollowed, about)
				}
				if !isFollowed && want == VerdictOK {
					misleading++
				}
			}
		}
	}
	require.Greater(t, violations, count()/20)
	require.Greater(t, misleading, count()/10)
}

// requireSoundHint checks the verdicts of the hint-based searches that Check skips for a short
// history of one object. It reports whether the hinted order is a linearization.
func requireSoundHint(t *testing.T, m Model, h History, want Verdict, about string) (isFollowed bool) {
	inSteps, _ := m.decideInSteps(h, porcupineSteps)
	require.Equal(t, want, inSteps, about)
	_, isSwept := m.linearizeLong(h, budget{})
	require.False(t, isSwept && want == VerdictViolation, about)
	_, isSweptWithoutHint := m.WithHint(nil).linearizeLong(h, budget{})
	require.False(t, isSweptWithoutHint && !isSwept, about)
	_, checker := selector{Report: Report{model: m}}.linearize(m.whole(h), budget{})
	require.Equal(t, want == VerdictOK, checker != "", about)

	guided, _ := m.guided().searchWithin(h, 0, MaxSearchMemory)
	if m.hint != nil {
		_, found := m.hintedOrder(h, budget{})
		require.Equal(t, guided == VerdictOK, found, about)
	}
	return guided == VerdictOK
}

// appendLog returns a model whose state records the order of its writes, and which panics after
// maxCalls calls instead of searching for a long time. The empty command is a read.
func appendLog(maxCalls int) Model {
	const visible = 300
	apply := func(log, command string) (string, string) {
		maxCalls--
		if maxCalls < 0 {
			panic("the checker is searching")
		}
		if command == "" {
			return log, log
		}
		log += command
		return log[max(0, len(log)-visible):], "ok"
	}
	return Own("log", "", apply, func(command string) bool { return command == "" })
}

// concurrentAppends returns a history in which all writes are concurrent, and take effect in the
// reverse order of their calls. Every third write has no response.
func concurrentAppends(writes int) (h History, hint []int64) {
	m := appendLog(writes)
	log := m.initial
	for i := writes; i > 0; i-- {
		op := done(i, int64(i), int64(writes+1), Command{fmt.Sprint(i, " ")}, "ok")
		if i%3 == 0 {
			op = open(i, op.Call, op.Input)
		}
		log, _ = m.apply(log, op.Input)
		h, hint = append(h, op), append(hint, op.Call)
	}
	return append(h, done(0, int64(writes+2), int64(writes+3), Command{}, log)), hint
}

func TestCorrectHintAvoidsSearch(t *testing.T) {
	for _, writes := range []int{40, minSweepLength} {
		h, hint := concurrentAppends(writes)
		for _, checker := range []Checker{CheckerFast, CheckerBoth} {
			report, err := checker.Check(appendLog(10*len(h)).WithHint(hint), h, 0)
			require.NoError(t, err)
			require.Equal(t, VerdictOK, report.Verdict)
			order, _ := selector{Report: report}.order(h)
			require.Len(t, order, len(h))
		}
	}
}

// Without the check for a complete order, Porcupine would try every subset of the writes with
// unknown outcomes.
func TestWrongHintIsRejectedInFewSteps(t *testing.T) {
	h := History{done(0, 100, 101, Command{}, "thin air")}
	for i := 1; i <= 40; i++ {
		h = append(h, open(i, int64(i), Command{fmt.Sprint(i)}))
	}
	verdict, _ := appendLog(100).WithHint([]int64{1}).guided().searchInSteps(h, 1000)
	require.Equal(t, VerdictViolation, verdict)
}

func TestHintedLinearizationCanBeReplayedForVisualisation(t *testing.T) {
	h, hint := concurrentAppends(10)
	m := appendLog(1000).WithHint(hint)
	model, operations := m.guided().search(h, h.inputs())
	result, info := porcupine.CheckOperationsVerbose(model, operations, 0)
	require.Equal(t, porcupine.Ok, result)
	require.NoError(t, porcupine.Visualize(model, info, io.Discard))

	report, err := Check(m, h, 0)
	require.NoError(t, err)
	require.NotNil(t, Witness(report, h, Explanation{}, witness.Request{})(len(h)))
}

// readAndWrite contains a write that the hint {1} identifies, and a read that the guided search has
// to place by itself.
var readAndWrite = History{done(0, 1, 4, Command{"write"}, "ok"), done(1, 2, 3, Command{"read"}, "ok")}

func TestHintedSearchRespectsTimeLimit(t *testing.T) {
	for _, blocked := range []string{"read", "write"} {
		m := Own("blocking", 0, func(_ int, command string) (int, string) {
			if command == blocked {
				<-t.Context().Done()
			}
			return 0, "ok"
		}, nil)
		report, err := Check(m.WithHint([]int64{1}), readAndWrite, 20*time.Millisecond)
		require.NoError(t, err)
		require.Equal(t, VerdictUnknown, report.Verdict)
	}
	h, hint := concurrentAppends(10)
	_, found := appendLog(0).WithHint(hint).hintedOrder(h, budget{limited: true})
	require.False(t, found)
}

func TestHintedSearchRespectsMemoryLimit(t *testing.T) {
	const limit, stateBytes = 4 << 20, 8 << 10
	calls := 0
	m := Own("large", "", func(_, command string) (string, string) {
		calls++
		return strings.Repeat(command, stateBytes), "ok"
	}, nil)
	var h History
	var hint []int64
	for i := range int64(4 * heapCheckInterval) {
		h, hint = append(h, done(0, 2*i, 2*i+1, Command{"a"}, "ok")), append(hint, 2*i)
	}
	runtime.GC()
	verdict, outOfMemory := m.WithHint(hint).decideWithin(h, 0, limit)
	require.Equal(t, VerdictUnknown, verdict)
	require.True(t, outOfMemory)
	require.Less(t, calls, len(h))
}

func TestHintedSearchPropagatesModelPanicAndGoexit(t *testing.T) {
	for want, next := range map[string]func() any{
		"wrong":      func() any { panic("wrong") },
		"<nil>":      func() any { runtime.Goexit(); return nil },
		"unhashable": func() any { return []int{1} },
	} {
		m := Own("broken", any(0), func(any, string) (any, string) { return next(), "ok" }, nil)
		ending := watchdog.Catch(func() { m.WithHint([]int64{1}).decide(readAndWrite, 0) })
		assert.False(t, ending.Returned, want)
		assert.Contains(t, fmt.Sprint(ending.Panic), want)
	}
}

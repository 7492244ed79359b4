package linearizability

import (
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/anishathalye/porcupine"
	"github.com/stretchr/testify/require"
)

// automaton is a random state machine with very few states and responses, so many of its operations are equal.
type automaton map[string][3]transition

type transition struct {
	next     int
	response string
}

var automatonCommands = []string{"read a", "read a", "read b", "write a", "write b"}

func isAutomatonRead(command string) bool { return strings.HasPrefix(command, "read") }

// newAutomaton returns an automaton in which, if readsWrite is set, reads change some of the states.
func newAutomaton(r *rand.Rand, readsWrite bool) automaton {
	a := make(automaton)
	for _, command := range automatonCommands {
		var row [3]transition
		for state := range row {
			row[state] = transition{state, fmt.Sprint(r.IntN(2))}
			breaksDeclaration := readsWrite && r.IntN(2) == 0
			if !isAutomatonRead(command) || breaksDeclaration {
				row[state].next = r.IntN(len(row))
			}
		}
		a[command] = row
	}
	return a
}

func (a automaton) apply(state int, command string) (int, string) {
	return a[command][state].next, a[command][state].response
}

// history returns a history with many equal timestamps, some unknown outcomes and some wrong responses.
func (a automaton) history(r *rand.Rand, readsWrite bool) (h History) {
	state := 0
	for client := range 2 + r.IntN(9) {
		command := automatonCommands[r.IntN(len(automatonCommands))]
		next, response := a.apply(state, command)
		if r.IntN(8) == 0 {
			response = fmt.Sprint(r.IntN(2))
		}
		point := int64(10 + client)
		op := done(client, point-r.Int64N(3)*r.Int64N(4), point+r.Int64N(3)*r.Int64N(4), Command{command}, response)
		// A read that changes the state must not time out, because Model.normalize would discard it.
		mayTimeOut := !readsWrite || !isAutomatonRead(command)
		if mayTimeOut && r.IntN(6) == 0 {
			op = open(client, op.Call, op.Input)
		}
		if op.Outcome == OutcomeOK || r.IntN(2) == 0 {
			state = next
		}
		h = append(h, op)
	}
	r.Shuffle(len(h), func(i, j int) { h[i], h[j] = h[j], h[i] })
	return h
}

// plainVerdict checks h with Porcupine alone, without any code of this package.
func (a automaton) plainVerdict(h History) Verdict {
	model := porcupine.Model{
		Init: func() any { return 0 },
		Step: func(state, input, output any) (bool, any) {
			next, response := a.apply(state.(int), input.(Command).Text)
			return output == nil || output == response, next
		},
	}
	var operations []porcupine.Operation
	for _, op := range h {
		if op.Outcome == OutcomeUnknown {
			op.Return = math.MaxInt64
		}
		operations = append(operations, porcupine.Operation{Input: op.Input, Output: op.Output, Call: op.Call, Return: op.Return})
	}
	if porcupine.CheckOperations(model, operations) {
		return VerdictOK
	}
	return VerdictViolation
}

func TestPruningMatchesPlainPorcupine(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 0))
	for _, readsWrite := range []bool{false, true} {
		violations, shortened := 0, 0
		for range count() {
			a := newAutomaton(r, readsWrite)
			m, h := Own("automaton", 0, a.apply, isAutomatonRead), a.history(r, readsWrite)
			want := a.plainVerdict(h)
			report, err := Check(m, h, 0)
			require.NoError(t, err)
			require.Equal(t, want, report.Verdict, "%v\n%s", a, listing(h))
			inSteps, _ := m.decideInSteps(m.normalize(h), porcupineSteps)
			require.Equal(t, want, inSteps, "%v\n%s", a, listing(h))
			if want == VerdictViolation {
				violations++
			}
			if rest, omitted := m.withoutEnclosingReads(h); omitted != nil {
				requireEachEnclosesOne(t, h, rest)
				shortened++
			}
		}
		require.Greater(t, violations, count()/10)
		require.Greater(t, shortened, count()/10)
	}
}

// requireEachEnclosesOne checks that the interval of every operation in h contains an equal operation from
// rest. Read pruning relies on this property, and a small error in it would rarely change a verdict.
func requireEachEnclosesOne(t *testing.T, h, rest History) {
	for _, outer := range h {
		isEnclosed := func(op Operation) bool {
			return op.Input == outer.Input && op.Output == outer.Output && outer.Call <= op.Call && op.Return <= outer.Return
		}
		require.True(t, slices.ContainsFunc(rest, isEnclosed), "%v", h)
	}
}

// Pruning omits the longer read, because its interval contains an equal read. However, the history is
// linearizable only if the longer read comes first and changes the initial state.
func TestPruningReadWithSideEffectCausesNoFalseViolation(t *testing.T) {
	a := automaton{
		"read":  {{1, "same"}, {1, "same"}, {2, "same"}},
		"write": {{2, "before"}, {2, "after"}, {2, "after"}},
	}
	h := History{done(0, 1, 6, Command{"read"}, "same"), done(1, 2, 3, Command{"write"}, "after"), done(1, 4, 5, Command{"read"}, "same")}
	report, err := Check(Own("automaton", 0, a.apply, isAutomatonRead), h, 0)
	require.NoError(t, err)
	require.Equal(t, VerdictOK, report.Verdict)
}

// Each case exercises one pruning rule. Without that rule, the search would try every subset of 40 operations.
func TestPruningAvoidsExponentialSearch(t *testing.T) {
	last := Own("last write", "", func(state, command string) (string, string) {
		switch command {
		case "a", "b":
			return command, "ok"
		case "last":
			return state, state
		}
		return state, "ok"
	}, isAutomatonRead)
	for rule, c := range map[string]struct {
		operation func(i int64) Operation
		last      string
		want      Verdict
	}{
		"chains":          {func(i int64) Operation { return done(0, 10+i, 100+i, Command{"ping"}, "ok") }, "c", VerdictViolation},
		"enclosing reads": {func(i int64) Operation { return done(0, 10+i, 100-i, Command{"read"}, "ok") }, "c", VerdictViolation},
		"eager reads":     {func(i int64) Operation { return done(0, 10, 100, Command{fmt.Sprint("read ", i)}, "ok") }, "a", VerdictOK},
	} {
		h := History{done(0, 1, 3, Command{"a"}, "ok"), done(1, 2, 4, Command{"b"}, "ok"), done(0, 200, 201, Command{"last"}, c.last)}
		for i := range int64(40) {
			h = append(h, c.operation(i))
		}
		verdict, _ := last.decideInSteps(h, 10_000)
		require.Equal(t, c.want, verdict, rule)
		require.Len(t, last.normalize(h), len(h), "figures must keep every read")
	}
}

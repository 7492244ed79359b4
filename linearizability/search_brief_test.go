package linearizability

import (
	"fmt"
	"strconv"
	"testing"

	"github.com/stretchr/testify/require"
)

// countingLog returns a model of an append-only log, which counts its calls.
func countingLog(calls *int) Model {
	apply := func(log, command string) (next, response string) {
		*calls++
		if command == "read" {
			return log, log
		}
		return log + command, "ok"
	}
	return Own("log", "", apply, func(command string) bool { return command == "read" })
}

// roundsOfAppends returns a history in which each round consists of concurrent appends, followed by
// a read that reveals that they took effect in reverse order.
func roundsOfAppends(rounds, appends int) (h History) {
	log := ""
	for round := range rounds {
		at := int64(4 * round)
		for i := range appends {
			h = append(h, Operation{Client: i, Input: Command{fmt.Sprint(round, ".", i, " ")}, Output: "ok", Outcome: OutcomeOK, Call: at, Return: at + 1})
			log += fmt.Sprint(round, ".", appends-1-i, " ")
		}
		h = append(h, Operation{Input: Command{"read"}, Output: log, Outcome: OutcomeOK, Call: at + 2, Return: at + 3})
	}
	return h
}

func TestBriefSearchGivesUpInsteadOfGuessing(t *testing.T) {
	for appends, isEasy := range map[int]bool{3: true, 7: false} {
		for _, want := range []Verdict{VerdictOK, VerdictViolation} {
			h := roundsOfAppends(1, appends)
			if want == VerdictViolation {
				h[len(h)-1].Output = "wrong"
			}
			m := countingLog(new(int))
			require.Equal(t, want, m.decide(h, 0))
			if !isEasy {
				want = VerdictUnknown
			}
			report, err := Check(m.WithBriefSearch(), h, 0)
			require.NoError(t, err)
			require.Equal(t, want, report.Verdict, "%d appends", appends)
		}
	}
}

// Without its reads, this history would have 2^25 orders.
func TestShrinkingKeepsReadsThatLimitTheSearch(t *testing.T) {
	h := roundsOfAppends(25, 2)
	h[len(h)-1].Output = "wrong"
	calls := 0
	m := countingLog(&calls)
	report, err := Check(m, h, 0)
	require.NoError(t, err)
	require.Equal(t, VerdictViolation, report.Verdict)
	require.Less(t, calls, 1_000_000)
	require.Less(t, len(report.Core), len(h))
	require.Equal(t, VerdictViolation, m.decide(report.Core, 0))
}

func TestFirstWrongResponse(t *testing.T) {
	h := History{
		{Key: "a", Input: Write{Value: "x"}}, {Key: "b", Input: Read{}},
		{Key: "a", Input: Read{}, Output: "x"}, {Key: "a", Input: Read{}, Output: "y"},
	}
	for i := range h {
		h[i].Outcome, h[i].Call, h[i].Return = OutcomeOK, int64(2*i), int64(2*i+1)
	}
	index, want := Register().FirstWrongResponse(h)
	require.Equal(t, 3, index)
	require.Equal(t, `"x"`, want)
	index, _ = Register().FirstWrongResponse(h[:3])
	require.Equal(t, -1, index)
}

// countingSum returns a model of a counter whose additions return the new sum, and which counts its calls.
func countingSum(calls *int) Model {
	apply := func(sum int, command string) (next int, response string) {
		*calls++
		amount, _ := strconv.Atoi(command)
		return sum + amount, fmt.Sprint(sum + amount)
	}
	return Own("sum", 0, apply, nil)
}

// additionsWithRetry returns a history in which the addition with index retried is applied twice. The
// given number of earlier additions stay pending until the end, as they do during a failover.
func additionsWithRetry(length, pending, retried int) (h History) {
	sum := 0
	for i := range length {
		amount := 1 << min(i, pending) // every subset of the pending additions has a different sum
		sum += amount
		if i == retried {
			sum += amount
		}
		op := Operation{Client: i, Input: Command{fmt.Sprint(amount)}, Output: fmt.Sprint(sum), Outcome: OutcomeOK, Call: int64(2 * i), Return: int64(2*i + 1)}
		if i < pending {
			op.Return += int64(2 * length)
		}
		h = append(h, op)
	}
	return h
}

// The responses determine the order of the whole history, but a prefix hides those of the pending additions.
func TestShrinkingLimitsTheSearchesOfPrefixes(t *testing.T) {
	calls := 0
	report, err := Check(countingSum(&calls), additionsWithRetry(60, 16, 40), 0)
	require.NoError(t, err)
	require.Equal(t, VerdictViolation, report.Verdict)
	require.Less(t, calls, 500_000)
}

// Whether or not the searches of the prefixes give up, the verdict is that of a full search, and the core
// is a violation.
func TestUndecidedPrefixesKeepTheVerdict(t *testing.T) {
	const length = 30
	m := countingSum(new(int))
	for _, pending := range []int{0, 3, 8, 12} {
		for _, retried := range []int{-1, 0, pending, 20, length - 1} {
			h := additionsWithRetry(length, pending, retried)
			report, err := Check(m, h, 0)
			require.NoError(t, err)
			if retried < 0 {
				require.Equal(t, VerdictOK, report.Verdict)
				continue
			}
			require.Equal(t, VerdictViolation, report.Verdict)
			require.Equal(t, VerdictViolation, m.decide(report.Core, 0), "%d pending, retry at %d", pending, retried)
			if pending == 0 {
				require.Len(t, report.Core, retried+1, "the core should end at the retry")
			}
		}
	}
}

// A brief search cannot decide the prefixes of this history, but all of them are linearizable.
func TestUndecidedPrefixIsNotACore(t *testing.T) {
	h := roundsOfAppends(1, 7)
	h = append(h, Operation{Input: Command{"read"}, Output: "wrong", Outcome: OutcomeOK, Call: 4, Return: 5})
	m := countingLog(new(int))
	require.Equal(t, VerdictUnknown, m.WithBriefSearch().decide(h.until(3), 0))
	require.Equal(t, VerdictViolation, m.decide(m.shrink(h, budget{}), 0))
}

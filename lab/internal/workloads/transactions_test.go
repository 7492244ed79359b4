package workloads

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/linearizability"
)

func TestTransactionModel(t *testing.T) {
	const appends = `[["append","b",1],["append","a",2],["append","b",3],["append","a",4]]`
	const reads = `[["r","a",null],["r","b",null],["r","c",null]]`
	for answer, want := range map[string]linearizability.Verdict{
		`[["r","a",[2,4]],["r","b",[1,3]],["r","c",[]]]`:  linearizability.VerdictOK,
		`[["r","a",[4,2]],["r","b",[1,3]],["r","c",[]]]`:  linearizability.VerdictViolation,
		`[["r","a",[2,4]],["r","b",[1]],["r","c",[]]]`:    linearizability.VerdictViolation,
		`[["r","a",[2,4]],["r","b",[1,3]],["r","c",[1]]]`: linearizability.VerdictViolation,
	} {
		history := linearizability.History{
			{Call: 1, Return: 2, Input: linearizability.Command{Text: appends}, Output: appends, Outcome: linearizability.OutcomeOK},
			{Call: 3, Return: 4, Input: linearizability.Command{Text: reads}, Output: answer, Outcome: linearizability.OutcomeOK},
		}
		report, err := linearizability.Check(Transactions(3).Model, history, 0)
		require.NoError(t, err)
		assert.Equal(t, want, report.Verdict, answer)
	}
}

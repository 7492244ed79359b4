package report

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/linearizability"
)

// TestHistoryPage renders a stale read whose value contains markup.
func TestHistoryPage(t *testing.T) {
	const old = `</script><img src=x onerror="document.title='got in'">`
	ok := func(client int, input linearizability.Input, output any, call, end int64) linearizability.Operation {
		return linearizability.Operation{Client: client, Input: input, Output: output, Call: call, Return: end, Outcome: linearizability.OutcomeOK}
	}
	r, err := linearizability.Check(linearizability.Register(), linearizability.History{
		ok(1, linearizability.Write{Value: old}, nil, 1, 2),
		ok(1, linearizability.Write{Value: "new"}, nil, 3, 4),
		ok(2, linearizability.Read{}, old, 5, 6),
	}, time.Minute)
	require.NoError(t, err)
	page, err := HistoryPage(r, r.Explain(), r.String(), []linearizability.Annotation{{Lane: "faults", Description: "S1 down", Start: 0, End: 4}, {Lane: "faults", Description: "later", Start: 7}})
	require.NoError(t, err)
	assert.NotContains(t, string(page), old)
	assert.Contains(t, string(page), `returned \"new\"`+`, because the write`)
	assert.Contains(t, string(page), `"mark":"wrong","from":4,"to":5`)
	assert.Contains(t, string(page), "S1 down")
	assert.NotContains(t, string(page), "later")
}

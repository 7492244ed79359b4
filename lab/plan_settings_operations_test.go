package lab

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/linearizability"
)

func TestValueSize(t *testing.T) {
	s, err := steady().With("value-size=100", "duration=1s")
	require.NoError(t, err)
	r := Run(s, Raft, 1)
	require.Equal(t, linearizability.VerdictOK, r.Verdict, r.Violation)
	swapped := 0
	for _, o := range r.Operations {
		if value, ok := o.Output.(string); ok {
			assert.Len(t, value, 100)
		}
		if o.Output == true {
			swapped++
		}
	}
	assert.Positive(t, swapped, "compare-and-set has to expect the padded value")
	_, err = rollingRestart().With("value-size=100")
	assert.ErrorContains(t, err, "no key-value store")
}

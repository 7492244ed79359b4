package lab

import (
	"reflect"
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/testflags"
)

// TestPlainIsValid: the swarm accepts the plainest value of every field, in any configuration. A new
// field that may not be zero needs an entry in plainest.
func TestPlainIsValid(t *testing.T) {
	for seed := range testflags.Amount[uint64](5, 50, 50) {
		c := DrawSwarm(seed)
		eachField(&c, func(name string, v reflect.Value) {
			if !slices.Contains(sizes, name) {
				one := DrawSwarm(seed)
				simplify(&one, name)
				require.NoError(t, one.Validate(), "%s, seed %d", name, seed)
				simplify(&c, name)
			}
		})
		require.NoError(t, c.Validate(), "seed %d", seed)
		assert.Zero(t, c.Loss)
		assert.Zero(t, c.Crash)
		assert.NotZero(t, c.Latency)
	}
}

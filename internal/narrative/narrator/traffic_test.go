package narrator

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"quorumlab/internal/narrative/causal"
	"quorumlab/sim"
)

func TestOverflowIsReportedOnlyIfItCausedEveryDrop(t *testing.T) {
	overflowed := &causal.Journey{Message: &causal.Message{Reason: sim.Overflow}}
	filtered := &causal.Journey{Message: &causal.Message{Reason: sim.Filtered}}
	onlyOverflows := &flow{dropped: []*causal.Journey{overflowed, overflowed}}
	mixed := &flow{dropped: []*causal.Journey{overflowed, filtered}}
	assert.True(t, allOverflowed([]*flow{onlyOverflows}))
	assert.False(t, allOverflowed([]*flow{mixed}))
	assert.False(t, allOverflowed([]*flow{onlyOverflows, mixed}))
}

package narrator

import (
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"quorumlab/internal/narrative/causal"
)

func TestSummarisedEventsAreCountedAsOmitted(t *testing.T) {
	n := &narrator{Graph: &causal.Graph{History: &causal.History{}}}
	n.Clock = time.Duration.String
	n.events = slices.Repeat([]Event{{Text: "S1 restarts.", Key: "restart", Distance: 1}}, 5)
	_, omitted := n.arrange()
	assert.Equal(t, 5, omitted)
}

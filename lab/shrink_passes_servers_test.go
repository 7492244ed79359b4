package lab

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/sim"
)

func TestShrinkKeepsClusterSizeAfterDataLoss(t *testing.T) {
	wipe := sim.Wipe{Span: sim.Between(time.Second, 1200*time.Millisecond), Target: sim.All}
	s := Scenario{Duration: 2 * time.Second, Clients: []Load{{Rate: 20}}, Schedule: sim.Schedule{wipe}}.OutsideOnly()
	small, _, err := Shrink(t.Context(), Run(s, Raft, 1).Freeze(), s, Raft, Budget{Runs: 300}, nil)
	require.NoError(t, err)
	assert.Equal(t, 3, small.Servers)
}

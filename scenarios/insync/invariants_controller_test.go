package insync

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/node"
)

// The controller may admit a broker to the ISR before it learns that the broker has restarted. The
// leader proposed the earlier incarnation, so the new one need not have every committed record.
func TestRestartedBrokerMayJoinWithoutCommittedRecords(t *testing.T) {
	for _, hasRestarted := range []bool{false, true} {
		p := newPartition(t, func(c *Config) { c.Flush = true })
		setISR := func(ids ...node.ID) error {
			p.controller.partition.InSync = ids
			p.controller.partition.Version++
			return p.judge()
		}
		require.Len(t, p.ask(p.Now(), 1, p.produce(AcksAll, 1), 50*time.Millisecond), 1)
		require.NoError(t, setISR(1, 2))

		joining := p.broker(3)
		require.NoError(t, joining.log.truncate(0))
		joining.high = 0
		require.NoError(t, p.judge())
		if hasRestarted {
			joining.incarnation++
			assert.NoError(t, setISR(1, 2, 3))
		} else {
			assert.ErrorContains(t, setISR(1, 2, 3), joinsComplete)
		}
	}
}

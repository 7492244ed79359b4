package broker

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"quorumlab/internal/server/local"
	"quorumlab/mq"
)

// The server itself must not wait for space: only the server can make some.
func TestTimePassesWithoutSpace(t *testing.T) {
	var o outbox
	var calls local.Callbacks
	o.init()
	require.True(t, o.addIfEmpty(local.TimePasses, ignore, &calls))
	for o.bytes < maxWaitingBytes {
		o.add(mq.SetValue{Value: make([]byte, maxBatchBytes)}, ignore, &calls)
	}
	require.False(t, o.addIfEmpty(local.TimePasses, ignore, &calls))
}

func TestKeepAliveOvertakesLongMessages(t *testing.T) {
	var o outbox
	o.init()
	alive := mq.KeepAlive{Gateway: 1, Timeout: time.Second}
	o.add(mq.Publish{Messages: [][]byte{make([]byte, maxWaitingBytes)}}, ignore, nil)
	o.add(alive, ignore, nil) // without waiting for space
	first, _ := o.take(fullBatch)
	require.Equal(t, []mq.Command{alive}, first.Commands())
	second, _ := o.take(fullBatch)
	require.Greater(t, second.Size(), maxWaitingBytes)
	require.Zero(t, o.bytes)
}

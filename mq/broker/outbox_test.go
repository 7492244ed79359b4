package broker

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"quorumlab/internal/server/local"
	"quorumlab/mq"
)

// The server must never block on a full outbox, because only the server can drain it.
func TestAddIfEmptyDoesNotBlockOnFullOutbox(t *testing.T) {
	var o outbox
	var calls local.Callbacks
	o.init()
	require.True(t, o.addIfEmpty(local.TimePasses, ignore, &calls))
	for o.bytes < maxWaitingBytes {
		o.add(mq.SetValue{Value: make([]byte, maxBatchBytes)}, ignore, &calls)
	}
	require.False(t, o.addIfEmpty(local.TimePasses, ignore, &calls))
}

func TestKeepAliveBypassesLargeMessages(t *testing.T) {
	var o outbox
	o.init()
	alive := mq.KeepAlive{Gateway: 1, Timeout: time.Second}
	o.add(mq.Publish{Messages: [][]byte{make([]byte, maxWaitingBytes)}}, ignore, nil)
	o.add(alive, ignore, nil) // must not block, although the outbox is full
	first, _ := o.take(fullBatch)
	require.Equal(t, []mq.Command{alive}, first.Commands())
	second, _ := o.take(fullBatch)
	require.Greater(t, second.Size(), maxWaitingBytes)
	require.Zero(t, o.bytes)
}

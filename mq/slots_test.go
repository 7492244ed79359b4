package mq_test

import (
	"fmt"
	"runtime"
	"testing"

	"github.com/stretchr/testify/require"

	"quorumlab/mq"
)

func TestBroadcastNeedsLittleForEachQueue(t *testing.T) {
	const queues = 500
	s := newService()
	s.must(t, mq.DeclareExchange{Exchange: "x", Type: mq.Fanout})
	for i := range queues {
		s.must(t, mq.DeclareQueue{Queue: fmt.Sprint(i)}, mq.Bind{Exchange: "x", Queue: fmt.Sprint(i)})
	}
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	published := get(t, s, mq.Publish{Exchange: "x", Messages: [][]byte{make([]byte, 30_000)}})
	runtime.ReadMemStats(&after)
	require.EqualValues(t, queues, published.Copies)
	require.Less(t, (after.TotalAlloc-before.TotalAlloc)/queues, uint64(4<<10))
}

package mqtest_test

import (
	"context"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/system/cputime"
	"quorumlab/mq/mqtest"
)

// consumeWithoutAcks calls handle for each message in the orders queue. It uses auto-ack, so the
// broker becomes idle before handle runs.
func consumeWithoutAcks(t *testing.T, b *mqtest.Broker, handle func()) {
	b.Declare("orders")
	_, ch := channel(t, b)
	deliveries, err := ch.Consume("orders", "", true, false, false, false, nil)
	require.NoError(t, err)
	go func() {
		for range deliveries {
			handle()
		}
	}()
}

// compute spins until the context is cancelled or the process has used another d of CPU time.
func compute(ctx context.Context, d time.Duration) {
	end := cputime.Total() + d
	for ctx.Err() == nil && cputime.Total() < end {
		for began := time.Now(); time.Since(began) < time.Millisecond; {
		}
	}
}

func TestWaitIdleWaitsForCPUBoundHandler(t *testing.T) {
	b := mqtest.AMQP(t)
	var done atomic.Bool
	consumeWithoutAcks(t, b, func() {
		compute(t.Context(), 30*time.Millisecond)
		done.Store(true)
	})
	b.Publish("orders", "17")
	b.WaitIdle("orders")
	assert.True(t, done.Load())
}

func TestWaitIdleDoesNotWaitForLongComputation(t *testing.T) {
	b := mqtest.AMQP(t)
	var done atomic.Bool
	consumeWithoutAcks(t, b, func() {
		compute(t.Context(), 10*time.Second)
		done.Store(true)
	})
	b.Publish("orders", "17")
	b.WaitIdle("orders")
	assert.False(t, done.Load())
}

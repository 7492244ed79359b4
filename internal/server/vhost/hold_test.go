package vhost_test

import (
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/server/local"
	"quorumlab/internal/server/vhost"
	"quorumlab/mq"
	"quorumlab/mq/front"
)

func create(t *testing.T, q front.Queue, h vhost.Host) (waited time.Duration) {
	start := time.Now()
	created, err := h.Declare(q)
	require.NoError(t, err)
	require.True(t, created)
	return time.Since(start)
}

func remove(t *testing.T, q front.Queue, h vhost.Host) {
	_, err := front.Ask(q, mq.DeleteQueue{Queue: h.Marker()})
	require.NoError(t, err)
}

// openGateway registers a gateway that expires after the given time.
func openGateway(t *testing.T, q front.Queue, timeout time.Duration) *front.Gateway {
	opened, err := front.Ask(q, mq.KeepAlive{Timeout: timeout})
	require.NoError(t, err)
	g := front.NewGateway(q)
	g.ID = opened.Gateway
	return g
}

// hold holds a host through a new gateway, and ignores the host's deletion as a lagging server would.
func hold(t *testing.T, q front.Queue, h vhost.Host, timeout time.Duration) (release func()) {
	g := openGateway(t, q, timeout)
	release, err := h.Hold(g, g.ID.Consumer(1), func() {})
	require.NoError(t, err)
	return release
}

func TestCreationWaitsForEveryHold(t *testing.T) {
	names := []vhost.Host{"a", "a/b", "+", "#", "/a/", vhost.Host(strings.Repeat("é", vhost.MaxName/2))}
	for _, h := range names {
		synctest.Test(t, func(t *testing.T) {
			q := local.NewMemory()
			for _, other := range names {
				create(t, q, other)
				if other != h {
					hold(t, q, other, time.Minute)
				}
			}
			time.AfterFunc(time.Second, hold(t, q, h, time.Minute))
			time.AfterFunc(2*time.Second, hold(t, q, h, time.Minute))
			created, err := h.Declare(q)
			require.NoError(t, err, "a hold must not delay the declaration of an existing host")
			require.False(t, created)
			remove(t, q, h)
			assert.InDelta(t, 2.1, create(t, q, h).Seconds(), 0.11, h)
		})
	}
}

func TestHoldEndsWithItsGateway(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const h vhost.Host = "a"
		q := local.NewMemory()
		create(t, q, h)
		releaseExpired := hold(t, q, h, front.GatewayTimeout)
		remove(t, q, h)
		assert.GreaterOrEqual(t, create(t, q, h), front.GatewayTimeout)

		hold(t, q, h, time.Minute)
		releaseExpired()
		remove(t, q, h)
		_, err := h.Declare(q)
		assert.ErrorContains(t, err, "still has connections", "a late release must not end another hold")
	})
}

func TestFailedHoldLeavesNameFree(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const h vhost.Host = "a"
		q := local.NewMemory()
		g := openGateway(t, q, time.Second)
		for _, missing := range []vhost.Host{h, "", "a\x00b"} {
			_, err := missing.Hold(g, g.ID.Consumer(1), func() {})
			assert.ErrorIs(t, err, vhost.ErrNotFound)
		}
		assert.Zero(t, create(t, q, h))
		time.Sleep(2 * time.Second)
		_, err := h.Hold(g, g.ID.Consumer(1), func() {})
		assert.ErrorIs(t, err, mq.ErrUnknownGateway)
		remove(t, q, h)
		assert.Zero(t, create(t, q, h))
	})
}

// interruptedQueue calls interrupt just before one of its commands or watches, counting from zero.
type interruptedQueue struct {
	front.Queue
	step      int
	interrupt func()
}

func (q *interruptedQueue) count() {
	q.step--
	if q.step == -1 {
		q.interrupt()
	}
}

func (q *interruptedQueue) wasInterrupted() bool { return q.step < 0 }

func (q *interruptedQueue) Do(c mq.Command, done func([]byte, error)) {
	q.count()
	q.Queue.Do(c, done)
}

func (q *interruptedQueue) Watch(queue string, ready func()) (stop func()) {
	q.count()
	return q.Queue.Watch(queue, ready)
}

// The host is deleted before each step of Hold, and then after Hold.
func TestHoldDetectsConcurrentDeletion(t *testing.T) {
	const h vhost.Host = "a"
	for step, wasInterrupted := 0, true; wasInterrupted; step++ {
		synctest.Test(t, func(t *testing.T) {
			m, isDeleted := local.NewMemory(), false
			create(t, m, h)
			q := &interruptedQueue{m, step, func() { remove(t, m, h) }}
			g := openGateway(t, m, time.Minute)
			g.Queue = q
			_, err := h.Hold(g, g.ID.Consumer(1), func() { isDeleted = true })
			synctest.Wait()
			wasInterrupted = q.wasInterrupted()
			if !wasInterrupted {
				q.interrupt = func() {}
				remove(t, m, h)
				synctest.Wait()
			}
			assert.True(t, errors.Is(err, vhost.ErrNotFound) || isDeleted, "step %d", step)
		})
	}
}

// Before each step of Declare, another request creates the host, a client connects to it, and the host
// is perhaps deleted again.
func TestConcurrentCreationRespectsHold(t *testing.T) {
	const h vhost.Host = "a"
	for _, deletes := range []bool{false, true} {
		for step, wasInterrupted := 0, true; wasInterrupted; step++ {
			synctest.Test(t, func(t *testing.T) {
				m, otherCreated, start := local.NewMemory(), false, time.Now()
				q := &interruptedQueue{m, step, func() {
					otherCreated, _ = h.Declare(m)
					hold(t, m, h, front.GatewayTimeout)
					if deletes {
						remove(t, m, h)
					}
				}}
				created, err := h.Declare(q)
				require.NoError(t, err, "step %d", step)
				wasInterrupted = q.wasInterrupted()
				if deletes && otherCreated {
					assert.True(t, created, "step %d", step)
					assert.GreaterOrEqual(t, time.Since(start), front.GatewayTimeout, "step %d", step)
				} else {
					assert.NotEqual(t, created, otherCreated, "step %d: exactly one request must create the host", step)
				}
			})
		}
	}
}

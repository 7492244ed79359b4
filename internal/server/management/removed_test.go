package management_test

import (
	"net/http"
	"testing"

	"github.com/stretchr/testify/assert"

	"quorumlab/mq"
	"quorumlab/mq/broker"
	"quorumlab/node"
)

// removedQueue simulates server 3 of a cluster in which server 4 has replaced it.
type removedQueue struct{ *broker.Memory }

func (q removedQueue) Inspect(read func(*mq.Machine, broker.Status)) error {
	members := []node.ID{1, 2, 4}
	return q.Memory.Inspect(func(m *mq.Machine, _ broker.Status) {
		read(m, broker.Status{ID: 3, Members: members, Running: members})
	})
}

func TestRemovedServerReturns503(t *testing.T) {
	a := serve(t, removedQueue{broker.NewMemory()}, nil)
	for _, request := range []string{"GET /api/health/checks/is-in-service", "PUT /api/queues/%2F/q {}", "PUT /api/vhosts/a"} {
		status, body := a.do(t, request)
		assert.Equal(t, http.StatusServiceUnavailable, status, request)
		assert.Contains(t, body, "removed from the cluster", request)
	}
}

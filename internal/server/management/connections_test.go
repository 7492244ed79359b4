package management_test

import (
	"encoding/json"
	"net"
	"net/http"
	"net/url"
	"os"
	"strings"
	"testing"
	"time"

	client "github.com/rabbitmq/amqp091-go"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/server/budget"
	"quorumlab/internal/server/management"
	"quorumlab/mq/amqp"
	"quorumlab/mq/broker"
)

// serveWithAMQP starts the management API and an AMQP server, and returns the API and the AMQP URL.
func serveWithAMQP(t *testing.T, b *budget.Budget) (api, string) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	q := broker.NewMemory()
	s := &amqp.Server{Queue: q}
	go s.Serve(b.Attach(l))
	t.Cleanup(func() { _ = s.Close() })
	return serveWithin(t, b, &management.Server{Queue: q, Connections: s.Connections}), "amqp://guest:guest@" + l.Addr().String() + "/"
}

// awaitSingle polls the list at path until it contains exactly one element, in which the named
// field equals 1. Polling is necessary because RabbitMQ updates its statistics asynchronously.
func (a api) awaitSingle(t *testing.T, path, field string) map[string]any {
	var list []map[string]any
	for deadline := time.Now().Add(time.Minute); time.Now().Before(deadline); time.Sleep(200 * time.Millisecond) {
		list = nil
		require.NoError(t, json.Unmarshal([]byte(a.must(t, "GET "+path)), &list))
		if len(list) == 1 && list[0][field] == 1.0 {
			return list[0]
		}
	}
	require.FailNow(t, "want one element whose field is 1", "%s: %s: %v", path, field, list)
	return nil
}

// useAndClose opens a connection with one consumer, and then closes it through the API. It
// returns the API's descriptions of the connection and the consumer.
func useAndClose(t *testing.T, a api, address string) (connection, consumer map[string]any) {
	a.must(t, "PUT /api/vhosts/listed")
	defer a.must(t, "DELETE /api/vhosts/listed")
	c, err := client.DialConfig(address+"listed", client.Config{Properties: client.Table{"connection_name": "billing"}})
	require.NoError(t, err)
	closed := c.NotifyClose(make(chan *client.Error, 1))
	ch, err := c.Channel()
	require.NoError(t, err)
	_, err = ch.QueueDeclare("q", true, false, false, false, nil)
	require.NoError(t, err)
	require.NoError(t, ch.Qos(1, 0, false))
	_, err = ch.Consume("q", "worker", false, true, false, false, nil)
	require.NoError(t, err)

	connection = a.awaitSingle(t, "/api/vhosts/listed/connections", "channels")
	consumer = a.awaitSingle(t, "/api/consumers/listed", "prefetch_count")
	path := "/api/connections/" + url.PathEscape(connection["name"].(string))
	assert.Contains(t, a.must(t, "GET "+path), `"connection_name":"billing"`)
	assert.Contains(t, a.must(t, "GET /api/connections/"), `"connection_name":"billing"`)
	status, _ := a.do(t, "DELETE "+path, "X-Reason", "maintenance")
	require.Equal(t, http.StatusNoContent, status)
	assert.Equal(t, &client.Error{Code: client.ConnectionForced, Reason: "CONNECTION_FORCED - maintenance", Server: true, Recover: false}, <-closed)
	return connection, consumer
}

func TestConnectionsAndConsumers(t *testing.T) {
	a, address := serveWithAMQP(t, budget.New(budget.DefaultMemory))
	connection, consumer := useAndClose(t, a, address)
	assert.Subset(t, connection, map[string]any{"user": "guest", "vhost": "listed", "user_provided_name": "billing"})
	assert.Subset(t, consumer, map[string]any{
		"consumer_tag": "worker", "ack_required": true, "exclusive": true, "queue": map[string]any{"name": "q", "vhost": "listed"},
	})
	assert.JSONEq(t, "[]", a.must(t, "GET /api/consumers/%2F"))
	status, _ := a.do(t, "DELETE /api/connections/none")
	assert.Equal(t, http.StatusNotFound, status)

	c, err := client.Dial(address)
	require.NoError(t, err)
	closed := c.NotifyClose(make(chan *client.Error, 1))
	assert.JSONEq(t, "[]", a.must(t, "GET /api/connections/username/other"))
	a.do(t, "DELETE /api/connections/username/guest", "X-Reason", strings.Repeat("long", 100))
	assert.Equal(t, client.ConnectionForced, (<-closed).Code)
}

// compareConnections must run last in TestLikeRabbitMQ, because it changes the totals that the
// test compares.
func compareConnections(t *testing.T, theirs api) {
	ours, address := serveWithAMQP(t, budget.New(budget.DefaultMemory))
	connection, consumer := useAndClose(t, ours, address)
	theirConnection, theirConsumer := useAndClose(t, theirs, os.Getenv("RABBITMQ_URL"))
	for _, field := range []string{"name", "port", "peer_port", "connected_at"} {
		connection[field] = theirConnection[field]
	}
	for _, field := range []string{"name", "connection_name", "peer_port"} {
		consumer["channel_details"].(map[string]any)[field] = theirConsumer["channel_details"].(map[string]any)[field]
	}
	assert.Empty(t, difference("connection", connection, theirConnection))
	assert.Empty(t, difference("consumer", consumer, theirConsumer))
}

func TestHealthCheckFailsAtConnectionLimit(t *testing.T) {
	const check = "GET /api/health/checks/below-node-connection-limit"
	b := budget.New(budget.DefaultMemory)
	b.Connections = 3
	a := serveWithin(t, b, &management.Server{Queue: broker.NewMemory()})
	a.must(t, check)
	for range b.Connections {
		b.Connect(nil, nil)
	}
	status, _ := a.do(t, check)
	assert.Equal(t, http.StatusServiceUnavailable, status)
}

func TestUserID(t *testing.T) {
	a := serve(t, broker.NewMemory(), map[string]string{"guest": "guest", "me": "secret"})
	a.must(t, "PUT /api/queues/%2F/q")
	const publish = `POST /api/exchanges/%2F/amq.default/publish {"routing_key":"q","payload":"","payload_encoding":"string","properties":{"user_id":"me"}}`
	status, body := a.do(t, publish)
	assert.Equal(t, http.StatusBadRequest, status)
	assert.Contains(t, body, "user_id")
	a.do(t, publish, "Authorization", "Basic bWU6c2VjcmV0")
	assert.Contains(t, a.must(t, `POST /api/queues/%2F/q/get {"count":2,"ackmode":"ack_requeue_false","encoding":"auto"}`), `"user_id":"me"`)
}

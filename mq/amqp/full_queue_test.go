package amqp_test

import (
	"crypto/rand"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	client "github.com/rabbitmq/amqp091-go"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/server/budget"
	"quorumlab/internal/server/upgrade"
	"quorumlab/mq/broker"
)

// A full queue must not withhold a message from the other queues, however it is routed.
func TestFullQueue(t *testing.T) { testFullQueue(t, serve(t), false) }

// TestFullQueueLikeRabbitMQ runs the same cases against RabbitMQ to validate their expectations.
func TestFullQueueLikeRabbitMQ(t *testing.T) { testFullQueue(t, rabbitMQ(t).String(), true) }

func testFullQueue(t *testing.T, url string, withRabbitMQ bool) {
	connection := dial(t, url)
	for route := range routesToSiblings {
		for _, mode := range []string{"plain", "confirm", "tx"} {
			for _, mandatory := range []bool{false, true} {
				t.Run(fmt.Sprint(route, "/", mode, "/mandatory=", mandatory), func(t *testing.T) {
					newSiblings(t, connection).checkPublishes(route, mode, mandatory)
				})
			}
		}
	}
	t.Run("dead letters", func(t *testing.T) { newSiblings(t, connection).checkDeadLetters(withRabbitMQ) })
}

// siblings is a fanout exchange with three queues. The second queue holds only one message.
type siblings struct {
	*testing.T
	connection        *client.Connection
	ch                *client.Channel
	prefix, exchange  string
	first, full, last string
}

func newSiblings(t *testing.T, connection *client.Connection) *siblings {
	s := &siblings{T: t, connection: connection, ch: open(t, connection), prefix: rand.Text()}
	s.exchange = s.declareExchange("fanout", nil)
	s.first = s.declareQueue("1", nil)
	s.full = s.declareQueue("2", client.Table{"x-max-length": 1, "x-overflow": "reject-publish"})
	s.last = s.declareQueue("3", nil)
	for _, queue := range []string{s.first, s.full, s.last} {
		require.NoError(t, s.ch.QueueBind(queue, "", s.exchange, false, nil))
	}
	return s
}

func (s *siblings) declareExchange(kind string, arguments client.Table) (name string) {
	name = s.prefix + kind
	require.NoError(s, s.ch.ExchangeDeclare(name, kind, true, false, false, false, arguments))
	s.Cleanup(func() { _ = s.ch.ExchangeDelete(name, false, false) })
	return name
}

func (s *siblings) declareQueue(suffix string, arguments client.Table) (name string) {
	name = s.prefix + suffix
	declare(s.T, s.ch, name, arguments)
	s.Cleanup(func() { _, _ = s.ch.QueueDelete(name, false, false, false) })
	return name
}

// routesToSiblings contains the ways to route a message to all three queues.
var routesToSiblings = map[string]func(*siblings) (exchange, key string, headers client.Table){
	"fanout": func(s *siblings) (string, string, client.Table) { return s.exchange, "", nil },
	"exchange binding": func(s *siblings) (string, string, client.Table) {
		source := s.declareExchange("topic", nil)
		require.NoError(s, s.ch.ExchangeBind(s.exchange, "#", source, false, nil))
		return source, "key", nil
	},
	"alternate exchange": func(s *siblings) (string, string, client.Table) {
		return s.declareExchange("direct", client.Table{"alternate-exchange": s.exchange}), "key", nil
	},
	"CC and BCC": func(s *siblings) (string, string, client.Table) {
		return "", s.full, client.Table{"CC": []any{s.first}, "BCC": []any{s.last}}
	},
}

// checkPublishes publishes three messages, of which the full queue rejects the last two.
func (s *siblings) checkPublishes(route, mode string, mandatory bool) {
	exchange, key, headers := routesToSiblings[route](s)
	publisher := open(s.T, s.connection)
	returns := publisher.NotifyReturn(make(chan client.Return, 3))
	switch mode {
	case "confirm":
		require.NoError(s, publisher.Confirm(false))
	case "tx":
		require.NoError(s, publisher.Tx())
	}
	for i, body := range []string{"a", "b", "c"} {
		message := client.Publishing{Body: []byte(body), Headers: headers}
		confirmation, err := publisher.PublishWithDeferredConfirm(exchange, key, mandatory, false, message)
		require.NoError(s, err)
		if mode == "confirm" {
			require.Equal(s, i == 0, confirmation.Wait(), "the confirm of message %s", body)
		}
	}
	if mode == "tx" {
		require.ErrorContains(s, publisher.TxCommit(), "partial tx completion")
	}
	s.expect(s.first, "a", "b", "c")
	s.expect(s.last, "a", "b", "c")
	s.expect(s.full, "a")
	require.Equal(s, mode == "tx", publisher.IsClosed())
	if mode != "tx" { // old releases of the client library cannot close a channel twice
		require.NoError(s, publisher.Close())
	}
	require.Empty(s, returns, "a rejected message is not unroutable")
}

func (s *siblings) checkDeadLetters(withRabbitMQ bool) {
	source := s.declareQueue("source", client.Table{"x-max-length": 1, "x-dead-letter-exchange": s.exchange})
	for _, body := range []string{"a", "b", "c"} {
		publish(s.T, s.ch, "", source, text(body))
	}
	s.expect(s.first, "a", "b")
	s.expect(s.last, "a", "b")
	if withRabbitMQ {
		s.expect(s.full, "a")
	} else { // Known difference: our queues accept dead letters even when full
		s.expect(s.full, "a", "b")
	}
}

// expect waits until a queue contains enough messages, and then drains it and checks their bodies.
func (s *siblings) expect(queue string, bodies ...string) {
	s.Helper()
	for pause := time.Millisecond; pause < 20*time.Second; pause *= 2 {
		state, err := s.ch.QueueDeclarePassive(queue, true, false, false, false, nil)
		require.NoError(s, err)
		if state.Messages >= len(bodies) {
			break
		}
		time.Sleep(pause)
	}
	require.Equal(s, bodies, get(s.T, s.ch, queue))
}

// mixedCluster is a queue whose cluster has reached only the given feature level.
type mixedCluster struct {
	*broker.Memory
	level upgrade.Level
}

func (c mixedCluster) Reached(level upgrade.Level) bool { return level <= c.level }

// Release 0.15 cannot apply mq.Publish.SkipFull, so a publish stays atomic until the upgrade ends.
func TestFullQueueBeforeUpgrade(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		queue := mixedCluster{broker.NewMemory(), upgrade.Release05}
		connection, err := simulateWith(t, queue, budget.New(budget.DefaultMemory)).connect()
		require.NoError(t, err)
		s := newSiblings(t, connection)
		publish(t, s.ch, s.exchange, "", text("a"))
		publish(t, s.ch, s.exchange, "", text("b"))
		require.NoError(t, s.ch.Tx())
		publish(t, s.ch, s.exchange, "", text("c"))
		require.Error(t, s.ch.TxCommit())
		require.Equal(t, []string{"a"}, get(t, open(t, connection), s.first))
	})
}

//go:build known

package libraries

import (
	"errors"
	"testing"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"
)

const amqpURL = "amqp://guest:guest@localhost:5672/"

var recovery = &amqp.Recovery{ReconnectionConfig: &amqp.ReconnectionConfig{MaxRetryCount: 60, RetryInterval: time.Second}}

// TestByHand is the control experiment, and is expected to pass. Its programs reconnect manually
// instead of using the library's automatic recovery.
func TestByHand(t *testing.T) { test(t, amqpProducer(nil), amqpConsumer(nil), nil) }

func TestAMQP091Publish(t *testing.T) { test(t, amqpProducer(recovery), amqpConsumer(nil), nil) }

func TestAMQP091Ack(t *testing.T) { test(t, amqpProducer(nil), amqpConsumer(recovery), nil) }

func open(recovery *amqp.Recovery) (*amqp.Channel, error) {
	conn, err := amqp.DialConfig(amqpURL, amqp.Config{Recovery: recovery})
	if err != nil {
		return nil, err
	}
	ch, err := conn.Channel()
	if err == nil {
		_, err = ch.QueueDeclare("q", true, false, false, false, nil)
	}
	if err == nil {
		err = ch.Confirm(false)
	}
	return ch, err
}

func amqpProducer(recovery *amqp.Recovery) producer {
	return func() (func(string) error, error) {
		ch, err := open(recovery)
		return func(body string) error {
			for recovery == nil && (err != nil || ch.IsClosed()) {
				time.Sleep(200 * time.Millisecond)
				ch, err = open(nil)
			}
			c, err := ch.PublishWithDeferredConfirm("", "q", false, false, amqp.Publishing{DeliveryMode: amqp.Persistent, Body: []byte(body)})
			if err == nil && !c.Wait() {
				return errors.New("not confirmed")
			}
			return err
		}, err
	}
}

func amqpConsumer(recovery *amqp.Recovery) consumer {
	return func(work func()) error {
		ch, err := open(recovery)
		if err != nil {
			return err
		}
		deliveries, err := ch.Consume("q", "", false, false, false, false, nil)
		if err != nil {
			return err
		}
		for d := range deliveries {
			work()
			_ = d.Ack(false)
		}
		return nil
	}
}

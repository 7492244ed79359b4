package main

import (
	"errors"

	amqp "github.com/rabbitmq/amqp091-go"
)

func withChannel(work func(*amqp.Channel) error) error {
	conn, err := amqp.Dial("amqp://guest:guest@localhost:5672/")
	if err != nil {
		return err
	}
	defer conn.Close()
	ch, err := conn.Channel()
	if err != nil {
		return err
	}
	if _, err := ch.QueueDeclare("orders", true, false, false, false, nil); err != nil {
		return err
	}
	return work(ch)
}

func produceAMQP(relay func(publish func(id string) error) error) error {
	return withChannel(func(ch *amqp.Channel) error {
		if mistake != noConfirms {
			if err := ch.Confirm(false); err != nil {
				return err
			}
		}
		return relay(func(id string) error {
			confirm, err := ch.PublishWithDeferredConfirm("", "orders", false, false, amqp.Publishing{DeliveryMode: amqp.Persistent, Body: []byte(id)})
			if err == nil && mistake != noConfirms && !confirm.Wait() {
				return errors.New("not confirmed")
			}
			return err
		})
	})
}

func consumeAMQP(charge func(id string)) error {
	return withChannel(func(ch *amqp.Channel) error {
		deliveries, err := ch.Consume("orders", "", false, false, false, false, nil)
		if err != nil {
			return err
		}
		for d := range deliveries { // Ack errors can be ignored, because the message will be redelivered
			if mistake == ackFirst {
				_ = d.Ack(false)
				charge(string(d.Body))
				continue
			}
			charge(string(d.Body))
			_ = d.Ack(false)
		}
		if mistake == reconnectHangs {
			select {} // like tutorials in which main blocks forever while a goroutine consumes
		}
		return amqp.ErrClosed
	})
}

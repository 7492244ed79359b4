package main

import (
	"errors"
	"fmt"

	amqp "github.com/rabbitmq/amqp091-go"
)

// withQueue connects to the broker, declares the queue, and calls run with the channel.
func withQueue(url string, run func(*amqp.Channel) error) error {
	connection, err := amqp.Dial(url)
	if err != nil {
		return err
	}
	defer connection.Close()
	channel, err := connection.Channel()
	if err != nil {
		return err
	}
	// The argument true makes the queue durable.
	_, err = channel.QueueDeclare("orders", true, false, false, false, nil)
	if err != nil {
		return err
	}
	return run(channel)
}

// produce publishes each order and waits for the broker to confirm it.
func produce(channel *amqp.Channel) error {
	err := channel.Confirm(false) // enable publisher confirms
	if err != nil {
		return err
	}
	for _, order := range orders {
		message := amqp.Publishing{
			Body:         []byte(order),
			DeliveryMode: amqp.Persistent,
		}
		// The default exchange, "", routes by queue name.
		confirmation, err := channel.PublishWithDeferredConfirm(
			"", "orders", false, false, message)
		if err != nil {
			return err
		}
		if !confirmation.Wait() {
			return errors.New(order + " was not confirmed")
		}
		fmt.Println("confirmed", order)
	}
	return nil
}

// consume processes orders until the connection closes.
func consume(channel *amqp.Channel) error {
	err := channel.Qos(1, 0, false) // prefetch one message at a time
	if err != nil {
		return err
	}
	// The first false disables automatic acknowledgements.
	deliveries, err := channel.Consume(
		"orders", "", false, false, false, false, nil)
	if err != nil {
		return err
	}
	for delivery := range deliveries {
		fmt.Println("served", string(delivery.Body))
		err := delivery.Ack(false) // acknowledge after processing
		if err != nil {
			return err
		}
	}
	return errors.New("connection closed")
}

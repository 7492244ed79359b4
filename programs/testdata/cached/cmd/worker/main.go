// Worker consumes the messages that it publishes. It exits after any error, and is then restarted.
package main

import (
	"log"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"
)

const isBroken = false

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func main() {
	connection, err := amqp.Dial("amqp://guest:guest@localhost")
	check(err)
	channel, err := connection.Channel()
	check(err)
	_, err = channel.QueueDeclare("jobs", true, false, false, false, nil)
	check(err)
	deliveries, err := channel.Consume("jobs", "", false, false, false, false, nil)
	check(err)
	go func() {
		for now := range time.Tick(time.Second) {
			check(channel.Publish("", "jobs", false, false, amqp.Publishing{DeliveryMode: amqp.Persistent, Body: []byte(now.String())}))
		}
	}()
	for delivery := range deliveries {
		if isBroken {
			panic("the worker is broken")
		}
		check(delivery.Ack(false))
	}
	log.Fatal("the connection has closed")
}

// Package client publishes and consumes messages using popular AMQP, MQTT and Kafka client
// libraries. It requests at-least-once delivery, with each protocol's safest non-transactional
// settings.
package client

import (
	"context"
	"net"
)

// Endpoint identifies a queue or topic on a server, and how to connect to it.
type Endpoint struct {
	Address        string
	Dial           func(address string) (net.Conn, error) // closing the dialled connections unblocks all calls
	Queue          string
	Name           string // client name
	User, Password string
	Arguments      map[string]any // AMQP queue arguments or Kafka topic configuration
	Servers        int
}

// NoOffset is the offset reported for messages in a queue, because only logs have offsets.
const NoOffset = -1

// MaxInFlight is the maximum number of messages that a caller of [Publish] may have awaiting
// confirmation.
const MaxInFlight = 20

// Publish sends a message and returns a function that waits for the broker to confirm it. If wait
// returns an error, the message may or may not have been stored.
type Publish func(body string) (wait func() (offset int64, err error))

// Deliver is called for each message received, and reports whether to acknowledge the message.
type Deliver func(body string, offset int64) (acknowledge bool)

// Protocol implements the publisher and consumer for one client protocol. Both Connect and Consume
// create the queue if it does not exist.
type Protocol struct {
	Name string
	// Connect connects a publisher. When ctx is done, any waits for publisher confirms return.
	Connect func(ctx context.Context, e Endpoint) (Publish, error)
	// Consume passes messages to deliver until an error occurs or ctx is done. It then closes its
	// connection, which returns all unacknowledged messages to the broker.
	Consume func(ctx context.Context, e Endpoint, deliver Deliver) error
	// IsLog reports whether the broker retains messages after they are consumed. If so, Consume
	// always starts from the first message.
	IsLog bool
}

// Protocols maps each protocol name to its implementation.
var Protocols = map[string]Protocol{
	"amqp":  {Name: "AMQP", Connect: connectAMQP, Consume: consumeAMQP},
	"mqtt":  {Name: "MQTT", Connect: connectMQTT, Consume: consumeMQTT},
	"kafka": {Name: "Kafka", Connect: connectKafka, Consume: consumeKafka, IsLog: true},
}

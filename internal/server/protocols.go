package server

import (
	"context"
	"log/slog"
	"net"

	"quorumlab/internal/server/roster"
	"quorumlab/mq/amqp"
	"quorumlab/mq/front"
	"quorumlab/mq/kafka"
	"quorumlab/mq/mqtt"
)

// Protocol is a protocol with which clients reach the queue. HTTP is not in this package, because
// simulated servers would have to compile it.
type Protocol struct {
	Name string
	Flag string // of quorumlab serve
	Port int    // the usual one
	New  func(Backend) Frontend
}

// Backend is what the servers of all protocols share.
type Backend struct {
	Queue front.Queue
	Users map[string]string // nil admits guest with the password guest
	Log   *slog.Logger
	// Advertise is where clients reach the port of this protocol.
	Advertise string
	Listeners map[string]net.Addr // all ports for clients, by flag
	Insecure  bool                // see Config
	// Connections returns the connections of the protocols that list them.
	Connections func() []roster.Connection
}

// Frontend serves the clients of one protocol.
type Frontend interface {
	Serve(l net.Listener) error
	Shutdown(ctx context.Context) error
}

// The protocols of the queue.
var (
	AMQP = Protocol{Name: "AMQP", Flag: "amqp", Port: 5672, New: func(b Backend) Frontend {
		return &amqp.Server{Queue: b.Queue, Users: b.Users, Log: b.Log}
	}}
	MQTT = Protocol{Name: "MQTT", Flag: "mqtt", Port: 1883, New: func(b Backend) Frontend {
		return &mqtt.Server{Queue: b.Queue, Users: b.Users, Log: b.Log}
	}}
	Kafka = Protocol{Name: "Kafka", Flag: "kafka", Port: 9092, New: func(b Backend) Frontend {
		return &kafka.Server{Queue: b.Queue, Users: b.Users, Log: b.Log, Advertise: b.Advertise}
	}}
)

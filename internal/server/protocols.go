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

// Protocol describes a wire protocol that clients use to access the queue. HTTP is defined outside
// this package, so that simulated servers do not have to compile it.
type Protocol struct {
	Name string
	Flag string // name of the quorumlab serve flag that sets the address
	Port int    // default port number
	New  func(Backend) Frontend
}

// Backend contains the dependencies that are passed to each protocol's frontend.
type Backend struct {
	Queue front.Queue
	Users map[string]string // passwords by user name; if nil, guest/guest is accepted
	Log   *slog.Logger
	// Advertise is the address at which clients can reach this protocol's port.
	Advertise string
	Listeners map[string]net.Addr // addresses of all client listeners, keyed by flag name
	Insecure  bool                // see Config.Insecure
	// Connections returns the open connections of all frontends that can list them.
	Connections func() []roster.Connection
}

// Frontend serves the clients of one protocol.
type Frontend interface {
	Serve(l net.Listener) error
	Shutdown(ctx context.Context) error
}

// The wire protocols that the queue supports.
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

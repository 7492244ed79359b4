// Package roster describes a server's client connections, so that the HTTP API can list them.
package roster

import (
	"net"
	"time"

	"quorumlab/internal/queue/table"
	"quorumlab/internal/server/vhost"
)

// Connection describes an open AMQP connection.
type Connection struct {
	Client, Server net.Addr
	TLS            bool
	User           string
	Host           vhost.Host
	Properties     []table.Field // client properties sent during the handshake
	Began          time.Time
	Heartbeat      time.Duration
	MaxFrame       int
	MaxChannels    int
	Channels       int
	Consumers      []Consumer
	// Close sends the reason to the client and closes the connection. It does not block.
	Close func(reason string)
}

// Consumer describes a consumer on an AMQP connection.
type Consumer struct {
	Channel      int
	Tag          string
	Queue        string // qualified with the virtual host
	Prefetch     int    // zero means no limit
	Acknowledges bool
	Exclusive    bool
	// Unacknowledged is the number of messages that the consumer has received but not settled.
	Unacknowledged int
	// TimeOut closes the consumer's channel with error 406, as RabbitMQ does when an
	// acknowledgement times out.
	TimeOut func()
}

// Lister is implemented by servers that can list their connections.
type Lister interface {
	Connections() []Connection
}

// Consumers returns the consumers on all of a server's connections.
func Consumers(server Lister) (all []Consumer) {
	for _, c := range server.Connections() {
		all = append(all, c.Consumers...)
	}
	return all
}

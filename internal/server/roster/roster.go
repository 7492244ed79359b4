// Package roster describes the connected clients of a server, so that the HTTP port can list them.
package roster

import (
	"net"
	"time"

	"quorumlab/internal/server/vhost"
	"quorumlab/mq/table"
)

// Connection is an open connection of AMQP.
type Connection struct {
	Client, Server net.Addr
	TLS            bool
	User           string
	Host           vhost.Host
	Properties     []table.Field // what the client says about itself
	Began          time.Time
	Heartbeat      time.Duration
	MaxFrame       int
	MaxChannels    int
	Channels       int
	Consumers      []Consumer
	// Close tells the client a reason, and ends the connection. It doesn't wait.
	Close func(reason string)
}

// Consumer is a consumer of a connection.
type Consumer struct {
	Channel      int
	Tag          string
	Queue        string // qualified with its host
	Prefetch     int    // zero means no limit
	Acknowledges bool
	Exclusive    bool
	// Unacknowledged counts the messages that it holds.
	Unacknowledged int
	// TimeOut closes its channel with the error 406, as RabbitMQ does if an acknowledgement takes too long.
	TimeOut func()
}

// Lister is a server that lists its connections.
type Lister interface {
	Connections() []Connection
}

// Consumers returns those of all connections of a server.
func Consumers(server Lister) (all []Consumer) {
	for _, c := range server.Connections() {
		all = append(all, c.Consumers...)
	}
	return all
}

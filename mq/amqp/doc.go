// Package amqp lets real clients use the replicated queue of package mq. It speaks AMQP
// 0-9-1, with the extensions and the error texts of RabbitMQ. docs/server/amqp.md lists what works
// and what differs.
//
//	s := &amqp.Server{Queue: broker.NewMemory(), Users: map[string]string{"me": "secret"}}
//	err := s.Serve(listener) // until s.Shutdown is called
//
// # How messages travel
//
// A goroutine for each [connection] reads frames and passes them to their [channel].
// Publishing and acknowledging only send a command to the queue. Other methods wait for its
// answer in a goroutine of their own, while the connection goes on with other channels.
//
// For each queue, a [feed] fetches messages for all its consumers on this server. It asks
// once at a time, and so do the [acknowledgements]. Meanwhile, more work collects for the next
// command. Many clients therefore need few commands.
//
// # When a server dies
//
// To the queue, the whole server is one consumer, which holds the leases of all messages
// that its clients have not acknowledged: a [gateway]. When a connection breaks, the server
// returns its messages at once. When the server dies, the queue no longer hears from it and
// returns all messages after ten seconds.
package amqp

//go:generate go run ./generate protocol.go

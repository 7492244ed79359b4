// Package amqp implements an AMQP 0-9-1 server for the replicated queue in package mq. It supports
// RabbitMQ's extensions and uses RabbitMQ's error messages. See docs/server/amqp.md for the
// supported features and the differences from RabbitMQ.
//
//	s := &amqp.Server{Queue: broker.NewMemory(), Users: map[string]string{"me": "secret"}}
//	err := s.Serve(listener) // until s.Shutdown is called
//
// # Message flow
//
// Each [connection] has a goroutine that reads frames and dispatches them to the appropriate
// [channel]. Publishes and acknowledgements submit a command to the queue without waiting for it.
// Other methods that need the queue wait for its response in a separate goroutine, so the
// connection can continue to serve other channels.
//
// For each queue, a [feed] fetches messages on behalf of all of that queue's consumers on this
// server. A feed has at most one request in flight, as do the server's [acknowledgements], and work
// that arrives in the meantime is combined into the next request. Many clients can therefore be
// served with few commands.
//
// # Server failure
//
// The queue sees the entire server as a single consumer, the [gateway], which holds the leases on
// all messages that the server's clients have not acknowledged. If a client connection fails, the
// server requeues that client's messages immediately. If the server itself fails, the queue stops
// receiving its keep-alives and requeues all of its messages after ten seconds.
package amqp

//go:generate go run ./generate protocol.go

// Package mqtt implements an MQTT 3.1, 3.1.1 and 5 server for the replicated queue in package mq.
// See docs/server/mqtt.md for the supported features and the differences from other brokers.
//
//	s := &mqtt.Server{Queue: queue}
//	err := s.Serve(listener)
//
// # Sessions
//
// Each session has a queue, which is bound to the "mqtt" exchange with the session's topic filters.
// The rest of the session's state is stored in a replicated value with the same name as the queue
// (see state.go), so a client can resume its session on any server (see takeover.go).
//
// # Connections
//
// Each connection has one goroutine that reads packets and another that does everything else
// ([connection.run]). The second goroutine owns the connection's state, which therefore needs no
// locks. It submits commands through a [pipeline] and receives their responses through its [inbox].
//
// # Server failure
//
// Each server registers with the queue as a gateway (see [mq.KeepAlive]). If its keep-alives stop,
// the messages that its clients had not acknowledged become available again. Another server then
// closes those clients' sessions and publishes their wills (see recovery.go).
package mqtt

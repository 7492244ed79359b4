// Package mqtt lets MQTT clients use the replicated queue of package mq, with versions 3.1, 3.1.1
// and 5. docs/server/mqtt.md lists what works and what differs.
//
//	s := &mqtt.Server{Queue: queue}
//	err := s.Serve(listener)
//
// # Sessions
//
// Each session has a queue, which is bound to the exchange mqtt with the filters of its
// subscriptions. The rest of its state is a value under the name of the queue (state.go).
// So a client can go on at any server (takeover.go).
//
// # Connections
//
// Each connection has a goroutine that reads packets, and one that does everything else
// ([connection.run]). The latter owns all fields, so they need no locks. It sends commands
// through a [pipeline], and their answers reach it through its [inbox].
//
// # When a server dies
//
// To the queue, a server is a gateway ([mq.KeepAlive]). When the queue no longer hears from
// it, the messages that its clients had not acknowledged are ready again. Another server
// closes their sessions and publishes their wills (recovery.go).
package mqtt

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
//
// # Retained messages
//
// Each retained message is a replicated value (see retain.go). Every server deletes the expired
// values, with a command that has no effect if a client has replaced the message (see sweep.go).
//
// # Minor differences from Mosquitto
//
// In addition to the differences in the manual, the server intentionally differs from Mosquitto in
// these corner cases. Section numbers refer to the MQTT 5 specification.
//
//   - If a client violates the protocol, the server sends DISCONNECT with the most specific reason
//     code. Mosquitto sends a generic code, or none.
//   - If a client sends the same QoS 2 message a third time, the server responds with PUBREC.
//     Mosquitto closes the connection.
//   - A PUBREL with an unknown packet identifier receives reason code 0x92. Mosquitto reports
//     success.
//   - Subscribing to the same filter again replaces all options (3.8.4). Mosquitto keeps No Local
//     and Retain As Published.
//   - No Local also applies to retained messages (3.8.3.1).
//   - The will is published if a client uses Clean Start while its will is delayed, sends a second
//     CONNECT, or sends an invalid DISCONNECT (3.1.2.5). Mosquitto drops the will, and also ends
//     the session after a second CONNECT.
//   - If a client subscribes to its own will topic, the will is delivered to its session. Mosquitto
//     delivers it to the closing connection.
//   - A new shared subscription receives no retained messages (4.8.2). Mosquitto 2.0.11 sends them.
//   - A session that resumes with a Receive Maximum receives all of its queued messages. Mosquitto
//     leaves some undelivered.
//   - A QoS 2 message is forwarded after PUBLISH, and PUBREC reports if there are no subscribers.
//     Mosquitto forwards the message after PUBREL.
//   - A message that matches multiple subscriptions of one client is sent with the highest QoS and
//     all subscription identifiers. Mosquitto sends one copy per subscription.
//   - A change to a subscription applies to messages that are queued but unsent. Mosquitto leaves
//     them unchanged.
//   - If a client reaches its Receive Maximum, the server holds back QoS 0 messages too. Mosquitto
//     sends them ahead of the others.
//   - A message that is published between another client's SUBSCRIBE and its SUBACK may not be
//     delivered, if the clients use different servers or the machine is overloaded.
//   - If a new connection takes over a session, the server publishes the old connection's will, and
//     ends the session if its expiry is 0. Mosquitto drops the will if the session continues.
//
// To compare the two brokers on random operations, run:
//
//	MOSQUITTO=/usr/sbin/mosquitto go test ./mq/mqtt -run Mosquitto -seeds 20
package mqtt

// Package channel connects simulated clients to a message queue in the style of AMQP channels. A
// client pipelines commands without waiting for responses, and the service pushes messages to
// consumers without being polled.
//
// A channel consists of two ordered streams: commands flow to the service, and responses and
// deliveries flow back. Both streams use sequence numbers and are retransmitted until the other
// side acknowledges them. One endpoint is the [Client]. The other is the [Machine], which wraps
// each replica's state machine. Because the channel state is replicated, a channel survives leader
// changes and works with any protocol.
//
// A consumer grants credit for as many messages as it can accept. The command that makes a message
// ready, or that grants the credit, also leases the message, and the leader pushes it immediately.
// A delivery therefore needs no extra round of consensus. The wrapped machine and the checkers see
// an ordinary mq.Receive command.
package channel

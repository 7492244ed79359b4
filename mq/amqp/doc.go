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
//
// # Minor differences from RabbitMQ
//
// In addition to the differences in the manual, the server differs from RabbitMQ in these corner
// cases:
//
//   - Acknowledging or rejecting a message from a deleted queue has no effect. RabbitMQ may apply
//     the operation to a new queue with the same name.
//   - When a connection closes, all its unacknowledged messages are requeued. RabbitMQ may
//     redeliver them to another channel of the closing connection, where an auto-ack consumer loses
//     them.
//   - In a priority queue, an expired message is removed as soon as it reaches the head. RabbitMQ
//     may keep it longer.
//   - Unbinding another connection's exclusive queue fails even if the binding does not exist.
//   - x-dead-letter-routing-key removes the CC header. RabbitMQ stops routing by that header, but
//     may still deliver it.
//   - A topic binding key with * or # inside a word, such as lang.c#, matches messages published
//     with that key over AMQP, but does not match an x-dead-letter-routing-key. Such messages
//     always arrive with a headers table, which may be empty.
//   - If a message is dead-lettered twice from the same queue for the same reason,
//     x-last-death-exchange keeps the value from the first occurrence.
//   - Error messages may be worded differently. If multiple arguments are invalid, the error may
//     report a different one.
//   - After a handshake error, the server sends connection.close with the reason, whereas RabbitMQ
//     often just closes the socket.
//   - The server accepts some handshake values that RabbitMQ rejects: a frame_max as low as 4,096,
//     a frame_max or channel_max of 0, and an empty virtual host, which it treats as /.
//   - The server waits 1 second for connection.close-ok, whereas RabbitMQ waits up to 30 seconds.
//   - The server responds to an unsupported protocol header with the AMQP 0-9-1 header. RabbitMQ
//     responds with the header for AMQP 1.0, which Quorumlab does not support.
//   - In a quorum queue, dead-lettering resets a message's delivery count and preserves its CC
//     keys.
//   - A quorum queue's consumer count includes consumers that are waiting to become the single
//     active consumer, and excludes clients that use basic.get.
//   - The server reports version 4.2.5, the RabbitMQ version that it emulates, but its product
//     property is Quorumlab.
//   - Dead-lettering is atomic.
//   - If a published message causes a channel error, the messages immediately after it may still be
//     stored, although they are not confirmed.
//   - An expiration of 0 is treated as 100 ms, so that a waiting consumer can receive the message.
//   - A message counts as delivered as soon as the server fetches it, even if the server then
//     requeues it because no consumer can accept it any more.
//   - The oldest consumer becomes the next single active consumer, regardless of priority.
//   - If the single active consumer stops while its server is fetching a message for the last
//     permitted delivery, the next consumer on that server receives the message, even out of turn.
//   - A per-channel prefetch limit does not apply to auto-ack consumers or to basic.get.
//   - For py-amqp, the library behind Celery and kombu, basic.qos also changes the prefetch of
//     existing consumers. Celery's countdowns rely on this behaviour from any broker that does not
//     identify itself as RabbitMQ.
//   - Like classic queues, quorum queues allow exclusive consumers and return a requeued message to
//     its original position.
//
// # Supported features
//
// The server enforces RabbitMQ 4.2's restrictions on each queue type, and supports these features:
//
//   - Queues: passive declarations; exclusive, auto-delete and server-named queues; purge; delete,
//     including if-unused and if-empty.
//   - Queue arguments: x-queue-type, x-message-ttl, x-expires, x-max-length, x-max-length-bytes,
//     x-overflow (drop-head or reject-publish), x-dead-letter-exchange, x-dead-letter-routing-key,
//     x-delivery-limit, x-max-priority and x-single-active-consumer.
//   - Exchanges: direct, fanout, topic and headers types; the default and amq.* exchanges;
//     exchange-to-exchange bindings; alternate, auto-delete and internal exchanges.
//   - Publishing: publisher confirms, mandatory and returns, priority, expiration, the CC and BCC
//     headers, and transactions (which, as in RabbitMQ, are not atomic).
//   - Consuming: exclusive consumers, consumer priorities (x-priority), basic.get, per-consumer and
//     per-channel prefetch, ack, nack, reject, recover and cancel.
//   - Dead-lettering: dead-letter exchange and routing key; the x-death, x-first-death-* and
//     x-last-death-* headers.
//   - Redelivery: x-delivery-count in queues with a delivery limit, such as quorum queues.
//   - RPC: direct reply-to with amq.rabbitmq.reply-to.
//   - Connections: PLAIN and AMQPLAIN authentication, heartbeats, and notifications of cancelled
//     consumers and blocked connections.
//
// # Errors
//
// An error with a code from 403 to 406 closes only its channel, and an error with a code of 501 or
// above closes the connection. The server also closes the socket of a client that has been silent
// for two heartbeat intervals. Unsupported features produce these errors:
//
//   - 406 PRECONDITION_FAILED: streams, plugin exchange types, reject-publish-dlx, a length limit
//     of 0, unknown x- arguments for queues and exchanges, and invalid names or routing keys.
//   - 403 ACCESS_REFUSED: deleting the mqtt exchange, which holds the MQTT subscriptions.
//   - 530 NOT_ALLOWED: an undeclared virtual host.
//   - 540 NOT_IMPLEMENTED: immediate, prefetch-size, recover without requeue, pausing a channel,
//     and unknown x- arguments for consumers.
package amqp

//go:generate go run ./generate protocol.go

// Package mq is a message queue. It is a state machine for package rsm, so it runs on
// any protocol that answers rsm.Request with rsm.Reply.
//
//	func Example() {
//		m := mq.New()
//		apply := func(c mq.Command) []byte { return m.Apply(mq.Encode(c)) } // in a cluster, Raft or Paxos does this
//		apply(mq.DeclareQueue{Queue: "orders"})
//		apply(mq.Publish{Key: "orders", Messages: [][]byte{[]byte("one coffee")}})
//
//		receive := mq.Receive{Queue: "orders", Consumer: 1, Max: 1}
//		received, err := receive.Result(apply(receive))
//		fmt.Println(string(received.Deliveries[0].Body), err)
//		apply(mq.Acknowledge{Queue: "orders", Consumer: 1, Leases: []mq.Lease{received.Deliveries[0].Lease}})
//		// Output: one coffee <nil>
//	}
//
// To do this, see that:
//
//   - give each message to one consumer: [DeclareQueue], [QueueOptions]
//   - give every record to every reader: [DeclareLog], [Append], [Fetch], [Join]
//   - route messages by key: [DeclareExchange], [Bind]
//   - publish and consume from a simulated client: [Producer], [Consumer]
//   - test the queue under crashes and partitions: go test ./scenarios -run Queue -v
//   - test your own producers and consumers: [quorumlab/mq/mqtest]
//   - use it from real programs, with AMQP, MQTT or Kafka's protocol: docs/server/serve.md
//
// # Commands
//
// A [Machine] contains work queues ([DeclareQueue]), logs ([DeclareLog]) and exchanges
// ([DeclareExchange]). A client creates a command, such as [Publish], [Receive] or
// [Acknowledge], encodes it with [Encode] and sends it in an rsm.Request. The command's
// method Result decodes the answer. If a command is refused, the answer is an [Error],
// whose [Code] gives the reason. Every command is atomic: it takes full effect or none.
//
// # Queues
//
// A queue delivers each message to one consumer. Delivered messages are leased: they
// stay in their places, invisible to other consumers. A lease ends when the consumer
// acknowledges, returns or rejects the message, or when it expires (SQS: visibility
// timeout). A message that was not acknowledged is then ready again, in its old place,
// and its next delivery is marked as redelivered. Messages are therefore offered in the
// order in which they were published, but may be processed in another order: while the
// first one is leased, the second is delivered.
//
// A consumer that needs more time can extend its lease. To get a message again later,
// it sets a new end for the lease and lets it expire ([Extend]). The new timeout starts
// when the service receives the command; the answer contains that time.
//
// A lease is one delivery of one message, and an acknowledgement names the lease. This
// makes a late acknowledgement harmless: the slow consumer's lease has ended, another
// consumer may have a new one, and the slow consumer gets an error. A lease does
// nothing else. In particular, it doesn't stop the slow consumer from acting on the
// message, so a queue is not a lock.
//
// A queue gives up some messages: those that reach QueueOptions.DeliveryLimit, that
// wait for longer than TTL, that are rejected, and the oldest ones beyond MaxLength. In
// the same step, it moves the message to its dead-letter queue, together with the
// reason ([Death]). Without such a queue, it discards the message. The message is never
// in both queues or in neither, even after a crash, because one state machine contains
// all queues. RabbitMQ has a separate Raft group for each queue, so it needs a transfer
// between two groups. Its dead-lettering is therefore at most once by default.
//
// The queue can't tell which message made a consumer crash. All messages that the
// consumer held count as delivered once more. Good messages that are often fetched
// together with a poisoned one therefore also reach the limit and become dead letters.
// RabbitMQ's quorum queues do the same. A consumer that holds only one message at a
// time avoids this, at the cost of throughput.
//
// # Time
//
// A state machine has no clock. Replicas apply a command at different times. If each
// used its own clock to end leases, one could deliver a message that another still
// considers leased, and their states would differ for ever. Here, time is part of the
// input. The leader adds a timestamp from its clock to each command ([Machine.Stamp]).
// The time of the state machine advances by the difference between two timestamps of
// the same leader. A lease ends, on every replica, with the first command at or after
// its deadline. Nothing happens between commands, and no client can notice the
// difference.
//
// Wrong clocks can't make replicas differ, because all replicas see the same
// timestamps. They can only make leases, times to live, group sessions and retention
// times longer or shorter:
//
//   - A new leader's clock may differ from the old one, because timestamps of different
//     clocks are never compared. The time between the old leader's last command and the
//     new leader's first is not counted, so leases become longer by that time, unless
//     the new leader has measured it ([KnownTime]), as those of package broker do.
//   - If the leader's clock jumps forwards, leases become shorter by the jump, once.
//   - If it jumps backwards, leases become longer, at most by the jump.
//   - If it runs too fast or too slowly, leases become shorter or longer in proportion.
//
// If a lease is shorter than its consumer believes, two consumers can hold the same
// message at the same time. A consumer must count its lease from the moment of its
// request, not of the answer. Even then it relies on two clocks.
//
// # Delivery contracts
//
// When a consumer crashes, the queue can't know whether it has processed its messages.
// What happens then depends on the contract of the queue ([QueueOptions.Contract]):
//
//   - [AtMostOnce]: a message is removed when it is delivered. This saves one command
//     per message. Messages are lost whenever a consumer crashes or an answer is lost
//     for good. Clients never see a message twice, but they can notice a loss only if
//     they know what was sent.
//   - [AtLeastOnce]: a message is removed when it is acknowledged. This costs one more
//     command per message, and space for the leased messages. Clients may see a message
//     twice: after a consumer has crashed, after an acknowledgement was late or lost,
//     or after a publish was repeated without a number. The redelivered mark warns of
//     the first two cases, but not of the last.
//   - [EffectivelyOnce]: at least once, with idempotent clients. Producers number their
//     commands ([Number]), so a repeated publish is stored once. Consumers store the
//     numbers of the messages that they have processed. They must store them together
//     with the results, atomically, because a crash between the two would bring the
//     problem back. This costs memory on both sides. Clients still see some deliveries
//     twice. That can't be avoided, because an acknowledgement is also a message that
//     can be lost.
//
// With every contract, a confirmed publish is on a majority of servers. A publish
// without an answer may or may not be stored. A receive without an answer may have
// leased messages to a consumer that doesn't know about them. With AtMostOnce they are
// lost; otherwise they are delivered again when the lease ends. A history of such a
// queue can therefore be linearizable although a message is missing: the unanswered
// receive may have taken it.
//
// MQTT calls the same levels QoS 0, 1 and 2. They cost it 1, 2 and 4 network messages
// per delivery.
//
// # Logs
//
// A log delivers every record to every reader. It keeps records until they are too old
// or there are too many. It is divided into partitions, each with its own order and
// offsets. Records with the same key belong in the same partition ([Partition]).
// Reading changes nothing: each reader stores its own offset, or its group does.
//
// A group divides the partitions of a log among its members. Each [Join], each [Leave]
// and each member that is silent for too long starts a new generation with a new
// assignment. Commands of older generations are refused, so a member that was paused
// can't overwrite the progress of its successor. It can still process records that it
// had already fetched. As with leases, the service can only refuse the result
// afterwards.
//
// A committed offset means that all earlier records have been processed. A [Commit]
// before processing gives at-most-once delivery, a commit afterwards at-least-once
// delivery. The two are easily confused in a consumer's code.
//
// # Exchanges
//
// An exchange routes messages by key to the queues and logs that are bound to it. Each
// of them gets a message once, however many of its bindings match. Topics are matched
// word by word as in AMQP, or level by level as in MQTT. A message without a matching
// binding is dropped and confirmed, unless it was published as mandatory. Patterns are kept in
// a trie, so bindings that don't match cost almost nothing (BenchmarkRouting).
//
// An exchange can also lead to another exchange, and a queue can publish the messages that
// it gives up to an exchange (QueueOptions.DeadLetterExchange). The queue counts how often
// a message was given up, and where ([DeathCount]). So a message can wait in a second queue
// and come back, until a consumer decides that it has failed too often.
//
// # Kafka's topics
//
// A Machine also contains the topics, consumer groups and transactions of Kafka's clients.
// They are separate from the logs above. Package mq/kafka reaches them with [Topics].
//
// # Gateways
//
// A server that speaks another protocol, such as AMQP, consumes for many clients. It is a
// gateway ([KeepAlive]). Its leases can be long, because they end when the service no longer
// hears from it. Queues can belong to one of its clients, or disappear when they have no
// consumers ([Subscribe]).
//
// # Producers
//
// An rsm session makes retries harmless while the client runs. A [Number] also does so
// after a crash. It belongs to the producer rather than to a connection, and is part of
// the replicated state and its snapshots. A producer that returns after a crash can ask
// for its highest number and continue ([DescribeProducer]). Numbers have no gaps, which
// preserves the producer's order even if several commands are in progress.
//
// The service keeps the answers to the last 16 commands of each producer. For older
// ones, it knows only that they were applied. It forgets a producer after a day of
// silence.
//
// A command from before a crash may still arrive late. It can't silently take the place
// of another command, because a known number with different content is refused. A
// number alone therefore doesn't show which command has used it. A [Producer] that
// returns sends its last command again with the same number and learns whether it was
// that one. If not, it uses the next number.
//
// # Clients
//
// [Producer] and [Consumer] are parts of a client's node.Handler. They retry, confirm,
// prefetch and acknowledge, and report events to their owner. Both use [Session].
//
// # Without consensus
//
// [Alone] and [Backup] run the same state machine and accept the same requests, but
// without consensus. They serve as a comparison: both are faster, and both can lose
// confirmed messages.
//
// # Sources
//
// RabbitMQ documentation: "Quorum Queues", "Queue Length Limit", "Dead Letter
// Exchanges", "Time-to-Live" and "At-Least-Once Dead Lettering" (2022). A quorum queue
// gives up a message when its failed deliveries exceed the limit, so it may deliver the
// message once more than this package. Since RabbitMQ 4.3, basic.nack doesn't count as
// a failure, but basic.reject and a lost connection do. Quorum queues deliver returned
// messages in the order of their return rather than from their old places.
//
// Amazon SQS Developer Guide, "Visibility timeout" and "Dead-letter queues". AMQP 0-9-1
// specification §3.1.3 (exchange types). MQTT 5.0 §4.3 (quality of service) and §4.7
// (topics). Kafka documentation, "Design", KIP-98 (idempotent producer) and KIP-62
// (group sessions). Gray and Cheriton, "Leases" (1989).
package mq

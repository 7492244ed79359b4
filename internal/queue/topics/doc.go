// Package topics implements the deterministic state machine behind the Kafka protocol: topics,
// consumer groups, idempotent producers and transactions. It is embedded in mq.Machine, which
// forwards the commands wrapped in mq.Topics. Package mq/kafka translates Kafka requests into these
// commands.
//
//	c := topics.DescribeTopics{All: true}
//	answer, err := front.Ask(queue, mq.Topics{Command: topics.Encode(c)})
//	described, err := topics.Result(c, answer)
//
// # Differences from Kafka
//
// Kafka replicates each partition separately, and its coordinators communicate with the partition
// leaders. Here, a single replicated log orders all commands, so a transaction ends in one step and
// any server can accept any request.
//
// Commands never block, because that would stall the log. When a request such as JoinGroup has to
// wait, the server watches the key returned by [GroupWatch] or [TopicWatch] and retries when it is
// notified.
//
// # Reading the code
//
// Each command is a struct whose apply method implements its rules. We suggest reading the files in
// this order:
//
//   - The log: topic.go, partition.go, segment.go, produce.go and fetch.go. The batch format is in
//     batch.go and record.go.
//   - Idempotent producers: producer.go.
//   - Consumer groups: start with the phases in group.go, then read join.go, rebalance.go, sync.go,
//     session.go and offsets.go.
//   - Transactions: transaction.go, then init_producer.go.
//   - Compaction: compaction_plan.go, cleaner.go and compact.go.
//   - Replication: machine.go, clock.go, command.go and snapshot.go.
//
// References such as KIP-98 are to the Kafka Improvement Proposal that explains the rule. The
// proposals are at https://cwiki.apache.org/confluence/display/KAFKA/Kafka+Improvement+Proposals.
//
// # Formats
//
// The exported fields of the commands, responses and state define their encoding (see codec.go),
// which is stored in users' data directories. Do not change these fields. See upgrade.go for how to
// add commands, fields and rules compatibly.
package topics

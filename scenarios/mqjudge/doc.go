// Package mqjudge checks what the clients of a message queue (package mq) saw.
//
// A [Transcript] has every command of every client, with its times and its answer. It is recorded
// at the clients' network and knows nothing about servers, so it can check any service that
// accepts the same commands. [Read] combines it with the rest of a [Case]. The result is
// [Evidence]: attempts to store a message, deliveries, settlements, removals and fetches, each with
// the interval in which the service applied it, or may have. [Evidence.Judge] checks it,
// [Evidence.Record] tells what became of each message, and [Evidence.Operations] lists everything
// for pictures and reports.
//
// # Only certain violations
//
// A client knows when it asked and when it was answered, but not when the service applied its
// command. So a rule only reports what no order of overlapping commands could explain. A command
// without an answer may have been applied, or not, or may still be. Rules use the service's time,
// which is part of the answers. A rule that needs a client's clock is skipped if clocks were
// faulty ([Case.ClocksFail]).
//
// # The rules
//
// Each rule is a method, listed in checks, and has a name that appears in its findings. For
// messages, the rules check that
//
//   - every message arrives, none appears from nowhere, and none arrives more often than promised
//     (queues.go), except for removed ones (removals.go);
//   - they arrive in the order of publishing (order.go), and none is withheld while it is ready
//     (readiness.go, channel.go);
//   - no queue has more messages than it may (limited.go);
//   - only one consumer has a message during a lease, and none arrives too often, too late, or
//     after it was settled (leases.go, terms.go);
//   - dead letters have a reason, and arrive once and in the right queue (deaths.go);
//   - exchanges route them correctly (routes.go).
//
// Logs must return appended records at their offsets (logs.go) and keep the right ones
// (retention.go). Groups must have one owner per partition, keep their offsets (groups.go) and
// keep their members (work.go). The service's counters must match what clients saw (counts.go).
//
// A gateway must live until its timeout and never return, and its leases end with it (gateways.go).
// An exclusive subscription must be a lock (subscriptions.go), and each stored value a linearizable
// register (values.go). The rules see the commands of a batch one by one (batches.go).
//
// Clients are checked too. They must process what they acknowledge, and send what they are given
// under one number (work.go). They must pass on what their owners say (consumers.go), ask for what
// they were configured for (asked.go), and report every answer to their owners (reports.go). For a
// client with queues of its own, package mq/reference predicts all answers (walks.go). Only
// such a client may use the options that unfamiliar.go lists; otherwise some or all rules are left out.
//
// Package linearizability also checks the history of each queue and log, and Porcupine gets a long one in
// windows (windows.go). This package
// shares with package mq the types of commands and answers, their names and limits, and
// mq.Partition. It works out bindings itself (topology.go).
package mqjudge

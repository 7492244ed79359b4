// Package sequence selects the events that a sequence diagram shows.
//
// A run contains thousands of messages, but a slide has space for about twenty. An [Episode] is the
// subset that explains a script, a fault, a write, the life of one queue message, or a violation.
// Selection starts from the event to explain, such as a commit, and follows the causal record
// backwards. It then completes each broadcast on that chain with its other requests and their
// responses. Selection uses only the interfaces in package node, so it works for any protocol.
//
// The first kind of episode that the run contains is selected, in this order:
//
//  1. The rounds of single-decree Paxos.
//  2. An MQTT handshake, or else the steps of a queue script.
//  3. The life of a queue message: the message that failed a check, or else the first message
//     affected by a fault, or else an ordinary message. This kind is skipped if a violation does
//     not concern a particular message.
//  4. The steps of any other script, followed by its violation if it failed.
//  5. A violation, with the events that led to it.
//  6. The first failover, from the loss of the leader until its successor has recovered the log.
//  7. An operation during the first fault, and the recovery from that fault.
//  8. A write, or another operation if no write completed.
//  9. The first election.
//
// From the fourth kind on, the selection is then completed so that every visible change has a
// visible cause. An omitted change is drawn, marked, or covered by a gap that shows the logs again.
//
// [Episode.Panel] groups the selected messages into labelled columns. Package slide, which is
// separate because it needs fonts, lays out the panels and draws them.
package sequence

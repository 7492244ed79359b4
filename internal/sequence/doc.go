// Package sequence selects the events that a sequence diagram shows.
//
// A run contains thousands of messages, but a slide has space for about twenty. An [Episode] is the
// subset that explains one failover, one write, the life of one queue message, or a violation.
// Selection starts from the event to explain, such as a commit, and follows the causal record
// backwards. It then completes each broadcast on that chain with its other requests and their
// responses. Selection uses only the interfaces in package node, so it works for any protocol.
//
// [Episode.Panel] groups the selected messages into labelled columns. Package slide, which is
// separate because it needs fonts, lays out the panels and draws them.
package sequence

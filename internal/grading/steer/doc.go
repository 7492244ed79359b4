// Package steer runs a student's servers without a network that draws delays. It decides for each
// step which timer expires and which message arrives. So a run of a hundred steps has several
// leaders, leaders that are elected again, answers that are a whole term late, and restarts right
// after a vote. Runs with random delays take thousands of steps, and rarely have any of these.
//
// # What may happen
//
// A correct server must never fail here, so every run could also happen in reality:
//
//   - A message that was sent may arrive at any later time, any number of times, or never.
//   - All servers have the same clock. A timer may expire late, but never early. A leader handles
//     the timers that are due before a client's request, so leases work.
//   - A server may restart between two calls. It may also crash after it has sent a message and
//     before its disk holds what it has written.
//
// Such a network owes the servers no progress. So progress is checked only in runs that end with a calm, in
// which nothing fails (calm.go).
//
// # The search
//
// A run consists of random moves, such as an election by a bare majority (moves.go). Half of the runs
// first repeat an earlier run up to a rare situation, or up to a step that the paper forbids
// (search.go). So a mistake that needs three rare events costs the sum of their odds, not the product.
//
// Some mistakes do harm only after a long chain of steps that are neither rare nor forbidden. So the search
// begins with runs that follow a script (scripts.go and scripts_held.go). Further runs leave a server
// behind, and give it earlier requests and messages again (moves_past.go). In others, an old leader learns
// something of a later term and then proposes, or a server gets answers from before its restart (scripts_stale.go).
//
// Other mistakes show only beyond a limit of the solution, such as 32 entries in a message. Probes measure
// these limits (limits.go), and long runs have backlogs of about that size (scripts_long.go).
package steer

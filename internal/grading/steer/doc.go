// Package steer runs a student's servers under a controlled scheduler instead of a network with
// random delays. At each step, the scheduler chooses which timer fires or which message is
// delivered. A run of only a hundred steps can therefore include multiple leaders, re-elections,
// replies that arrive a whole term late, and restarts immediately after a vote. Runs with random
// delays take thousands of steps and rarely include any of these.
//
// # Fault model
//
// A correct server must never fail, so the scheduler produces only runs that could also occur in a
// real system:
//
//   - A message may be delivered at any time after it is sent, any number of times, or never.
//   - All servers share one clock. A timer may fire late, but never early. A leader handles its
//     overdue timers before it handles a client request, so that leases are safe.
//   - A server may restart between two handler calls. It may also crash after sending a message but
//     before its writes are durable.
//
// No protocol can guarantee progress under this model. Liveness is therefore checked only in runs
// that end with a fault-free recovery phase (calm.go).
//
// # The search
//
// A run consists of random moves, such as an election by a bare majority (moves.go). Half of the
// runs begin by replaying an earlier run up to a rare kind of step, or up to a step that deviates
// from the paper (search.go). The cost of finding a bug that requires three rare events is
// therefore the sum of their individual costs rather than the product.
//
// Some bugs cause a violation only after a long sequence of steps, none of which is rare or
// deviates from the paper. The search therefore begins with scripted runs (scripts.go and
// scripts_held.go). Other runs let a server fall behind and then redeliver earlier requests and
// messages to it (moves_past.go). In yet others, an old leader receives information from a later
// term and then proposes a command, or a server receives replies to requests that it sent before a
// restart (scripts_stale.go).
//
// Other bugs appear only when one of the solution's own limits is exceeded, such as a maximum of 32
// entries per message. Probe runs measure these limits (limits.go), and long runs then build up
// backlogs of about that size (scripts_long.go).
package steer

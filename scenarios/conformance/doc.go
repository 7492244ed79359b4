// Package conformance grades an implementation of a replicated service.
//
// The test suite is divided into [Parts], which range from a single client and server to the full
// swarm of random faults, so that the results show what to fix first. Each part tests one
// requirement with multiple seeds. It earns its points only if every run passes, because a service
// that works nine times out of ten is not correct. [Test] runs each part as a Go subtest. It prints
// the [Report] as a table and, for each failure, the command that shrinks the failing run.
//
// The parts check only client-visible behaviour: results must be linearizable, and requests must
// complete unless a fault prevents it. An implementation needs only to respond to rsm.Request with
// rsm.Reply. If its lab.Protocol defines invariants, they are checked too. The parts use clusters
// of one, three or five servers and two state machines, a key-value store and a counter, so
// Protocol.Server must use the server list and state machine passed to it.
//
// Two parts check that the code follows the simulator's rules. Runs must be deterministic, so a
// handler must not use global random numbers or depend on map iteration order, and a message must
// not be modified after it is sent. Grading stops if a handler hangs or uses too much memory.
package conformance

// Package consistency checks consistency guarantees other than single-value linearizability. Each
// checker corresponds to one or more Jepsen and Maelstrom workloads:
//
//	EventualSet      broadcast, g-set, set-full
//	LinearizableSet  the same operations, when reads must not be stale
//	EventualCounter  g-counter, pn-counter
//	UniqueIDs        unique-ids
//	Echo             echo
//	Kafka            kafka
//
// The checkers take in-memory histories of client operations, in any order, and do not need a
// search. As in package linearizability, time intervals are closed and each key is a separate
// object. Values are compared and printed as plain strings, so encode them as JSON if 1 and "1"
// must differ.
//
// If a history provides no evidence about the guarantee, the verdict is unknown.
package consistency

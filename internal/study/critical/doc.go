// Package critical finds where the time of an operation or an outage goes, for any protocol.
//
// Each call of a handler has one cause: the call that sent its message, set its timer or began its sync.
// Walking back along these causes gives the critical path (Eaton, Stewart, Tedesco and Tas, "Distributed
// Latency Profiling through Critical Path Tracing"). Its steps follow each other without a gap, so their
// lengths add up exactly.
//
//	recorder.go   the calls of a run and their causes
//	path.go       a path and its steps; part.go has the kinds of step
//	run.go        a recorded run, and what its servers know of each other
//	walk.go       from a call to its cause
//	operation.go  an operation, as its client sees it; service.go follows it among the servers
//	client.go     why a client has to ask again
//	unanswered.go an operation whose client has given up
//	outage.go     a time without answers or without a leader; attempts.go finds its elections
//	stream.go     such a time for the clients of a queue
//	busy.go       what limits throughput
package critical

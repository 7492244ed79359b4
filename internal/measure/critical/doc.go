// Package critical breaks down the duration of an operation or an outage into components, by
// computing its critical path. It works with any protocol.
//
// Every handler call has exactly one cause: the call that sent its message, set its timer or
// started its disk sync. Following these causes backwards yields the critical path (Eaton, Stewart,
// Tedesco and Tas, "Distributed Latency Profiling through Critical Path Tracing"). The steps of a
// path are contiguous, so their durations add up to exactly the total.
//
//	recorder.go   starts the causal record (see package causal)
//	path.go       paths and steps; part.go defines the components
//	run.go        a recorded run and its vector clocks
//	walk.go       follows a call back to its cause
//	operation.go  the client's side of an operation; service.go traces the servers' side
//	client.go     explains client retries
//	unanswered.go operations that never receive a response
//	outage.go     response gaps and leaderless periods; attempts.go finds their elections
//	stepdown.go   leaders that step down because their followers are slow
//	stream.go     response gaps for the clients of a queue
//	busy.go       resource utilisation, for finding the throughput bottleneck
package critical

// Package lab runs protocols in simulated clusters, injects faults, and checks the results.
//
// [Test] tests an implementation from many seeds, with nothing but a function that makes a
// server. [Scenario.Script] controls a cluster line by line. [Run] runs one [Scenario] once.
// [Catalogue] lists the built-in scenarios.
//
// # Runs
//
// A [Scenario] describes a cluster, its clients, and the faults drawn from the seed of a run.
// The same scenario, protocol and seed always give the same [Result]; [Prove] checks that.
//
// A client asks one server, follows redirects to the leader, and tries another server after a
// timeout. If it gets no answer at all, the outcome of its operation is unknown: it may have
// happened. Closed-loop clients wait for their answers. Open-loop clients call as a Poisson
// process, so an outage delays all operations that are due in it.
//
// # Checks
//
// Every run is checked in three ways. The first failure found is the result's [Class].
//
//   - Inside: the protocol's invariants hold after every event.
//   - Outside: the history of the clients is linearizable, or keeps what a queue promises.
//   - Live: once the faults are over, every operation is answered, the membership can be
//     changed, and no server is left behind.
//
// A scenario can also require that its faults had an effect: see [Scenario.Bites].
//
// # The swarm
//
// The scenarios swarm and queue-swarm draw their whole configuration from the seed: cluster
// size, settings, workload, and which faults occur how often ([Swarm], [QueueSwarm]). Disk
// damage stays within what the protocols promise to survive. After the faults, a quorum is
// healed, and service has to resume. A batch of runs must reach the situations that the
// scenario promises ([Scenario.Promises]).
//
// # Small failures
//
// [Result.Freeze] turns a run into a [Replay], which lists every fault and client explicitly.
// [Shrink] removes everything that the failure doesn't need, by delta debugging. Each fault,
// link and operation has its own random numbers, so removing one doesn't change the others.
// A correct program has to pass the smaller run, if there is one to ask.
//
// [FindCause] finds out when a failing run went wrong.
//
// # Message queues
//
// Clients of package mq hold leases, prefetch messages, crash and return. [Messaging]
// declares the queues and the clients: [Publisher], [Receiver], [Follower] of a log,
// [Operator], and [Walker], which uses every command. Package mqjudge checks what they saw.
// [InSync], [MQTT] and [Synod] are services with clients and a swarm of their own.
//
// # Pages and pictures
//
// This package writes text and data only, so that a test doesn't depend on fonts and plots.
// Import package report for pages and pictures:
//
//	import _ "quorumlab/report"
//
// # Finding your way
//
// The name of a file begins with its part, and each part uses only those before it: run,
// record, swarm, queue, services, shrink, report, batch, cause, test.
package lab

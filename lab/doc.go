// Package lab tests Raft, Paxos, a message queue or your own protocol under simulated faults.
//
//	func TestNewLeader(t *testing.T) {
//		down := sim.Between(time.Second, 3*time.Second)
//		lab.Test(t, lab.Scenario{
//			Seeds:    3,
//			Schedule: sim.Schedule{sim.Crash{Span: down, Target: sim.Leader}},
//			Expect:   []lab.Expectation{lab.AnswersWithin(down, time.Second)},
//		})
//	}
//
// The package is large, but most tests need only these names:
//
//   - [Test] runs a scenario with many seeds, as shown above, and shrinks any failure to a minimal
//     run.
//   - [Scenario] describes a cluster, its clients, and the faults to inject. Its Set field changes
//     settings, such as the network latency.
//   - [Expectation] is a property that every run must satisfy, such as a latency limit.
//   - [Check] turns your own assertions about a run's [Result] into an expectation.
//   - [Load] specifies how often a client sends requests.
//   - [Scenario.RunScript] lets you issue operations and inject faults one step at a time.
//   - [Queues] builds a message queue scenario with producers and consumers.
//   - [Job] is passed to a consumer's handler for each message.
//   - [ExactlyOnce] expects each message to produce an effect exactly once.
//   - [Protocol] lets you test your own servers instead of [Raft] and [Paxos].
//
// Faults select their targets by role, such as [sim.Leader] or [sim.Follower], in both scenarios
// and scripts:
//
//	func TestRestartedFollower(t *testing.T) {
//		scenario := lab.Scenario{Set: map[string]string{"latency": "5ms"}}
//		scenario.RunScript(t, func(t *testing.T, cluster *lab.Script) {
//			cluster.Put("x", "1")
//			cluster.Crash(sim.Follower)
//			cluster.Put("x", "2")
//			cluster.Restart(sim.Follower)
//			cluster.WaitForSameState()
//		})
//	}
//
// See example_test.go for examples, and docs/guide for tutorials. Faults are defined in
// [quorumlab/sim], and studies in [quorumlab/scenarios/comparison]. To make go test -artifacts
// write HTML reports and plots, import _ "quorumlab/report".
//
// # Runs
//
// A run simulates one [Scenario] with one protocol and one seed. The seed determines every random
// choice, so the same scenario, protocol and seed always produce the same [Result]. Use [Prove] to
// verify that a protocol is deterministic.
//
// A client sends each request to one server, follows redirects to the leader, and retries on
// another server after a timeout. If the client never receives a response, the operation's outcome
// is unknown, because it may have taken effect. A closed-loop client waits for each response before
// it sends the next request. An open-loop client issues requests as a Poisson process, so an outage
// delays every request that arrives during it.
//
// The swarm and queue-swarm scenarios generate their entire configuration from the seed, including
// the cluster size, the protocol settings, the workload, and the kinds and frequency of faults (see
// [Swarm] and [QueueSwarm]). They inject only as much disk corruption as the protocol guarantees to
// survive. When the faults end, a quorum is restored and the service must recover.
//
// # Checks
//
// Every run is subject to three kinds of check. The result's Failure field contains the [Class] of
// the first violation found.
//
//   - Invariant checks ([Inside]) verify the protocol's invariants after every event.
//   - History checks ([Outside]) verify that the client history is linearizable, or that it
//     satisfies the service's own guarantees.
//   - Liveness checks ([Live]) verify that, after the faults end, every operation receives a
//     response, the membership can be changed, and every server catches up.
//
// To pass, a test must also show that it exercised the system: operations must complete, writes
// must be acknowledged, and faults must take effect. See [Result.Evidence]. [Scenario.Bites] and
// [Scenario.Promises] add requirements that are specific to a scenario.
//
// # Advanced use
//
//   - To define your own commands, clients or checkers, see [Workload] and
//     [quorumlab/lab/workload].
//   - To declare which faults your protocol tolerates, see [Guarantees].
//   - To run a built-in scenario, see [Catalogue] and [ByName].
//   - To perform runs outside a test, see [Run] and [RunBatch].
//   - To minimise a failure and locate its cause, see [Shrink] and [FindCause].
//
// Most of the other exported names in this package exist for Quorumlab's own commands, and tests
// rarely need them.
package lab

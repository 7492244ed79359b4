// Package lab tests Raft, Paxos, a message queue or your own protocol under faults.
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
// Most tests need only these names:
//
//   - [Test] runs a scenario with many seeds, as above, and shrinks a failure.
//   - [Scenario] describes a cluster, and lists its faults in Schedule.
//   - [Expectation] says what each run has to show.
//   - [Check] makes an expectation of your own function.
//   - [Load] describes clients.
//   - [Scenario.With] changes settings, such as the latency.
//   - [Queues] makes a scenario with producers and consumers.
//   - [Job] is what a consumer's handler gets for each message.
//   - [ExactlyOnce] expects each message to have its effect once.
//   - [Protocol] puts your own servers in the place of [Raft] and [Paxos].
//   - [Run] makes one run, and returns its [Result].
//   - [NewScript] lets you choose each operation and fault yourself.
//
// The file example_test.go shows them in use, and docs/guide teaches them. The faults are in
// [quorumlab/sim], and studies in [quorumlab/scenarios/comparison]. To get pages and plots from
// go test -artifacts, import _ "quorumlab/report".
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
// The scenarios swarm and queue-swarm draw their whole configuration from the seed: cluster
// size, settings, workload, and which faults occur how often ([Swarm], [QueueSwarm]). Disk
// damage stays within what the protocol promises to survive. After the faults, a quorum is
// healed, and service has to resume.
//
// # Checks
//
// Every run is checked in three ways. The first failure found is the result's [Class].
//
//   - Inside: the protocol's invariants hold after every event.
//   - Outside: the history of the clients is linearizable, or keeps what the service promises.
//   - Live: once the faults are over, every operation is answered, the membership can be
//     changed, and no server is left behind.
//
// A pass also needs evidence: answers, confirmed writes, and faults that can hit something. See
// [Result.Evidence]. [Scenario.Bites] and [Scenario.Promises] can require more.
//
// # Further tools
//
//   - your own commands, clients and checkers: [Workload], [quorumlab/lab/workload]
//   - what your protocol promises: [Guarantees]
//   - the built-in scenarios: [Catalogue], [ByName]
//   - many seeds outside a test: [RunBatch]
//   - a smaller failure, and its cause: [Shrink], [FindCause]
package lab

// Package lab tests a replicated service under crashes, partitions and bad disks.
//
//	func TestMine(t *testing.T) {
//		lab.Test(t, lab.Scenario{
//			Servers:    3,
//			Guarantees: lab.Guarantees{NoDisk: true},
//			Server: func(env node.Env) node.Handler {
//				return vr.New(env, []node.ID{1, 2, 3}, rsm.NewKeyValue())
//			},
//		})
//	}
//
// This runs 3,000 seeds of random faults; put your own [node.Handler] in place of examples/vr. A
// failure is shrunk, and printed with a command that repeats it.
//
//	flags and defaults              [Test]
//	what my service promises        [Guarantees]
//	my own faults and claims        [Scenario.Schedule], [Expectation]
//	my own commands                 [Workload]
//	my own clients and checker      package [quorumlab/lab/workload]
//	one exact sequence              [Scenario.Script]
//	one run, outside a test         [Run], [Raft], [Paxos]
//	the built-in scenarios          [Catalogue], [ByName]
//	a message queue                 [Messaging]
//	many seeds, outside a test      [RunBatch]
//	a smaller failure, its cause    [Shrink], [FindCause]
//	pages and plots                 import _ "quorumlab/report"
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
package lab

// Package quorumlab runs Raft, Paxos and a message queue on simulated machines, injects faults, and
// checks the results. You use it by importing its subpackages in your tests:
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
// Where to start depends on what you want to do:
//
//   - run fault scenarios, compare Raft and Paxos, and plot the results: [quorumlab/scenarios]
//   - test your own protocol: [quorumlab/lab], and [quorumlab/node] for the interface to implement
//   - test an existing Go program: [quorumlab/programs]
//   - check client histories from any service: [quorumlab/linearizability]
//   - study the protocol and queue implementations: [quorumlab/raft], [quorumlab/paxos], [quorumlab/mq]
//   - specify faults: [quorumlab/sim]
//   - experiment with a cluster in the browser: go run ./cmd/play
//
// This package itself only embeds the source code and documentation for the quorumlab command.
package quorumlab

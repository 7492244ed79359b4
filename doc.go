// Package quorumlab runs Raft, Paxos and a message queue on simulated machines, breaks them, and
// checks the results. You use it from tests, through the packages below it:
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
// To do this, see that:
//
//   - run fault scenarios, compare Raft and Paxos, make plots: [quorumlab/scenarios]
//   - test your own protocol: [quorumlab/lab], and [quorumlab/node] for what it implements
//   - test an existing Go program: [quorumlab/programs]
//   - check what the clients of any service saw: [quorumlab/linearizability]
//   - read the protocols and the queue: [quorumlab/raft], [quorumlab/paxos], [quorumlab/mq]
//   - choose faults: [quorumlab/sim]
//   - play with a cluster in the browser: go run ./cmd/play
//
// This package itself only embeds the source and the docs, for the command.
package quorumlab

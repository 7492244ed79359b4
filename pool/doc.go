// Package pool distributes a sweep across many machines. It is a separate module, so that testing a
// protocol does not require NATS.
//
// [Main] implements a command with two roles. The coordinator divides the seeds into ranges and
// distributes them through NATS, and workers on any machine run them. The quorumlab-pool command
// includes the protocols of package lab. To use a custom protocol, pass it to Main:
//
//	func main() { pool.Main(myProtocol) }
//
// # No result is lost or counted twice
//
// The --results file is the only persistent state of a sweep; NATS stores nothing. Each worker
// holds a lease on its range, and if the lease expires before the results are in the file, the
// range is reassigned to another worker. The coordinator ignores duplicate results, and exits once
// it has a result for every seed. The file therefore contains each seed exactly once, even if the
// coordinator or a worker is killed at any point.
//
// Workers run seeds in child processes, because a handler may crash its process. A seed that
// crashes the process even when it runs alone is recorded as failed, with the verdict "unknown".
//
// Runs depend on the exact program, so a worker gets no work if its program differs from the
// coordinator's.
package pool

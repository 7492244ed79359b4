// Package maelstrom runs nodes written for Maelstrom (github.com/jepsen-io/maelstrom) in the
// simulator. It implements the "quorumlab maelstrom test" command, and its error messages refer to
// that command's flags.
//
// Each node is a simulator handler that exchanges JSON lines with an external process (node.go and
// package process). The clients and Maelstrom's built-in services are implemented as a lab workload
// (driver.go, client.go, workloads*.go and services.go), which records a history in Jepsen's format
// (history.go). Package check verifies that history against the workload's consistency model, and
// verdict*.go implement Maelstrom's additional checks. The tests in maelstrom_test.go compare this
// behaviour with Maelstrom's.
//
// Each run records the output of its processes (cluster.go). Generating a report repeats the run
// multiple times from that recording, which is fast and also works for real-time runs. The code in
// test.go runs the seeds, compares repeated runs to detect nondeterminism, and shrinks failures.
package maelstrom

// Package cluster grades staged exercises in which students implement the servers of a cluster.
//
// Each stage runs small clusters in two ways, and checks the protocol's guarantees after every
// event. Simulated runs have random delays and faults, and also check liveness. In steered runs
// (see package steer), the grader chooses each message delivery and timeout in order to reach rare
// safety violations.
//
// The grader shrinks a failing run and prints it as a timeline. It compares each step with the
// paper, so that the report can identify the first incorrect step.
package cluster

// Package orders grades the exercise in docs/exercises/orders.
//
// Each run has a producer and up to two consumers on simulated machines (machine.go), each of which
// runs one of the student's functions (process.go). They call a queue implemented by package mq
// (queue.go) and a bank (bank.go). Faults are injected at specific calls rather than at specific
// times (faults.go), so a stage can systematically try every fault at every call, followed by every
// possible subsequent fault (search.go).
//
// Each run records the calls that the student's code performs. The failure report replays this
// recording (report.go), so it shows the same run even if the student's code uses random numbers.
package orders

// Package orders grades the exercise docs/exercises/orders.
//
// A run has a producer and up to two consumers on simulated machines (machine.go), each with a
// function of the student (process.go). They call a queue of package mq (queue.go) and a bank
// (bank.go). A fault strikes a chosen call, not a chosen time (faults.go), so a stage can try every
// fault at every call, and then every further fault after it (search.go).
//
// A run records the calls that the student's code makes. The report repeats a failing run from this
// record (report.go), so it shows the same run even if that code uses random numbers.
package orders

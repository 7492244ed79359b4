// Package workload defines the interface between package lab and a service that provides its own
// clients and checker.
//
// The service implements [Driver], which creates the clients for a run and checks the history that
// they observe:
//
//	lab.Test(t, lab.Scenario{
//		Server:   tickets.NewServer,
//		Workload: lab.Workload{Name: "tickets", Driver: newDriver},
//	})
//
// The service can then be used with the swarm, shrinking and the player. It can be in any module.
// See examples/tickets for a small example, and package lab/queue for a large one.
//
// A driver typically uses the following:
//
//   - [Load.Next], to schedule each client's operations
//   - [Recorder], to record the history
//   - [Findings], to report the result of the check
//   - [Auditor], to read the final state
//   - [Service], to create servers that depend on the driver
package workload

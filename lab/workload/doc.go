// Package workload is the contract between package lab and a service that has its own clients and
// its own checker.
//
// A service implements [Driver], which makes the clients of a run and checks what they saw:
//
//	lab.Test(t, lab.Scenario{
//		Server:   tickets.NewServer,
//		Workload: lab.Workload{Name: "tickets", Driver: newDriver},
//	})
//
// It then gets the swarm, shrinking and the player. A service can be in any module: see
// examples/tickets. Package lab/queue is a large example.
//
//	when a client calls                [Load.Next]
//	recording what clients saw         [Recorder]
//	the result of the check            [Findings]
//	reading the final state            [Auditor]
//	servers that depend on the driver  [Service]
package workload

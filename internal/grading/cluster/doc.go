// Package cluster grades exercises in which students build the servers of a cluster, in
// stages. Each stage runs small clusters in two ways, and checks the guarantees of the protocol after
// every event. Runs in the simulator have random delays and faults, and also check progress. Steered
// runs (package steer) reach the rare situations in which safety fails.
//
// A failing run is made as small as possible, and told step by step. Each step is compared with the
// paper, so that the student learns of the first wrong one.
package cluster

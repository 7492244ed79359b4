// Package server puts the queue server together: its data folder, its replicas (package broker) and
// its ports for clients. The command quorumlab serve, package mqsim and the server's own tests all call
// [Start], so the simulator runs the server that users run. Package mqtest has a queue in memory, and
// uses only the [Protocol] values.
//
// Errors name the flags of quorumlab serve, because an operator reads them.
package server

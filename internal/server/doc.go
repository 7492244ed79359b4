// Package server assembles the queue server from its data directory, its replicas (package broker)
// and its client listeners. The quorumlab serve command, package mqsim and the server's tests all
// call [Start], so the simulator runs the same server as users do. Package mqtest has its own
// in-memory queue, and uses only the [Protocol] values.
//
// Errors are intended for operators, so they refer to the flags of quorumlab serve.
package server

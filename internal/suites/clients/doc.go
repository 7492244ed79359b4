// Package clients has only tests. They run Kafka's client libraries against three processes of
// quorumlab serve, measure its speed, and run Watermill's suite against mqtest. It is a module of its own,
// so that it can have the newest libraries, and users don't download them. The step kafka-clients of
// .ci/run installs the clients that are not written in Go.
package clients

// Package servertest contains end-to-end tests of the queue server. The tests run the complete
// server on simulated machines (see package programs), connect to it with third-party client
// libraries, and check the results that the clients observe:
//
//	QUORUMLAB_SLOW=1 go test ./internal/suites/servertest -seeds 20
//
// TestServer injects crashes, network faults and disk faults. TestFailover limits how long clients
// wait during one-way partitions and silent connections. TestOperator simulates operator mistakes,
// TestHostReplacement replaces a virtual host while a server lags, and TestMigration cuts the power
// during an upgrade. Setting QUORUMLAB_SLOW=all runs more seeds, covers both protocols, and applies
// every kind of corruption to every kind of file.
//
// The scenarios/planted/server directory contains planted bugs that these tests must detect.
package servertest

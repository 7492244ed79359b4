// Package schedulesearch contains a test that searches for safety violations and stalls in Raft and Paxos.
//
// Random faults rarely keep multiple servers out of date through multiple elections, because timers
// and retransmissions soon bring them up to date again. In this search, nothing happens by itself.
// Each step of a schedule starts one activity, such as an election or a request, within a bare
// majority, and may interrupt it. Every message that the step does not deliver is held, so that a
// later step can deliver it at any time.
//
// Each schedule ends with the network healed, although a minority may stay down. The cluster then
// stays idle or serves only reads, and must converge: no voter may be behind or in repair, and no
// membership change or leadership transfer may be pending. Finally, it must serve a read and a write.
// Progress is not required if corruption has left no intact quorum, or of Paxos without CheckQuorum,
// whose isolated leader may block elections.
//
// To search one protocol, run:
//
//	QUORUMLAB_DEEP=1 go test ./internal/suites/schedulesearch -run DeepSchedules/raft
//
// A failure prints a shrunk schedule. Save it in the testdata directory to rerun it, and to keep it as
// a regression test.
package schedulesearch

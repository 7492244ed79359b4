// Package performance records the latency and traffic of Raft and Paxos in a golden table, so that
// the effects of a change to either protocol appear in its diff. It contains only tests.
package performance

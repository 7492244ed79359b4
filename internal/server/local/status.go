package local

import "quorumlab/node"

// Status is what a server knows about its cluster.
type Status struct {
	ID, Leader node.ID // Leader is zero if the server knows none
	Protocol   string
	Members    []node.ID // sorted
	Running    []node.ID // the members that the server has heard from lately, and itself
	Applied    uint64    // the index of the last log entry that the server has applied
}

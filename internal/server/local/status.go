package local

import "quorumlab/node"

// Status is a server's view of its cluster.
type Status struct {
	ID, Leader node.ID // Leader is zero if the leader is unknown
	Protocol   string
	Members    []node.ID // sorted
	Running    []node.ID // this server and the members that it has heard from recently
	Applied    uint64    // index of the last log entry that the server has applied
}

package control

import (
	"quorumlab/node"
	"quorumlab/paxos"
	"quorumlab/raft"
)

// These interfaces identify the built-in servers by their methods, which works even if a user's
// type embeds the server.
type (
	raftLog interface{ LastIndex() raft.Index }

	paxosLog interface {
		Chosen() paxos.Slot
		Last() paxos.Slot
		At(paxos.Slot) paxos.Proposal
	}
)

// endOfLog returns the length of the server's log up to its first hole. A Raft follower would have
// accepted only this prefix.
func endOfLog(server node.Handler) uint64 {
	switch log := server.(type) {
	case raftLog:
		return uint64(log.LastIndex())
	case paxosLog:
		end := log.Chosen()
		for end < log.Last() && log.At(end+1).Ballot != 0 {
			end++
		}
		return uint64(end)
	}
	return 0
}

// isOutdated reports whether the candidate's log is shorter than the voter's, in which case a Raft
// voter would deny its vote (Raft §5.4.1). Commit indexes play no role in this check. A server that
// is down is passed as nil.
func isOutdated(candidate, voter node.Handler) bool {
	return candidate != nil && endOfLog(candidate) < endOfLog(voter)
}

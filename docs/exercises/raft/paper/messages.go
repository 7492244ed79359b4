package paper

import "quorumlab/rsm"

// Entry is a Raft log entry.
type Entry struct {
	Index, Term uint64
	Request     rsm.Request // client command; a request with no client is a no-op
}

// RequestVote is sent by a candidate to request a server's vote (§5.2).
type RequestVote struct {
	Term, LastLogIndex, LastLogTerm uint64
}

// RequestVoteReply is the response to [RequestVote].
type RequestVoteReply struct {
	Term        uint64
	VoteGranted bool
}

// AppendEntries is sent by the leader to replicate log entries (§5.3). If Entries is empty, the
// message serves as a heartbeat.
type AppendEntries struct {
	Term, PrevLogIndex, PrevLogTerm uint64
	Entries                         []Entry
	LeaderCommit                    uint64
	Round                           uint64 // not in the paper; you may use it for reads in stage 5
}

// AppendEntriesReply is the response to both [AppendEntries] and [InstallSnapshot].
type AppendEntriesReply struct {
	Term       uint64
	Success    bool
	MatchIndex uint64 // if Success, the last index known to match the leader's log
	Round      uint64 // not in the paper; you may use it for reads in stage 5
}

// InstallSnapshot carries a snapshot that replaces a prefix of the follower's log (Figure 13).
type InstallSnapshot struct {
	Term, LastIncludedIndex, LastIncludedTerm uint64
	Data                                      []byte
}

package node

// Content classifies a message between servers. Protocol comparisons and the Raft rule checker use
// it to interpret messages without knowing their types.
type Content struct {
	Entries   int  // number of log entries that the receiver should store
	Heartbeat bool // a leader's heartbeat, which carries no entries
	Rejection bool // rejects an earlier request, or reports missing entries
	Candidacy bool // the sender is standing for election
	PreVote   bool // with Candidacy, a pre-vote request; with Vote, a pre-vote response
	Vote      bool // grants or denies a vote, or a Paxos promise
}

// ContentReporter is implemented by messages that describe their content. Any other message is
// treated as having a zero [Content].
type ContentReporter interface{ Content() Content }

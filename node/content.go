package node

// Content says what a message between servers carries, for comparisons of protocols and for the rules of Raft.
type Content struct {
	Entries   int  // log entries that the receiver should store
	Heartbeat bool // a leader's sign of life, without entries
	Rejection bool // refuses an earlier message, or says that entries are missing
	Candidacy bool // the sender runs for election
	PreVote   bool // with Candidacy: it only asks whether it could win; with Vote: it answers that
	Vote      bool // grants or refuses a vote or promise
}

// ContentReporter is implemented by messages that describe their content. Comparisons take
// other messages to have none.
type ContentReporter interface{ Content() Content }

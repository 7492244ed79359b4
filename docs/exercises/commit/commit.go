// Package commit is an exercise in which you implement the rule that a Raft leader uses to decide
// which entries are committed. See README.md for instructions.
package commit

// Leader contains the state that a Raft leader uses to update its commit index.
type Leader struct {
	Term   uint64 // the leader's currentTerm
	Commit uint64 // the leader's current commitIndex
	Last   uint64 // index of the last entry in the leader's log
	// Match contains the matchIndex of each cluster member, including the leader, in no particular
	// order. A member has durably stored the leader's log up to its matchIndex.
	Match []uint64
	// TermOf returns the term of the log entry at index, which must be between Commit+1 and Last.
	TermOf func(index uint64) uint64
}

// Index returns the leader's new commit index, or l.Commit if no additional entries can be
// committed.
func Index(l Leader) uint64 {
	// GAP
	return l.Commit
}

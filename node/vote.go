package node

// Voter is implemented by messages that can give a vote or a promise to a candidate, for pictures
// and for the rules of Raft.
type Voter interface {
	// Votes reports whether this message does.
	Votes() bool
}

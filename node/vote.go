package node

// Voter is implemented by messages that can grant a vote or a Paxos promise to a candidate.
// Diagrams and the Raft rule checker use it to count votes.
type Voter interface {
	// Votes reports whether this message grants a vote or promise.
	Votes() bool
}

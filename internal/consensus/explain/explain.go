// Package explain lets Raft and Paxos tell sequence diagrams and failure reports why a server
// denied a candidacy.
package explain

import "quorumlab/node"

// Denier is implemented by servers that can explain why they deny a candidacy.
type Denier interface {
	// ExplainDenial is called just before the server receives a candidacy, and returns the reason
	// that applies if the server then denies it. The result is empty if the response states the
	// reason itself.
	ExplainDenial(candidate node.ID, request node.Message) string
}

// Reasons for denying a candidacy. Diagrams print these phrases, and failure reports expand them.
const (
	HeardLeader   = "heard from leader" // the voter still expects the previous leader to be alive
	IsLeader      = "is the leader"
	WasLeader     = "was just leader"
	JustStarted   = "just started"
	NewerLog      = "has newer log"
	AlreadyVoted  = "already voted"
	Repairing     = "repairing its log"
	ElectionBegun = "election has begun"
)

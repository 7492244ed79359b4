// Package explain lets faults and protocols describe themselves in sequence diagrams. Packages sim,
// raft and paxos set these hooks instead of exporting methods, which would have to be supported
// forever.
package explain

import "quorumlab/node"

// Fault returns a title for a sim.Fault, and a short label that includes its main parameters. The
// purposes are the protocol's message types, as listed by node.PurposeLister.
var Fault func(fault any, purposes [node.Purposes]string) (title, label string)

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

// ResolveLinks returns a copy of an active link fault in a *sim.World, with machine names instead of
// roles. It returns nil for other faults. Package sim sets it.
var ResolveLinks func(world, fault any) any

// KeepsLinksUp reports whether a sim.Fault delays, duplicates or drops individual messages, rather
// than cutting the links that it affects. Package sim sets it.
var KeepsLinksUp func(fault any) bool

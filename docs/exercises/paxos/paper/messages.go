package paper

import "quorumlab/rsm"

// Proposal is a value proposed for one instance of Paxos. The paper calls the ballot the proposal
// number. Each ballot may have at most one value per instance.
type Proposal struct {
	Instance, Ballot uint64
	Value            rsm.Request // client command; a request with no client is a no-op
}

// Prepare (phase 1a) asks an acceptor to promise not to accept any proposal with a lower ballot, in
// the given instance and all later instances.
type Prepare struct{ Ballot, Instance uint64 }

// Promise (phase 1b) is an acceptor's positive reply to [Prepare].
type Promise struct {
	Ballot   uint64
	Accepted []Proposal // highest-ballot accepted proposal for each requested instance
}

// Accept (phase 2a) asks an acceptor to accept a proposal.
type Accept struct{ Proposal }

// Accepted (phase 2b) tells the proposer that an acceptor has accepted its proposal.
type Accepted struct{ Ballot, Instance uint64 }

// Nack rejects a [Prepare], [Accept] or [Heartbeat] because the acceptor has promised a higher
// ballot.
type Nack struct{ Promised uint64 }

// Chosen tells the learners that a majority has accepted a proposal.
type Chosen struct{ Proposal }

// Heartbeat tells the other servers that the leader of a ballot is still alive (stage 3).
type Heartbeat struct {
	Ballot  uint64
	Applied uint64 // every instance up to and including this one is chosen
}

// CatchUp asks the leader for the chosen values, starting at the given instance (stage 3).
type CatchUp struct{ Instance uint64 }

// Snapshot carries a state machine snapshot that replaces all instances up to and including
// Instance (stage 5).
type Snapshot struct {
	Instance uint64
	Data     []byte
}

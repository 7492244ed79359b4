package synod

import "fmt"

// Messages are named as in Paxos Made Simple §2.2. There are no sender fields, because the sender
// is passed to node.Handler.Receive.

// Prepare (phase 1a) asks an acceptor to promise not to accept any proposal with a lower number.
type Prepare struct{ Number Number }

// Promise (phase 1b) is the positive response to [Prepare]. It reports the last proposal that the
// acceptor accepted, if any.
type Promise struct {
	Number   Number
	Accepted Proposal
}

// Accept (phase 2a) asks an acceptor to accept a proposal.
type Accept struct{ Proposal Proposal }

// Accepted (phase 2b) tells the proposer and the learners that the acceptor has
// accepted a proposal.
type Accepted struct{ Proposal Proposal }

// Nack tells a proposer that the acceptor has promised a higher number. It is only an optimisation,
// which lets the proposer abandon its attempt sooner (end of Paxos Made Simple §2.2).
type Nack struct {
	Number   Number // the rejected proposal number
	Promised Number // the higher number that the acceptor has promised
}

// Ask is sent by a learner that has timed out, and asks a proposer to propose the chosen value
// again (Paxos Made Simple §2.3).
type Ask struct{}

func (m Prepare) String() string { return fmt.Sprintf("Prepare(%v)", m.Number) }
func (m Promise) String() string {
	return fmt.Sprintf("Promise(%v, accepted %v)", m.Number, m.Accepted)
}
func (m Accept) String() string   { return fmt.Sprintf("Accept(%v)", m.Proposal) }
func (m Accepted) String() string { return fmt.Sprintf("Accepted(%v)", m.Proposal) }
func (m Nack) String() string     { return fmt.Sprintf("Nack(%v, promised %v)", m.Number, m.Promised) }
func (m Ask) String() string      { return "Ask" }

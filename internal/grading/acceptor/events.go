package acceptor

import (
	"fmt"

	"quorumlab/node"
	"quorumlab/paxos/synod"
)

// faults specifies what may happen to the acceptor. Each level includes the previous levels, and
// requests may be lost, duplicated and reordered at every level.
type faults int

const (
	noFaults faults = iota
	crashes         // each sync completes immediately
	slowDisk
)

// event is one step in a sequence.
type event struct {
	kind eventKind
	// proposal is the content of a request. A Prepare has only a number.
	proposal synod.Proposal
}

type eventKind int

const (
	prepareArrives eventKind = iota
	acceptArrives
	syncCompletes
	crashLosingAll  // the crash loses all unsynced writes
	crashLosingLast // the crash loses only the last unsynced write
	crashLosingNone // the process is killed, but the machine stays up
)

// acceptorID is the ID of the acceptor. The proposers have lower IDs.
const acceptorID node.ID = 4

// number returns the proposal number that is printed as round.proposer.
func number(round int, proposer node.ID) synod.Number {
	return synod.Number(round)*numbersPerRound + synod.Number(proposer)
}

const numbersPerRound = 1000 // see synod.Number

func proposerOf(n synod.Number) node.ID { return node.ID(n % numbersPerRound) }

func prepare(n synod.Number) event { return event{prepareArrives, synod.Proposal{Number: n}} }

func accept(n synod.Number, v synod.Value) event {
	return event{acceptArrives, synod.Proposal{Number: n, Value: v}}
}

func (e event) isRequest() bool { return e.kind == prepareArrives || e.kind == acceptArrives }

// message returns the request that e delivers.
func (e event) message() node.Message {
	if e.kind == prepareArrives {
		return synod.Prepare{Number: e.proposal.Number}
	}
	return synod.Accept{Proposal: e.proposal}
}

// events returns the events other than requests that f allows.
func (f faults) events() []event {
	switch f {
	case crashes:
		return []event{{kind: crashLosingAll}}
	case slowDisk:
		return []event{{kind: syncCompletes}, {kind: crashLosingAll}, {kind: crashLosingLast}, {kind: crashLosingNone}}
	}
	return nil
}

// describe returns the sentence that reports e.
func (e event) describe(f faults) string {
	switch {
	case e.isRequest():
		return fmt.Sprintf("the acceptor receives %v from S%d", e.message(), proposerOf(e.proposal.Number))
	case e.kind == syncCompletes:
		return "the acceptor's disk completes a sync"
	case f == crashes:
		return "the acceptor crashes and restarts"
	case e.kind == crashLosingAll:
		return "the acceptor crashes, loses its unsynced writes, and restarts"
	case e.kind == crashLosingLast:
		return "the acceptor crashes, loses only its last unsynced write, and restarts"
	}
	return "the acceptor crashes and restarts, but its unsynced writes survive"
}

// describeReply returns m as it appears in a report.
func describeReply(m node.Message) string {
	switch m.(type) {
	case synod.Promise, synod.Accepted, synod.Nack:
		return fmt.Sprint(m)
	}
	return fmt.Sprintf("a %T", m)
}

package narrator

import (
	"time"

	"quorumlab/internal/narrative/causal"
	"quorumlab/internal/simulation/hosts"
	"quorumlab/internal/text/blame"
	"quorumlab/node"
	"quorumlab/sim"
)

// Case describes a failure that needs an explanation.
type Case struct {
	Topic      Topic
	Subject    blame.Subject
	UserText   string        // the user's description of the violation, which may quote values; empty for a built-in check
	At         time.Duration // time at which the failure became visible
	Since      time.Duration // start of the period that the violation is about, unless Topic is Safety
	Until      time.Duration // end of that period, if Topic is Leadership
	IsStep     bool          // whether the last server handler call up to At violated an invariant
	DetectedOn node.ID       // machine whose handler call revealed the violation, or zero if unknown

	Operations []Operation // client operations that the violation is about
	Message    *Message    // queue message that the violation is about, or nil
	Notes      []Event     // events that only the caller can describe, such as a program's output

	// BrokenRule is a violation that the run survived before this failure, or nil.
	BrokenRule *BrokenRule
	// ReplicasDisagree specifies that two servers applied different commands. If their logs show a
	// [Conflict], the timeline ends there, although the state machines may have diverged only later.
	ReplicasDisagree bool

	// IsRaft specifies that the protocol is known to be Raft, so that Raft's rules may explain its votes.
	IsRaft bool
	// OmitsLogs specifies that the servers' logs are irrelevant, unless Subject contains an index.
	OmitsLogs bool

	// AllFaults specifies that every fault may have contributed to the failure, as in a shrunk run.
	// Otherwise, the timeline shows only the faults that overlap the events that it explains.
	AllFaults bool
	// InSteps specifies that the events will be listed under the steps of an exploration. Those steps
	// already describe each request and restart, but omit the elections.
	InSteps  bool
	MaxLines int
	Spares   int // number of servers, at the end of the list, that are not initially members

	Hosts    hosts.Names
	Describe func(node.LogEntry) string // describes the operation in a log entry
	// Fault describes a fault, and returns the machines that it affects. It is called once for each
	// fault, in order, and returns an empty sentence if the timeline should omit the fault.
	Fault func(sim.Fault) (sentence string, affected []node.ID)
	// Clock formats a point in time. If it is nil, times are shown in seconds.
	Clock func(time.Duration) string
}

// BrokenRule is a handler call that broke a rule of the protocol's paper.
type BrokenRule struct {
	Name    string
	Call    causal.Index
	Subject blame.Subject // its Culprit must be set
}

// Topic classifies a failure, and determines where the explanation starts.
type Topic uint8

const (
	Safety     Topic = iota // something happened that must never happen
	Waiting                 // a request took too long
	Leadership              // the wrong server was the leader, or no server was
	Stall                   // a server or the whole cluster stopped making progress
)

// Operation is a client operation, including all of its retries.
type Operation struct {
	causal.Operation
	What string // such as write("v1") on k0
	// Together is the number of operations that the client invoked at the same time, and Position is
	// the index of this operation among them.
	Together, Position int
	// Breakdown is a sentence that divides the operation's latency into components, or empty.
	Breakdown string
}

// Message is the life of one or more queue messages.
type Message struct {
	Events    []Event
	Publishes []*causal.Journey // requests that carried the messages to a server
	Confirmed causal.Index      // first call that sent a confirmation, or zero
	// IsExample specifies that the violation names no message, so it may be about the servers instead.
	IsExample bool
	// IndexOf returns the log index at which the receiver of a publish stored it, or zero.
	IndexOf func(publish *causal.Journey) uint64
}

// Event is one sentence of a timeline, along with the parts of the run that it describes.
type Event struct {
	At     time.Duration
	Text   string
	Detail string // continuation lines, if any

	// Call is the handler call in which the event happens or, for an Incident, the next call.
	Call     causal.Index
	Incident *causal.Incident
	Messages []*causal.Journey

	// Key is shared by events that repeat each other, which are collapsed into one line. It is
	// empty if the event must be shown separately.
	Key string
	// Distance is the length of the chain of causes between the event and the violation. Events at
	// distance zero are never omitted.
	Distance int

	subject node.ID // with plural, lets consecutive events of different machines share a sentence
	plural  string
	// repetition is a sentence, without its full stop, that is true of the %d later events with the
	// same Key even if their details differ. It may be empty.
	repetition string
	// repeats is the number of later events that this event summarises.
	repeats int
	// examples lists the sentences at the end of Detail that may not be true of those later events.
	examples []string
}

// Story is the explanation of a failure.
type Story struct {
	Events []Event
	Lines  []string // Events, formatted with their times
	// Logs is a table of the servers' logs at the time of the failure, preceded by a heading line.
	// It is empty if the logs are irrelevant or unknown.
	Logs  string
	Index uint64 // log index that the failure is about, or zero
	// Conflict is the conflict with which the timeline ends if the replicas disagree, or nil.
	Conflict *Conflict
	// Message is the Message of the Case.
	Message *Message
	// Lacks names the methods that the servers should implement to get a more detailed timeline. It
	// is empty if none are missing.
	Lacks string
}

package trace

import (
	"quorumlab/node"
	"quorumlab/trace/internal/exam"
)

// dialect holds the Raft-specific or Paxos-specific behaviour of two trace commands: "log", which
// sets a server's initial disk contents, and "find", which searches for possible runs.
type dialect struct {
	term         string // "term" or "ballot"
	termArgument string // name of the log command's argument for the term or ballot
	// electionHint tells the user which arguments of the "log" command record a past election, so
	// that its term cannot elect a second leader.
	electionHint string
	indexName    string // "index" or "slot"
	decided      string // "committed" or "chosen"
	questions    []form

	termText func(term uint64) string
	// nextTerm returns the term or ballot that a server in the given term uses for its next
	// election.
	nextTerm func(term uint64, server int) uint64
	// readDisk parses the arguments of the log command. It returns the disk contents that they
	// describe, and a function that writes those contents to a disk.
	readDisk func(a *arguments, entries []string) (exam.Server, func(node.Env) error)
	// diskText is the inverse of readDisk: it formats disk contents as arguments of the log
	// command.
	diskText func(exam.Server) string
	check    func(exam.State) error
	complete func(exam.State) exam.State
	// reminder returns a message that stops a server from reusing a ballot that appears in the
	// initial state, or nil if no such message is needed. The field is nil for Raft.
	reminder func(s exam.State, server int) (m node.Message, term uint64)
	// readLate parses the arguments that describe a late message: one that a former leader sent
	// before the trace began, and that is still in flight. lateForm is an example of those
	// arguments.
	readLate func(a *arguments, to *machine) node.Message
	lateForm string
	// beforeLate, if non-nil, runs just before a message from a former leader is delivered. Paxos
	// uses it to complete phase 1 of that message's ballot.
	beforeLate func(w *World, late Message)
	// shorten removes the entries after index from a message. The field is nil for Paxos, whose
	// slots are independent of each other.
	shorten func(m node.Message, index int) (shorter node.Message, ok bool)
	solver  func(q *question) solver
}

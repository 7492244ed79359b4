package trace

import (
	"quorumlab/node"
	"quorumlab/trace/internal/exam"
)

// dialect is what the commands log and find know of Raft or Paxos.
type dialect struct {
	term         string // "term" or "ballot"
	termArgument string // of the command log
	electionHint string // what keeps a term from having a second leader, and how to type it
	indexName    string // "index" or "slot"
	decided      string // "committed" or "chosen"
	questions    []form

	termText func(term uint64) string
	// nextTerm returns the term in which a server runs for election.
	nextTerm func(term uint64, server int) uint64
	// readDisk reads the arguments of the command log. The function that it returns writes them to a disk.
	readDisk func(a *arguments, entries []string) (exam.Server, func(node.Env) error)
	// diskText returns those arguments for a disk.
	diskText func(exam.Server) string
	check    func(exam.State) error
	complete func(exam.State) exam.State
	// reminder returns a message that keeps a server from using its typed terms again, or nil. It is nil in Raft.
	reminder func(s exam.State, server int) (m node.Message, term uint64)
	// readLate reads a late message of a former leader, which lateForm shows.
	readLate func(a *arguments, to *machine) node.Message
	lateForm string
	// beforeLate does what has to happen before such a message can be sent. It may be nil.
	beforeLate func(w *World, late Message)
	// shorten removes the entries after an index from a message. It is nil in Paxos, whose slots are independent.
	shorten func(m node.Message, index int) (shorter node.Message, ok bool)
	solver  func(q *question) solver
}

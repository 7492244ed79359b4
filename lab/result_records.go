package lab

import (
	"time"

	"quorumlab/internal/text/blame"
	"quorumlab/node"
)

// The types in this file hold the private data of a Result that its evidence, its reports or the
// shrinker need after the run has been checked. The zero value of each type is valid, because users
// can construct a Result, and an invalid scenario produces one without a run.

// violationDetails describes how and when the violation in Result.Violation was found.
type violationDetails struct {
	checkerText string // Violation as its checker worded it, before any explanations were added
	location    string // suffix of checkerText that gives its time and machine; may be empty
	stack       []byte // stack trace of the panic that ended the run, or nil

	// subjects contains the subject of each class of violation that a built-in checker found. It may
	// include other classes than Result.Failure, because a check records its subject before it is
	// known which violation the run reports.
	subjects map[Class]blame.Subject

	seenAt         time.Duration // when a client or an expectation saw the violation, or zero
	noticedAt      time.Duration // when a check detected the violation during the run, or zero
	noticedOn      node.ID       // machine on which a check detected the violation, or zero
	missedDeadline time.Duration // time from which Result.Unanswered needed a response

	// noticedUnsafe reports whether the run continued after a panic or a violated invariant, which a
	// later liveness violation may hide.
	noticedUnsafe       bool
	checkBlamesHandler  bool // whether the consumer handlers caused a Check to fail; see isAboutHandlers
	needsExpiry         bool // whether the failure needs a job to stall until its lease expires
	endsPermanentFaults bool // whether the run is that of simulateRelief
}

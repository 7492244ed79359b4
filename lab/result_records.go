package lab

import (
	"time"

	"quorumlab/internal/text/blame"
	"quorumlab/node"
	"quorumlab/plots/data"
	"quorumlab/sim"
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

// faultRecord describes what the faults of a run did.
type faultRecord struct {
	hits      []sim.Hit    // the effect of each fault that began
	periods   []sim.Period // the cluster's condition over time; a finished run has at least one period
	victims   []victim     // servers affected by faults that target a role
	downtimes []data.Band  // periods in which consumers were down; see downtimeRecorder

	choices        []sim.Choice // the servers chosen for roles such as "leader" in the user's faults
	correctedRoles bool         // whether those servers differ from what each fault would have chosen on its own

	// effective contains the outcome of each fault's experiment. A fault without an entry had no
	// experiment; see simulateWithoutFaults.
	effective map[sim.Fault]bool
}

// serverRecord describes the servers of a run, and how closely the checks could observe them.
type serverRecord struct {
	fromDriver   bool         // whether the workload's driver created the servers, instead of the protocol
	hasRaftRules bool         // whether the invariant checker contained RaftRules
	missing      missingState // information that the checks did not get from the servers
	calls        int          // number of calls to the servers' handlers
}

// programRecord contains what the external programs of a run provide for its reports.
type programRecord struct {
	logs     map[string][]byte // output of the programs, keyed by file name
	reporter programsReporter  // nil if the programs use the default failure report
}

package lab

import (
	"cmp"
	"time"

	"quorumlab/internal/history/evidence"
	"quorumlab/linearizability"
	"quorumlab/node"
	"quorumlab/plots/data"
	"quorumlab/scenarios/mqjudge"
	"quorumlab/sim"
)

// Result is the outcome of a run: what happened, and the verdict.
type Result struct {
	Scenario    Scenario
	Protocol    Protocol
	Seed        uint64
	Verdict     linearizability.Verdict
	Violation   string // the first one, or empty
	Failure     Class  // of the violation; zero if there is none
	Fingerprint uint64
	Length      time.Duration   // in virtual time
	Operations  []Operation     // in the order of their calls
	Messages    *mqjudge.Record // of a message queue, or nil
	Leaders     []Leadership
	Faults      sim.Schedule
	Stats       sim.Stats
	Marks       map[string]int         // situations reached, see sim.World.Marks
	States      []string               // of each server at the end
	Report      linearizability.Report // of the linearizability checker
	// Err says why the scenario is invalid or beyond the limits, or why an expectation was not checked.
	// The verdict is unknown then.
	Err error
	// TooSlow says what was not done in time, or is empty. Such a run would be a violation of liveness,
	// but it did not stand still, and its values may ask too much of any protocol, see [Scenario.With].
	TooSlow string
	// Unanswered is the operation that a violation of liveness names, or nil.
	Unanswered *Operation

	plan          plan
	recovery      *Result   // of the longer run that has shown it, or nil
	slow          *slowness // behind TooSlow, or nil
	requests      requestLog
	checks        evidence.Evidence // what the checkers add to Evidence
	hits          []sim.Hit
	periods       []sim.Period
	commands      commandKinds
	finalReads    []Operation // unless they are among Operations
	driverServers bool        // the workload's driver has made the servers
	endedCalm     bool        // see untilCalm
	serverCalls   int

	expectations []checkedExpectation

	seenAt          time.Duration     // when a plug-in's clients saw the violation, or zero
	noticedAt       time.Duration     // when a check found it during the run, or zero
	logs            map[string][]byte // of programs, by the name of the file
	reporter        programsReporter  // or nil
	location        string            // the end of the violation that says when and where it was noticed
	stack           []byte            // of the panic that ended the run, or nil
	membershipStuck string            // why a membership change is overdue, or empty
	behind          string            // which server has not caught up, or empty
	hasTerms        bool              // whether the servers report terms and leaders
	victims         []victim          // of the faults that name a role
	choices         []sim.Choice      // the servers of the listed faults' roles
	correctedRoles  bool              // they differ from those that each fault would draw by itself

	repeat func(w watcher) // repeats a run that no seed determines, or nil

	handlers           handlerDriver                  // or nil
	passesCrashes      bool                           // it fails by a pause at a place, and Test has tried the crashes first
	checkBlamesHandler bool                           // the failure is that of a Check, see isAboutHandlers
	downtimes          []data.Band                    // see downtimeRecorder
	uncheckedQueue     string                         // why the clients of a queue got no verdict, if that is known
	queueHistory       func() linearizability.History // or nil
}

// planned returns the plan of the run, also for a Result that its caller has put together.
func (r *Result) planned() *plan {
	if r.plan.Faults == nil {
		return &r.Scenario.draft(r.Seed).plan
	}
	return &r.plan
}

// LeaderChanges returns how often a new leader replaced an earlier one.
func (r *Result) LeaderChanges() int { return max(0, len(r.Leaders)-1) }

// MessagesPerOperation returns the number of messages per answered operation. It includes
// elections, heartbeats and retries.
func (r *Result) MessagesPerOperation() float64 {
	return float64(r.Stats.MessagesSent) / float64(max(1, r.outcomes().OK))
}

// FailedAt returns when the failure became visible: with the last of the operations that show it,
// if clients saw it, when an expectation broke, and otherwise at the end of the run.
func (r *Result) FailedAt() time.Duration {
	if r.Failure.Judge == Expected {
		return r.seenAt
	}
	if r.Failure.Judge != Outside {
		return r.Length
	}
	var end time.Duration
	core := make(map[int64]bool)
	for _, o := range r.Report.Core {
		core[o.Call] = true
	}
	for _, o := range r.Operations {
		if core[o.Call] {
			end = max(end, o.Ended)
		}
	}
	return cmp.Or(r.seenAt, end, r.Length)
}

// seenBy is FailedAt, or earlier if a check noticed the failure and let the run go on.
func (r *Result) seenBy() time.Duration { return cmp.Or(r.noticedAt, r.FailedAt()) }

// Leadership says when a server became leader, as the server itself reports it.
type Leadership struct {
	At     time.Duration
	Leader node.ID
	Term   uint64
}

// leaderLog records the leaders of a run.
type leaderLog struct {
	changes []Leadership
}

// afterCall records a server that has become leader in a newer term.
func (l *leaderLog) afterCall(now time.Duration, id node.ID, h node.Handler) {
	leader, ok := h.(node.Leader)
	if !ok {
		return
	}
	term, leads := leader.Leads()
	if !leads || len(l.changes) > 0 && term <= l.changes[len(l.changes)-1].Term {
		return
	}
	l.changes = append(l.changes, Leadership{now, id, term})
}

// watcher observes a repeated run.
type watcher interface {
	sim.Observer
	// begin is called before the first event, and afterCall after each call of a handler. Describe returns
	// the content of a server's state machine.
	begin(w observed, describe func(id node.ID) string)
	afterCall(id node.ID, h node.Handler)
}

// observed is what a watcher asks a world.
type observed interface {
	Now() time.Duration
	Handler(id node.ID) node.Handler
	ClockError(id node.ID) time.Duration
	Affected(f sim.Fault) (machines []node.ID, links [][2]node.ID)
}

// invalidResult returns the result of a run that can't happen.
func (p *plan) invalidResult(err error) *Result {
	return &Result{Scenario: p.scenario, Protocol: p.protocol, Seed: p.seed, Verdict: linearizability.VerdictUnknown, Err: err, plan: *p}
}

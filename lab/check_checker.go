package lab

import (
	"strings"

	"quorumlab/linearizability"
	"quorumlab/scenarios/mqjudge"
)

// WithChecker returns the scenario with another checker of linearizability. By default, both Porcupine
// and the fast checker examine each run. In a swarm, Porcupine examines only a sample of the seeds.
func (s Scenario) WithChecker(c linearizability.Checker) Scenario {
	s.chosenChecker = c
	return s
}

// checker returns the checker for the history of a run.
func (r *Result) checker() linearizability.Checker { return r.planned().checker }

// overBudget is the note for linearizability.Report.OverBudget.
const overBudget = "Porcupine ran out of steps, so the fast checker decided alone."

// recordChecker adds to the evidence which checkers have accepted a history with some answered operations.
func (r *Result) recordChecker(report linearizability.Report, answered int) {
	switch {
	case report.Verdict != linearizability.VerdictOK:
	case report.Agreed:
		r.checks.AddLinearizable("Porcupine and fast checker", answered)
	case report.Judge == linearizability.JudgePorcupine && !report.OverBudget:
		r.checks.AddLinearizable("Porcupine", answered)
	default:
		r.checks.AddLinearizable("fast checker", answered)
	}
	if report.OverBudget && r.checks.Notes[overBudget] == 0 {
		r.checks.AddNote(overBudget)
	}
}

// queueDriver is the driver of the clients of a message queue.
type queueDriver interface {
	ChooseCheckers(checker linearizability.Checker, ordersLeases bool)
	Judged() (*mqjudge.Evidence, mqjudge.Findings)
}

// recordQueueChecks adds to the evidence which histories of queues and logs were checked.
func (r *Result) recordQueueChecks(found mqjudge.Findings) {
	r.Err = found.Err
	for _, a := range found.Accepted {
		if a.InWindows {
			r.checks.AddLinearizable("fast checker, and Porcupine in windows", a.Answered)
		} else {
			r.recordChecker(a.Report, a.Answered)
		}
	}
	for _, note := range found.Notes {
		r.checks.AddNote(note)
	}
	if found.Undecided {
		r.uncheckedQueue = strings.Join(found.Notes, " ")
	}
}

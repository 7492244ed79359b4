package linearizability

import (
	"fmt"
	"reflect"
	"slices"
	"time"

	"github.com/anishathalye/porcupine"

	"quorumlab/internal/text/names"
)

// Checker chooses which checkers examine a history. The zero value means CheckerFast.
type Checker string

const (
	// CheckerFast is [Check]: a monitor decides if it can, and Porcupine otherwise.
	CheckerFast Checker = "fast"
	// CheckerPorcupine lets Porcupine decide alone, within the time limit.
	CheckerPorcupine Checker = "porcupine"
	// CheckerBoth asks Porcupine too. If the verdicts differ, the error is [ErrCertificate].
	// Porcupine has a budget in steps, so equal histories give equal reports on any machine.
	// Beyond that budget the monitor decides alone, see Report.OverBudget.
	CheckerBoth Checker = "both"
)

// Validate returns an error if there is no such checker.
func (c Checker) Validate() error {
	all := []string{string(CheckerFast), string(CheckerPorcupine), string(CheckerBoth)}
	if c == "" || slices.Contains(all, string(c)) {
		return nil
	}
	return fmt.Errorf("checker: %q is unknown; %s", string(c), names.Suggest(string(c), all))
}

// Check is the function [Check] with this checker.
func (c Checker) Check(m Model, h History, timeout time.Duration) (Report, error) {
	if err := c.Validate(); err != nil {
		return Report{}, err
	}
	if err := m.checkArguments(h, timeout); err != nil {
		return Report{}, err
	}
	expanded := h.expandConsumes()
	if c == CheckerPorcupine {
		var all []searched
		for _, p := range m.parts(expanded) {
			all = append(all, searched{p, m.normalize(p.history())})
		}
		return m.searchAll(all, startBudget(timeout), timeout), nil
	}
	report, err := m.check(expanded, timeout)
	if err != nil || c != CheckerBoth {
		return report, err
	}
	return m.crossCheck(expanded, report, porcupineSteps)
}

// porcupineSteps is Porcupine's budget for one history with CheckerBoth.
const porcupineSteps = 1_000_000

// operationsPerStep makes the steps in long histories count several times. In each step, Porcupine
// may store one bit for each operation. So the budget also limits the memory.
const operationsPerStep = 1024

// bytesPerStep does the same for long states, such as the content of a queue, which each step copies.
const bytesPerStep = 64

// bytes returns the length of a state that is a text, and otherwise zero.
func (s state) bytes() int {
	if value := reflect.ValueOf(s.value); value.Kind() == reflect.String {
		return value.Len()
	}
	return 0
}

// crossCheck compares a report with Porcupine's verdict.
func (m Model) crossCheck(h operations, report Report, steps int) (Report, error) {
	fast := report.Judge == JudgeMonitor
	if !fast && (m.Searched() || report.Verdict != VerdictOK) {
		return report, nil // there is no other verdict than Porcupine's
	}
	parts := []part{report.whole}
	if report.Verdict == VerdictOK {
		parts = m.parts(h)
	}
	for _, p := range parts {
		var verdict Verdict
		verdict, steps = m.decideInSteps(m.normalize(p.history()), steps)
		if verdict == VerdictUnknown {
			report.OverBudget = true
			return report, nil
		}
		if verdict != report.Verdict {
			return Report{}, fmt.Errorf("%w: the checkers disagree on the %d operations of key %q: the fast checker says %v, and Porcupine says %v",
				ErrCertificate, p.len(), p.key, report.Verdict, verdict)
		}
	}
	report.Judge = JudgePorcupine
	report.Agreed = fast
	report.Unconfirmed = false
	return report, nil
}

// decideInSteps is decide with a budget of steps. It also returns how many are left.
func (m Model) decideInSteps(h History, steps int) (verdict Verdict, left int) {
	cost := 1 + len(h)/operationsPerStep
	if len(h) > steps/cost {
		return VerdictUnknown, steps
	}
	model, operations := m.search(h, m.canonicalInputs(h))
	step := model.Step
	model.Step = func(s, input, output any) (bool, any) {
		steps -= cost + s.(state).bytes()/bytesPerStep
		if steps < 0 {
			return false, s // Porcupine ends when no step is possible
		}
		return step(s, input, output)
	}
	linearizable := m.checkOperations(model, operations, 0) == porcupine.Ok
	switch {
	case linearizable:
		return VerdictOK, steps
	case steps < 0:
		return VerdictUnknown, 0
	}
	return VerdictViolation, steps
}

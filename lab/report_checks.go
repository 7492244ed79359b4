package lab

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"quorumlab/internal/simulation/runrecord"
	"quorumlab/internal/text/digits"
	"quorumlab/lab/workload"
	"quorumlab/linearizability"
	"quorumlab/node"
	"quorumlab/sim"
)

// Checks exists for Quorumlab's player. It reports until when each property is known to have held, and
// explains each violation in the words of a failure report.
func (r *Result) Checks() runrecord.Checks {
	c := checkReport{Result: r, violatedFrom: make(map[string]time.Duration)}
	c.addHistoryViolation()
	c.addOtherViolations()
	slices.SortStableFunc(c.violations, func(a, b runrecord.Violation) int { return cmp.Compare(a.At, b.At) })

	checks := runrecord.Checks{Violations: c.violations, Stopped: r.extent.stopped}
	for _, i := range r.CheckedInvariants() {
		checks.Properties = append(checks.Properties, c.property(i))
	}
	if followUp := r.extent.followUp; followUp != nil {
		checks.Properties = withFollowUp(checks.Properties, violationAt(followUp, 0))
	}
	return checks
}

// withFollowUp makes the result for a property unknown because a follow-up run violates it. The
// violation is not an event of the run that the player shows, so it has no time and no cross.
func withFollowUp(properties []runrecord.Property, v runrecord.Violation) []runrecord.Property {
	i := slices.IndexFunc(properties, func(p runrecord.Property) bool { return p.Name == v.Name })
	if i < 0 {
		i = len(properties)
		properties = append(properties, runrecord.Property{Name: v.Name, Text: v.Name})
	}
	properties[i].HeldUntil = 0
	properties[i].Doubt = "A follow-up run, which is not shown here, found a violation. " + v.Headline
	return properties
}

// checkReport collects the result of [Result.Checks].
type checkReport struct {
	*Result
	violations []runrecord.Violation
	// violatedFrom contains the earliest time at which each violated property may have been violated.
	violatedFrom map[string]time.Duration
}

// The reasons why the result for a property is unknown.
const (
	stillRunning   = "The clients' history is checked when the run has finished."
	stoppedEarly   = "Checking stops at the first violated invariant, so others may be violated too."
	notRecorded    = "This run does not record how far the checks got."
	undated        = "A check of the whole run found a violation, but cannot tell when it began."
	historyUnknown = "The check of the clients' history was skipped or incomplete."
	lostTerm       = "A server has lost synced data, which may include its term."
	lostData       = "A fault may have destroyed synced data, and the checkers cannot inspect the disks."
	lostOrder      = "This check stops when replicas apply commands in different orders."
	livenessDoubt  = "The run does not show whether the service recovers."
)

// property returns the result for one of the run's CheckedInvariants.
func (c *checkReport) property(i node.Invariant) runrecord.Property {
	p := runrecord.Property{Name: i.Name, Text: i.Text}
	p.HeldUntil, p.Doubt = c.acceptedUntil(i.Name)
	if from, isViolated := c.violatedFrom[i.Name]; isViolated && from < p.HeldUntil {
		p.HeldUntil, p.Doubt = from, undated
	}
	if waiver := c.waiverOf(i.Name); waiver != "" && p.HeldUntil == runrecord.Throughout {
		p.HeldUntil, p.Doubt, p.Waived = 0, waiver, true
	}
	return p
}

// waiverOf describes how a run that passes the named check of a queue still does what the name
// forbids. It returns "" if the run does no such thing.
func (c *checkReport) waiverOf(name string) string {
	switch m := c.Messages; {
	case m == nil:
		return ""
	case name == "Lost Message" && m.Lost > 0:
		return "This run loses messages, which its configuration allows."
	case name == "Duplicate Message" && m.Duplicated > 0:
		return "This run delivers messages more than once, which its configuration allows."
	case name == "Lease Exclusion" && m.WorksAtOnce() > 0:
		return "Two consumers process the same message concurrently, which a lease cannot prevent once it has expired."
	}
	return ""
}

// acceptedUntil returns how much of the run the checker of a property accepted, and why it accepted no more.
func (c *checkReport) acceptedUntil(name string) (until time.Duration, doubt string) {
	e, p := &c.extent, c.planned()
	switch {
	case bypassesInvariant(p.Settings, name):
		return 0, fmt.Sprintf("With reads=%s, reads bypass the mechanism that some invariants check.", p.Settings.Reads)
	case !e.isJudged && e.invariantsUntil == 0:
		return 0, notRecorded
	case name == termsInvariant && firstDataLoss(c.Result) < e.invariantsUntil:
		return firstDataLoss(c.Result), lostTerm
	case slices.Contains(diskInvariants, name) && firstDiskFault(c.Result) < e.invariantsUntil:
		return firstDiskFault(c.Result), lostData
	case slices.Contains(orderInvariants, name) && firstReordering(c.Result) < e.invariantsUntil:
		return firstReordering(c.Result), lostOrder
	case !c.isCheckedInHistory(name):
		return e.invariantsUntil, stoppedEarly
	case !e.isJudged:
		return 0, stillRunning
	case name == livenessFailure.Invariant:
		return throughoutIf(showsRecovery(c.Result), livenessDoubt)
	case name == undrained:
		return throughoutIf(e.clientsFinished, livenessDoubt)
	case name == linearizable && p.omitsReads:
		return 0, historyUnknown
	case name == linearizable && e.rejected != nil:
		return c.violatedFrom[name], undated
	case name == linearizable && c.Messages != nil: // a queue may pass its rules without this check
		return throughoutIf(e.historyAccepted && len(c.checks.Linearizable) > 0, historyUnknown)
	}
	return throughoutIf(e.historyAccepted, historyUnknown)
}

func throughoutIf(isAccepted bool, doubt string) (time.Duration, string) {
	if isAccepted {
		return runrecord.Throughout, ""
	}
	return 0, doubt
}

// showsRecovery reports whether the liveness check passed, in this run or in a longer run with the same faults.
func showsRecovery(r *Result) bool {
	return r.TooSlow == "" && cmp.Or(r.recovery, r).checks.Resumed > 0
}

// add records a violation of a property that may have been violated since the time from.
func (c *checkReport) add(v runrecord.Violation, from time.Duration) {
	c.violations = append(c.violations, v)
	if known, ok := c.violatedFrom[v.Name]; !ok || from < known {
		c.violatedFrom[v.Name] = from
	}
}

// addHistoryViolation adds the first violation of linearizability. The checker may report any violation in
// the history, so the verdict's violation is added too if it is a later one.
func (c *checkReport) addHistoryViolation() {
	rejected := c.extent.rejected
	if rejected == nil {
		return
	}
	from, until, report := rejected.firstViolation()
	report.Names, report.Times = machinesOf(c.Operations), timesOf(c.Operations)
	first := withVerdict(c.Result, linearizabilityFailure, describeNoOrder(report))
	first.Report = report
	v := violationAt(first, timeOfReturn(c.Result, until))
	if c.Failure == linearizabilityFailure {
		reported := violationAt(c.Result, c.FailedAt())
		reported.IsReported = true
		completesBoth := slices.ContainsFunc(c.Report.Core, func(o linearizability.Operation) bool { return o.Return == until })
		switch {
		case !completesBoth && reported.At > v.At:
			c.add(reported, reported.At)
		case c.Report.Explain().OfCore: // the shorter history may allow an explanation that names the correct response
			v.At, v.IsReported = reported.At, true
		default:
			v = reported
		}
	}
	c.add(v, timeOfReturn(c.Result, from))
}

// timeOfReturn converts the logical time of a response to virtual time.
func timeOfReturn(r *Result, logical int64) time.Duration {
	for _, o := range r.Operations {
		if o.Return == logical {
			return o.Ended
		}
	}
	return r.Length // a script's final reads are not among its operations
}

// addOtherViolations adds the violations that addHistoryViolation does not describe.
func (c *checkReport) addOtherViolations() {
	all := checkExtent{found: slices.Clone(c.extent.found)}
	if c.Violation != "" && c.extent.followUp == nil {
		all.add(foundViolation{class: c.Failure, at: c.FailedAt()})
	}
	for _, v := range c.tolerated {
		all.add(foundViolation{class: v.class, text: v.text, at: c.Length})
	}
	for _, found := range all.found {
		if found.class == linearizabilityFailure && c.extent.rejected != nil {
			continue
		}
		var from time.Duration
		if found.isOnset {
			from = found.at
		}
		switch {
		case found.class != c.Failure:
			c.add(violationAt(withVerdict(c.Result, found.class, found.text), found.at), from)
		case found.isOnset:
			c.add(reportedViolation(c.Result, found.at), from)
		default:
			c.add(reportedViolation(c.Result, c.FailedAt()), from)
		}
	}
}

// reportedViolation describes the violation that determines the run's verdict.
func reportedViolation(r *Result, at time.Duration) runrecord.Violation {
	v := violationAt(r, at)
	v.IsReported = true
	return v
}

// withVerdict returns a copy of r whose verdict is another violation.
func withVerdict(r *Result, class Class, text string) *Result {
	other := *r
	other.Violation, other.Report, other.details = "", linearizability.Report{}, violationDetails{}
	other.setViolation(class, text)
	return &other
}

// violationAt describes the violation in r's verdict, and dates it to the given time.
func violationAt(r *Result, at time.Duration) runrecord.Violation {
	report, name := reporterOf(r), r.Failure.invariantLabel()
	headline := report.headline()
	if r.Failure.Judge != Expected && !strings.Contains(strings.ToLower(headline), strings.ToLower(name)) {
		headline = name + ": " + headline
	}
	if r.Failure == linearizabilityFailure {
		conclusion := r.shortcutSuffix() + "."
		if sentence, found := strings.CutSuffix(headline, conclusion); found {
			headline = sentence + report.describeEarlierOperations() + conclusion
		}
	}
	details := strings.Join(abridged(unindented(report.moreOfViolation())), "\n")
	return runrecord.Violation{Name: name, At: at, Headline: visible(headline), Details: visible(details)}
}

// describeEarlierOperations returns a sentence to append to the headline of a linearizability violation, or
// "". It names the operations that rule out the wrong response, which a failure report shows in its timeline.
func (r reporter) describeEarlierOperations() string {
	why := r.Report.Explain()
	if why.OfCore || why.Failed.Outcome != 0 || r.clients.queueRequests != nil {
		return ""
	}
	var clauses []string
	for _, earlier := range why.Because {
		if o := r.operationOf(earlier); o != nil {
			client := sim.Name(workload.ClientID(o.Machine))
			clauses = append(clauses, fmt.Sprintf("%s's %s had already completed at %s", client, r.describeOperation(o), digits.Timestamp(o.Ended)))
		}
	}
	if clauses == nil {
		return ""
	}
	return ". " + strings.Join(clauses, ", and ")
}

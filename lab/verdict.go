package lab

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"quorumlab/internal/checkers/evidence"
	"quorumlab/internal/text/blame"
	"quorumlab/lab/internal/guard"
	"quorumlab/lab/internal/options"
	"quorumlab/lab/internal/schedules"
	"quorumlab/linearizability"
	"quorumlab/node"
	"quorumlab/sim"
)

// Judge identifies the kind of check that found a violation.
type Judge string

// The kinds of check.
const (
	Inside   Judge = "inside"   // invariant check: the servers' internal state is consistent
	Outside  Judge = "outside"  // history check: the responses that clients observe are correct
	Live     Judge = "live"     // liveness check: the service recovers after the faults end
	Expected Judge = "expected" // the scenario's user-defined expectations
)

// label returns the display name of the check. Unknown values, such as the test names that the
// planted-bug tool stores in a Judge, are returned unchanged.
func (j Judge) label() string {
	switch j {
	case Inside:
		return "invariant check"
	case Outside:
		return "history check"
	case Live:
		return "liveness check"
	case Expected:
		return "expectation"
	}
	return string(j)
}

// Class identifies a kind of failure by the check that found it and the invariant that was
// violated. Runs that fail with the same class probably expose the same bug.
type Class struct {
	Judge     Judge  `json:"judge"`
	Invariant string `json:"invariant"`
}

// String describes the class for display, such as "history check: Linearizability". Programs should
// compare the fields instead, because the wording may change.
func (c Class) String() string {
	if c.Judge == "" {
		return "none"
	}
	kind := c.Judge.label()
	switch c.Invariant {
	case NoPanic, ReplicasAgree, OneLeaderPerTerm, DamageHasACause:
		if c.Judge == Outside { // these checks apply to any protocol, but do not examine the history
			kind = "generic invariant check"
		}
	}
	return kind + ": " + c.invariantLabel()
}

// invariantLabel returns the display name of the violated invariant or expectation.
func (c Class) invariantLabel() string {
	if c.Judge == Expected {
		return evidence.ExpectationLabel(c.Invariant)
	}
	return c.Invariant
}

// classOf returns the class of a failure. Malformed responses are classified as Outside because
// clients observe them, and so are violations found in the status that servers report.
func classOf(failure error) Class {
	c := Class{Inside, "panic"}
	if v, ok := errors.AsType[*node.Violation](failure); ok {
		c.Invariant = v.Invariant
	}
	switch c.Invariant {
	case wellFormedResponse, ReplicasAgree, OneLeaderPerTerm, DamageHasACause:
		c.Judge = Outside
	case endless:
		c.Judge = Live
	}
	return c
}

const (
	wellFormedResponse = "Well-Formed Answer"
	endless            = "Messages Without End"
)

// validate returns an error if c has an unknown Judge or an empty Invariant.
func (c Class) validate() error {
	judges := []Judge{Inside, Outside, Live, Expected}
	if !slices.Contains(judges, c.Judge) {
		return fmt.Errorf("judge: %q is not one of inside, outside, live, expected", c.Judge)
	}
	if strings.TrimSpace(c.Invariant) == "" {
		return errors.New("invariant: missing")
	}
	return nil
}

// violate records a violation. If it is a liveness violation in a cluster that may merely be slow,
// violate records a missed deadline instead.
func (r *runChecker) violate(class Class, what string) {
	if class.Judge == Live && class.Invariant != endless && r.plan.mayBeSlow {
		r.excuse(slowness{class: class, text: what, until: r.Length})
		return
	}
	r.fail(class, what)
}

// fail records a violation, unless the result already has one or WantViolation names another check.
func (r *Result) fail(class Class, what string) {
	if r.plan.tolerates(class) {
		r.tolerated.add(toleratedViolation{class: class, text: what})
		return
	}
	if r.endedByTolerated() { // the history up to that point is still valid evidence
		r.tolerated.add(toleratedViolation{class: r.Failure, text: r.Violation})
		r.Violation, r.details.location = "", ""
		r.details.noticedAt, r.details.noticedOn = 0, 0
		r.details.stack = nil
	}
	r.setViolation(class, what)
}

// setViolation makes a violation the run's verdict, unless the result already has one.
func (r *Result) setViolation(class Class, what string) {
	if r.Violation == "" {
		class.Invariant = visible(class.Invariant)
		r.Verdict = linearizability.VerdictViolation
		r.Violation = visible(what)
		r.details.checkerText = r.Violation
		r.Failure = class
	}
}

// recordFailure records the error that ended the run as a violation. It does nothing if failure is
// nil.
func (r *runChecker) recordFailure(failure error) {
	if failure != nil {
		r.details.stack = stackOf(failure)
		r.details.location = r.locate(failure)
		r.recordSubjectOf(failure)
		r.setViolation(classOf(failure), r.describeFailure(failure))
	}
}

// recordSubject records the subject of a violation, unless its class already has one.
func (r *Result) recordSubject(class Class, s blame.Subject) {
	if r.details.subjects == nil {
		r.details.subjects = make(map[Class]blame.Subject)
	}
	if _, known := r.details.subjects[class]; !known {
		r.details.subjects[class] = s
	}
}

// recordSubjectOf records the subject of the error that ended the run, if that error has one.
func (r *Result) recordSubjectOf(failure error) {
	if s, ok := blame.From(failure); ok {
		r.recordSubject(classOf(failure), s)
	}
}

// selfContainedChecks lists the built-in checks that record no subject, because Result.Report or
// violationDetails.noticedOn already identifies what they rejected.
var selfContainedChecks = []string{linearizable, wellFormedResponse, guard.HandlersReturn, guard.MemoryIsBounded}

// subject returns the subject of the run's violation. It returns false if the violation comes from
// the user's code, which provides only text.
func (r *Result) subject() (s blame.Subject, known bool) {
	s, known = r.details.subjects[r.Failure]
	if x, ok := r.failedExpectation(); ok {
		s, known = x.Rejected, !x.isCheck
	} else if r.Failure.Judge == Live || slices.Contains(selfContainedChecks, r.Failure.Invariant) {
		known = true
	}
	s.At = cmp.Or(s.At, r.seenBy())
	return s, known
}

// userText returns the words with which the user's Check, invariant or panic described the
// violation. It returns "" if a built-in checker found the violation.
func (r *Result) userText() string {
	if _, known := r.subject(); known {
		return ""
	}
	return strings.Replace(cmp.Or(r.details.checkerText, r.Violation), r.details.location, "", 1)
}

// stackOf returns the stack trace of the panic that caused failure, or nil if there was no panic.
func stackOf(failure error) []byte {
	var inHandler interface{ HandlerStack() []byte }
	if errors.As(failure, &inHandler) {
		return inHandler.HandlerStack()
	}
	if f, ok := errors.AsType[*sim.Failure](failure); ok {
		return f.Stack
	}
	return nil
}

// PanicCalls exists for Quorumlab's commands. It returns the stack frames of the panic that ended
// the run, innermost first, each with its file and line. It returns nil if there was no panic.
func (r *Result) PanicCalls() []string { return guard.PanicFrames(r.details.stack) }

// raisedAt returns the innermost stack frame of the panic that ended the run, or "" if the run did
// not fail with a plain panic. Two panics count as the same failure only if they were raised at the
// same location.
func (r *Result) raisedAt() string {
	if r.Failure != (Class{Judge: Inside, Invariant: "panic"}) && r.Failure != (Class{Judge: Outside, Invariant: NoPanic}) {
		return ""
	}
	for _, frame := range guard.PanicFrames(r.details.stack) {
		return frame
	}
	return ""
}

// programsReporter is implemented by Programs that customise the failure report of their run.
type programsReporter interface {
	// States returns a description of each server's state.
	States() []string
	// DescribeFailure returns the message to print for the failure that ended the run.
	DescribeFailure(f *sim.Failure) string
	// ExplainUnanswered describes, from the client's point of view, an operation that received no
	// response in time.
	ExplainUnanswered(o Operation) string
	// Reports reports whether e should appear in the failure report's list of recent events.
	Reports(e *sim.Event) bool
}

// reporter returns the run's programs if they implement programsReporter, and nil otherwise.
func (s *simulation) reporter() programsReporter {
	p, _ := s.programs.(programsReporter)
	return p
}

// describeFailure returns the message for the failure that ended the run.
func (r *runChecker) describeFailure(failure error) string {
	f, ok := errors.AsType[*sim.Failure](failure)
	switch {
	case ok && r.programs.reporter != nil:
		return r.programs.reporter.DescribeFailure(f)
	case ok && r.Protocol.Hosts != nil:
		return f.Err.Error() + r.locate(f)
	}
	return failure.Error()
}

// locate returns a suffix for a failure message that states when and on which machine the failure
// was detected. It returns "" if failure is not a *sim.Failure.
func (r *runChecker) locate(failure error) string {
	if f, ok := errors.AsType[*sim.Failure](failure); ok {
		return fmt.Sprintf(" (at %v on %s)", f.At, r.Protocol.hosts().Of(f.Machine))
	}
	return ""
}

// explainUnanswered returns an extra line for a liveness violation, in which the programs under
// test explain why o received no response. It returns "" if the run has no programsReporter.
func (r *runChecker) explainUnanswered(o Operation) string {
	if r.programs.reporter == nil {
		return ""
	}
	return "\n" + r.programs.reporter.ExplainUnanswered(o)
}

// explainAmnesia appends an explanation to the violation if an earlier fault destroyed synced data
// on which the protocol relies. Such a violation is real, but does not indicate a bug in the
// protocol.
func (r *Result) explainAmnesia() {
	g := r.Protocol.Promises()
	if r.Violation == "" || g.NoDisk || g.MayForget || r.Protocol.Programs != nil {
		return
	}
	i := slices.IndexFunc(r.injected.hits, func(h sim.Hit) bool {
		isPromised := sim.TraitsOf(h.Fault).Damages && g.RepairsDisks
		return !isPromised && 0 < h.DataLostAt && h.DataLostAt <= r.FailedAt()
	})
	if i < 0 {
		return
	}
	f := r.injected.hits[i].Fault
	name := r.nameOfFault(f)
	headline, _, _ := strings.Cut(r.Violation, "\n")
	why := fmt.Sprintf(". The fault %q is outside the protocol's fault model, because %s", name, r.whyAmnesia(f))
	r.Violation = headline + why + r.Violation[len(headline):]
}

// whyAmnesia explains how the fault f destroys synced data, and suggests an alternative.
func (r *Result) whyAmnesia(f sim.Fault) string {
	switch t := sim.TraitsOf(f); {
	case t.Wipes:
		return "the server restarts without its votes and its log" +
			r.advise("Crash the server without wiping its disk, or keep it down after the wipe")
	case t.Lies:
		return "the server restarts without data that it had synced" + r.advise("Remove the fault, or keep the server down after its crash")
	}
	return "it corrupts data that the server had synced" + r.advise("Remove the fault, or set Guarantees.RepairsDisks")
}

// advise returns advice on avoiding the violation as a sentence to append, or "" if the violation is
// expected.
func (r *Result) advise(advice string) string {
	if r.plan.wants(r.Failure) {
		return ""
	}
	return ". " + advice
}

// explainAssumptions appends an explanation to the violation if the listed faults went beyond what
// disk repair or lease reads assume. Random faults always respect these assumptions.
func (r *Result) explainAssumptions() {
	if r.Violation == "" || r.Protocol.Programs != nil {
		return
	}
	headline, _, _ := strings.Cut(r.Violation, "\n")
	r.Violation = headline + r.shortcutSuffix() + r.whyBeyondRepair() + r.whyLeasesUnsafe() + r.Violation[len(headline):]
}

// nameOfFault returns the fault as the user wrote it. Faults in a script have no scheduled times.
func (r *Result) nameOfFault(f sim.Fault) string {
	if r.repeat != nil {
		return schedules.WithoutTimes(f)
	}
	return f.String()
}

// shortcutSuffix returns a sentence to append to the violation if the run uses a setting such as
// reads=local. Otherwise, it returns "".
func (r *Result) shortcutSuffix() string {
	if settings := shortcutsIn(r.plan.Settings); settings != "" {
		return ". This run uses " + settings
	}
	return ""
}

// whyBeyondRepair returns a sentence to append to the violation if a majority of the members had
// corrupt disks when the run failed. Otherwise, it returns "".
func (r *Result) whyBeyondRepair() string {
	damages := func(f sim.Fault) bool { return sim.TraitsOf(f).Damages }
	if !r.Protocol.Promises().RepairsDisks || !slices.ContainsFunc(r.plan.listedFaults, damages) {
		return ""
	}
	members := r.membersBefore(r.FailedAt())
	corrupt := slices.DeleteFunc(slices.Clone(members), func(id node.ID) bool {
		return !slices.ContainsFunc(r.injected.hits, func(h sim.Hit) bool {
			return damages(h.Fault) && 0 < h.DataLostAt && h.DataLostAt <= r.FailedAt() && slices.Contains(h.Machines, id)
		})
	})
	if len(corrupt) <= len(members)/2 {
		return ""
	}
	return fmt.Sprintf(". The corruption of %s is outside the protocol's fault model, because a server repairs its data "+
		"from a majority of intact disks", sim.Machines(corrupt...)) + r.advise("Corrupt only a minority of the servers")
}

// whyLeasesUnsafe returns a sentence to append to the violation if the servers use lease reads, and
// a clock fault began before the run failed. Otherwise, it returns "".
func (r *Result) whyLeasesUnsafe() string {
	changesClock := func(f sim.Fault) bool { return sim.TraitsOf(f).Affects == sim.PartClock }
	if r.plan.Settings.Reads != options.ReadLease || !slices.ContainsFunc(r.plan.listedFaults, changesClock) {
		return ""
	}
	for _, f := range r.Faults {
		if start, _ := f.Window(); changesClock(f) && start <= r.FailedAt() {
			return fmt.Sprintf(". The fault %q may be outside the protocol's fault model, because lease reads assume that clocks "+
				"never jump and that their drift is bounded", f) + r.advise("Remove the fault, or turn off lease reads")
		}
	}
	return ""
}

// A run normally reports only its first violation. With WantViolation, that could hide the named
// check, so the run tolerates the violations of all other checks: it sets them aside, and continues
// as if they had not happened.

// sameCheck reports whether two names are equal, ignoring case and spaces.
func sameCheck(a, b string) bool {
	return strings.EqualFold(strings.Join(strings.Fields(a), ""), strings.Join(strings.Fields(b), ""))
}

func (c Class) isPanic() bool {
	return c.Judge != Expected && slices.Contains([]string{"panic", NoPanic}, c.Invariant)
}

// checkName returns the name by which WantViolation selects failures of class c.
func (p *plan) checkName(c Class) string {
	for _, x := range p.expectations {
		if x.class() == c {
			return x.name()
		}
	}
	return c.Invariant
}

// wants reports whether WantViolation names the check that fails with class c.
func (p *plan) wants(c Class) bool {
	return p.wanted != "" && !c.isPanic() && sameCheck(p.wanted, p.checkName(c))
}

// tolerates reports whether a failure of class c is set aside, because WantViolation names another
// check.
func (p *plan) tolerates(c Class) bool { return p.wanted != "" && !c.isPanic() && !p.wants(c) }

// endedByTolerated reports whether the run could not continue after a violation that WantViolation
// does not name, such as a message storm. It returns false for a panic in the code under test.
func (r *Result) endedByTolerated() bool {
	panicked := r.details.stack != nil && r.Failure.Invariant != wellFormedResponse
	return r.Violation != "" && r.plan.tolerates(r.Failure) && !panicked
}

// failsOnlyTolerated reports whether the run has violations, but WantViolation tolerates them all.
func (r *Result) failsOnlyTolerated() bool {
	if r.Violation != "" {
		return r.endedByTolerated()
	}
	return len(r.tolerated) > 0 && r.Err == nil
}

type toleratedViolation struct {
	class       Class
	text        string
	hidesWanted bool // whether the violation stopped the only checker of the wanted invariant
}

// toleratedViolations contains the first tolerated violation of each class.
type toleratedViolations []toleratedViolation

func (t *toleratedViolations) add(more ...toleratedViolation) {
	for _, v := range more {
		i := slices.IndexFunc(*t, func(known toleratedViolation) bool { return known.class == v.class })
		if i < 0 {
			*t = append(*t, v)
		} else if v.hidesWanted {
			(*t)[i].hidesWanted = true
		}
	}
}

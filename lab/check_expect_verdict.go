package lab

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"time"

	"quorumlab/internal/history/evidence"
	"quorumlab/lab/internal/expect"
	"quorumlab/lab/internal/schedules"
	"quorumlab/lab/workload"
	"quorumlab/linearizability"
	"quorumlab/plots/data"
	"quorumlab/rsm"
)

// recordForExpectations begins to follow the run, if an expectation is about a span of time.
func (e *simulation) recordForExpectations() {
	p := e.plan
	if !slices.ContainsFunc(p.expectations, Expectation.isTimed) {
		return
	}
	var moments []time.Duration
	for _, x := range p.expectations {
		if _, end := x.span.Window(); x.needsLag {
			moments = append(moments, p.lagBefore(end), end)
		}
	}
	e.seen = expect.NewRecorder(e.world, schedules.Servers(p.Servers+p.Spares), moments)
}

// checkExpectations is called once the other checkers have seen a run, whose clients have called until a time. The
// longer runs of further checks are not what the user has described, so they have no expectations.
func (e *simulation) checkExpectations(r *Result, until time.Duration) {
	if len(e.plan.expectations) == 0 || r.Err != nil {
		return
	}
	seen := e.seenIn(r, until)
	for _, x := range e.plan.expectations {
		r.expectations = append(r.expectations, checkedExpectation{x, x.check(r, seen)})
	}
	for _, x := range r.brokenExpectations() {
		if r.Violation == "" {
			r.checkBlamesHandler = x.isCheck && r.isAboutHandlers(x)
			r.seenAt = x.At
			r.fail(x.class(), x.violation())
		} else {
			r.Violation += "\nalso " + x.violation()
		}
	}
}

func (e *simulation) seenIn(r *Result, until time.Duration) *expect.Run {
	answerTime, _ := e.plan.answerTimes()
	return &expect.Run{
		AnswerTime: answerTime,
		StartTime:  e.plan.firstElection,
		Timeout:    e.plan.decisiveTimeout(),
		Recorder:   e.seen,
		Duration:   min(until, r.Length),
		Length:     r.Length,
		Requests:   r.awaitedRequests(),
		Describe:   e.plan.describeCommand,
	}
}

// decisiveTimeout returns the scenario's Timeout, or zero if a longer one would not make the clients wait longer.
func (p *plan) decisiveTimeout() time.Duration {
	runsOutOfTries := p.times.tries > 0 && p.times.timeOfTries() <= p.times.patience
	if p.Workload.Driver != nil || runsOutOfTries {
		return 0
	}
	return p.times.patience
}

// checkedExpectation is an expectation with what a run says about it.
type checkedExpectation struct {
	Expectation
	expect.Outcome
}

func (x checkedExpectation) violation() string {
	return visible(fmt.Sprintf("expected %s, but %s", x.text, x.Text))
}

// brokenExpectations returns them in the order in which they broke.
func (r *Result) brokenExpectations() []checkedExpectation {
	broken := slices.DeleteFunc(slices.Clone(r.expectations), func(x checkedExpectation) bool { return x.Status != expect.Broken })
	slices.SortStableFunc(broken, func(a, b checkedExpectation) int { return cmp.Compare(a.At, b.At) })
	return broken
}

// BrokenSpans returns the spans of broken expectations, and of the messages that broke them, for pictures.
func (r *Result) BrokenSpans() (bands []data.Band) {
	for _, x := range r.brokenExpectations() {
		if x.isTimed() {
			start, end := expect.Window(x.span, r.plan.Duration)
			bands = append(bands, data.Band{Start: start, End: end, Label: "not met: " + x.text, Broken: true})
		}
		if x.Subject != "" {
			bands = append(bands, data.Band{Start: x.Since, End: x.At, Label: visible(x.Subject), Broken: true})
		}
	}
	return bands
}

// awaitedRequests returns the operations that are owed an answer. A consumer may wait for ever, so those of a queue are
// its messages, each from when it was made until its first confirmation.
func (r *Result) awaitedRequests() (all []expect.Request) {
	places := make(map[linearizability.Input]int) // of messages
	for _, o := range r.Operations {
		q := expect.Request{Client: workload.ClientID(o.Machine), Key: o.Key, Input: o.Input, Called: o.Called, Ended: o.Ended, Outcome: o.Outcome}
		q.ReadOnly = r.commands.accessOf(o.Input) == readAccess
		if r.Messages == nil || !r.plan.owesAnswers {
			all = append(all, q)
			continue
		}
		if r.commands.accessOf(o.Input) != writeAccess {
			continue
		}
		if i, repeated := places[o.Input]; !repeated {
			places[o.Input] = len(all)
			q.Called = cmp.Or(o.Made, o.Called)
			all = append(all, q)
		} else if all[i].Outcome != linearizability.OutcomeOK {
			q.Called = all[i].Called
			all[i] = q
		}
	}
	return all
}

func (p *plan) describeCommand(command []byte) string {
	if p.Workload.Machine != nil && p.Workload.Driver == nil {
		if machine, ok := p.Workload.Machine().(rsm.CommandDescriber); ok {
			return fmt.Sprintf("%.60q", machine.DescribeCommand(command))
		}
	}
	return "a request"
}

// addExpectations adds what the run says about each expectation.
func (r *Result) addExpectations(e *evidence.Evidence) {
	for _, x := range r.expectations {
		if x.Status != expect.Broken {
			e.AddExpectation(x.evidence())
		}
	}
}

func (x checkedExpectation) evidence() evidence.Expectation {
	met := x.Status == expect.Met
	return evidence.Expectation{Claim: visible(x.text), Met: oneIf(met), Untested: oneIf(!met), Why: visible(x.Text)}
}

// requireTestedExpectations takes the verdict from a run that says nothing about an expectation. In a test or a study, it
// is enough that other seeds put it to the test.
func (r *Result) requireTestedExpectations() {
	standsAlone := r.plan.standsAlone && !r.Scenario.AllowNoEvidence
	for _, x := range r.expectations {
		unknown := x.Status == expect.Undecided || x.Status == expect.Untested && standsAlone
		if unknown && r.Verdict == linearizability.VerdictOK {
			r.Verdict = linearizability.VerdictUnknown
			r.Err = errors.New(x.evidence().WhyUnchecked())
		}
	}
}

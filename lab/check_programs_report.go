package lab

import (
	"errors"
	"fmt"

	"quorumlab/internal/worlds/hosts"
	"quorumlab/sim"
)

// programsReporter is implemented by Programs that have a part in the report of their run.
type programsReporter interface {
	// States describes each server.
	States() []string
	// DescribeFailure replaces the text of the failure that has ended the run.
	DescribeFailure(f *sim.Failure) string
	// ExplainUnanswered says what the client knows about an operation that got no answer in time.
	ExplainUnanswered(o Operation) string
	// Reports says whether an event belongs among the last events of a report.
	Reports(e *sim.Event) bool
}

// reporter returns the programs of the run, if they have a part in its report.
func (s *simulation) reporter() programsReporter {
	p, _ := s.programs.(programsReporter)
	return p
}

// describeFailure returns the text of the failure that has ended the run.
func (r *Result) describeFailure(failure error) string {
	f, ok := errors.AsType[*sim.Failure](failure)
	switch {
	case ok && r.reporter != nil:
		return r.reporter.DescribeFailure(f)
	case ok && r.Protocol.Hosts != nil:
		return f.Err.Error() + r.locate(f)
	}
	return failure.Error()
}

// locate returns the words with which the text of a failure says when and where it was noticed, or nothing.
func (r *Result) locate(failure error) string {
	if f, ok := errors.AsType[*sim.Failure](failure); ok {
		return fmt.Sprintf(" (at %v on %s)", f.At, r.Protocol.hosts().Of(f.Machine))
	}
	return ""
}

// explainUnanswered returns a line to add to a violation of liveness, or nothing.
func (r *Result) explainUnanswered(o Operation) string {
	if r.reporter == nil {
		return ""
	}
	return "\n" + r.reporter.ExplainUnanswered(o)
}

// hosts returns the user's names of the servers.
func (p Protocol) hosts() hosts.Names { return p.Hosts }

package lab

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"quorumlab/internal/sequence"
	"quorumlab/internal/text/names"
	"quorumlab/internal/text/shell"
	"quorumlab/lab/workload"
	"quorumlab/linearizability"
)

// sequenceDiagram returns the files of a sequence diagram with one panel for each run. It repeats
// the runs in order to record them. The result is empty if package report is not imported, or if
// the runs contain nothing to show. If from is not zero, it overrides [Scenario.DiagramFrom].
func sequenceDiagram(from time.Duration, runs ...*Result) (files []Artifact) {
	runs = slices.DeleteFunc(slices.Clone(runs), func(r *Result) bool { return !r.hasHandlerCalls() })
	if sequence.Render == nil || len(runs) == 0 {
		return nil
	}
	first := runs[0]
	diagram := sequence.Diagram{Title: first.Scenario.userTitle(), From: cmp.Or(from, first.Scenario.DiagramFrom), Seed: first.Seed}
	var commands []string
	for _, r := range runs {
		run := r.sequenceRun()
		r.addQueueMessages(run)
		// Variants of one protocol share its family name.
		if slices.ContainsFunc(runs, func(other *Result) bool { return other != r && other.Protocol.Family == r.Protocol.Family }) {
			run.Name = r.Protocol.Name
		}
		diagram.Runs = append(diagram.Runs, run)
		commands = append(commands, shell.WithoutPath(r.Command()))
	}
	diagram.Description = strings.Join(commands, "\n")
	for _, file := range sequence.Render(diagram) {
		files = append(files, Artifact(file))
	}
	return files
}

// userTitle returns the scenario's title if the user set it. A built-in title describes the whole
// scenario, so it is less informative than the default title of an episode.
func (s *Scenario) userTitle() string {
	if s.Title == s.builtInTitle || s.Title == names.WithCustomFaults(s.Name) {
		return ""
	}
	return s.Title
}

// hasHandlerCalls reports whether the run can be repeated as a series of handler calls. Existing
// programs exchange bytes rather than messages, so a sequence diagram cannot label them.
func (r *Result) hasHandlerCalls() bool {
	return r.Protocol.Programs == nil && !r.Protocol.Recorded && r.Length > 0
}

func (r *Result) sequenceRun() *sequence.Run {
	run := &sequence.Run{
		History: r.causalHistory(),
		Name:    cmp.Or(r.Protocol.Family, r.Protocol.Name),
		Hosts:   r.Protocol.hosts(),
		Spares:  r.Scenario.Spares,
	}
	if machine := r.plan.Workload.Machine; machine != nil {
		if describer := logDescriber(machine()); describer != nil {
			run.DescribeCommand = describer.DescribeCommand
		}
	}
	for i := range r.Operations {
		run.Operations = append(run.Operations, r.sequenceOperation(&r.Operations[i]))
	}
	if r.Violation == "" {
		return run
	}
	c := r.describeCase()
	run.Violation = &sequence.Violation{
		Summary:    r.headline(),
		At:         max(c.At, c.Until),
		InLastCall: c.IsStep,
	}
	for _, request := range c.Requests {
		for _, o := range r.operationsOf(request.Client, request.Called) {
			run.Violation.Operations = append(run.Violation.Operations, r.sequenceOperation(o))
		}
	}
	return run
}

func (r *Result) sequenceOperation(o *Operation) sequence.Operation {
	operation := sequence.Operation{
		Client:    workload.ClientID(o.Machine),
		Called:    o.Called,
		Ended:     o.Ended,
		Write:     r.commands.accessOf(o.Input) == writeAccess,
		Completed: o.Outcome != linearizability.OutcomeUnknown,
	}
	if operation.Completed {
		operation.Result = fmt.Sprintf("%.40s", o.Answer())
	}
	return operation
}

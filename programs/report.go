package programs

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"quorumlab/internal/text/names"
	"quorumlab/lab"
	"quorumlab/node"
	"quorumlab/programs/internal/hook"
	"quorumlab/sim"
)

// Package lab writes a run's failure report. The methods in this file supply the details that are
// specific to programs.

// name returns a machine's display name.
func (r *run) name(id node.ID) string { return r.cluster.layout.hosts().Of(id) }

// isExtension reports whether a machine runs a program added by an extension, such as mqsim's
// broker.
func (r *run) isExtension(id node.ID) bool {
	s := r.cluster.layout.at(id)
	return s != nil && s.Program == r.cluster.extension.Program
}

// States describes the current state of each server that runs user code.
func (r *run) States() (all []string) {
	for i := range r.servers {
		id := node.ID(i + 1)
		if r.isExtension(id) {
			continue
		}
		state := r.Down(id)
		if h, up := r.world.Handler(id).(*host); up {
			state = h.String()
		}
		all = append(all, r.name(id)+": "+state)
	}
	return all
}

// DescribeFault describes a fault, using host names instead of server IDs.
func (r *run) DescribeFault(f sim.Fault) string {
	if rename := r.cluster.extension.Rename; rename != nil {
		return rename(f.String())
	}
	return r.cluster.layout.hosts().Replace(f.String())
}

// DescribeFailure describes the failure that ended the run, including its time and, if known, its
// machine.
func (r *run) DescribeFailure(f *sim.Failure) string {
	if f.Invariant() == testFailed {
		return fmt.Sprintf("%v (at %v)", f.Err, f.At)
	}
	text := fmt.Sprintf("%v (at %v on %s)", f.Err, f.At, r.name(f.Machine))
	if advice := r.cluster.extension.PanicAdvice; advice != "" && f.Invariant() == "panic" && !r.isExtension(f.Machine) {
		text += "\n" + advice
	}
	return text
}

// DescribeNote returns the timeline entry for a note: a line of program output, a client error, or
// a crash point that triggered.
func (r *run) DescribeNote(e *sim.Event) (sentence string, isFault bool) {
	if !r.Reports(e) {
		return "", false
	}
	name := r.name(e.Machine)
	switch note := e.Note.(type) {
	case hook.Strike:
		note.Fault.Target = sim.Target(name)
		return fmt.Sprintf("Fault: %v.", note), true
	case string:
		return fmt.Sprintf("%s logs: %s", name, note), false
	}
	return "", false
}

// Reports reports whether an event belongs in a failure report. It omits events that would obscure
// what the programs did: TCP control messages, timers, and the sending of messages, which are shown
// on arrival instead.
func (r *run) Reports(e *sim.Event) bool {
	// omit the traffic and machines of an extension such as mqsim's broker, which would drown out
	// everything else
	if r.cluster.extension.Program != "" {
		isTraffic := e.Kind == sim.Delivered || e.Kind == sim.Dropped
		if isTraffic || r.isExtension(e.Machine) {
			return false
		}
	}
	switch e.Kind {
	case sim.Sent, sim.Expired:
		return false
	case sim.Delivered, sim.Dropped:
		switch m := e.Message.(type) {
		case Data:
			return !m.Last
		case Connect:
			return e.Kind == sim.Dropped
		case Datagram:
			return true
		}
		return false
	}
	return true
}

// failedAttempt describes a client attempt that returned an error or completed after the timeout.
type failedAttempt struct {
	client       node.ID
	command      string // encoded operation; see Operation.line
	began, ended time.Duration
	err          string // empty if the attempt succeeded too late
}

const timeoutAdvice = "If the service can legitimately be this slow, increase Timeout in programs.Cluster."

// ExplainUnanswered explains what happened to an operation that did not complete before its
// timeout.
func (r *run) ExplainUnanswered(o lab.Operation) string {
	if r.cluster.Step != nil {
		return r.ExplainFailedSteps()
	}
	client := firstClient - 1 + node.ID(o.Machine)
	operation := Operation{o.Key, o.Input}
	subject := fmt.Sprintf("The operation was %v, issued by %s.", operation, r.name(client))
	command := string(operation.command())
	for _, s := range slices.Backward(r.failedAttempts) {
		if s.client != client || s.command != command || s.began < o.Called || s.began >= o.Ended {
			continue
		}
		took := (s.ended - o.Called).Round(time.Millisecond)
		switch {
		case s.err == "":
			return fmt.Sprintf("%s Its response arrived after %v. %s", subject, took, timeoutAdvice)
		case s.ended >= o.Ended:
			return fmt.Sprintf("%s It returned an error after %v: %s\n%s", subject, took, s.err, timeoutAdvice)
		}
		return fmt.Sprintf("%s Its last attempt failed after %v: %s", subject, took, s.err)
	}
	return fmt.Sprintf("%s It never returned. %s", subject, timeoutAdvice)
}

// StepsMustRecover reports whether the clients call Cluster.Step, and whether those calls must
// succeed again after the faults.
func (r *run) StepsMustRecover() bool { return r.cluster.Step != nil && r.loops.mustStayUp() }

// ExplainFailedSteps returns the last error from Cluster.Step, and the last exit of each server
// that has since restarted. States describes the servers that are still down.
func (r *run) ExplainFailedSteps() string {
	if r.cluster.Step == nil {
		return ""
	}
	text := "None of the steps returned an error."
	if len(r.failedAttempts) > 0 {
		text = "Last error: " + r.failedAttempts[len(r.failedAttempts)-1].err
	}
	for _, id := range r.ids {
		if r.exits[id] != "" && r.world.Handler(id) != nil {
			text += fmt.Sprintf("\nLast exit of %s: %s", r.name(id), r.exits[id])
		}
	}
	return text
}

// errorText sanitises an error message for a report. It truncates long messages, and replaces
// control characters so that a terminal does not interpret them.
func errorText(text string) string {
	const maxLength = 1000
	text = names.ReplaceControls(text, "\n", ' ')
	if text = strings.TrimSpace(text); text == "" {
		return "an error with an empty message"
	}
	return names.Truncate(text, maxLength)
}

package programs

import (
	"fmt"
	"slices"
	"strings"
	"time"
	"unicode"

	"quorumlab/lab"
	"quorumlab/node"
	"quorumlab/programs/internal/hook"
	"quorumlab/sim"
)

// Package lab writes the report of a run. These methods give it what only the programs know.

// name returns what the user calls a machine.
func (r *run) name(id node.ID) string { return r.cluster.layout.hosts().Of(id) }

// isExtension reports whether a machine runs the program that an extension has added, such as the broker of mqsim.
func (r *run) isExtension(id node.ID) bool {
	s := r.cluster.layout.at(id)
	return s != nil && s.Program == r.cluster.extension.Program
}

// States describes each server that runs a program of the user.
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

// DescribeFault describes a fault with the user's names.
func (r *run) DescribeFault(f sim.Fault) string {
	if rename := r.cluster.extension.Rename; rename != nil {
		return rename(f.String())
	}
	return r.cluster.layout.hosts().Replace(f.String())
}

// DescribeFailure says what has ended the run, when, and on which machine if that is known.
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

// DescribeNote tells what a program has printed, the error of a client, or the place at which a crash point has struck.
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
		return fmt.Sprintf("%s says: %s", name, note), false
	}
	return "", false
}

// Reports leaves out the events that would hide what programs did: the workings of TCP, the timers, and
// the sending of each message, which appears again when it arrives.
func (r *run) Reports(e *sim.Event) bool {
	if r.cluster.extension.Program != "" { // its traffic and its machines would fill the list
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

// failedAttempt is an attempt of a client that has returned an error, or whose answer came too late.
type failedAttempt struct {
	client       node.ID
	command      string // see Operation.line
	began, ended time.Duration
	err          string // empty for a late answer
}

const timeoutAdvice = "If the service may be that slow, set Timeout in programs.Cluster."

// ExplainUnanswered says what has become of an operation that got no answer in time.
func (r *run) ExplainUnanswered(o lab.Operation) string {
	client := firstClient - 1 + node.ID(o.Machine)
	operation := Operation{o.Key, o.Input}
	subject := fmt.Sprintf("The operation was %v, on %s.", operation, r.name(client))
	command := string(operation.command())
	for _, s := range slices.Backward(r.failedAttempts) {
		if s.client != client || s.command != command || s.began < o.Called || s.began >= o.Ended {
			continue
		}
		took := (s.ended - o.Called).Round(time.Millisecond)
		switch {
		case s.err == "":
			return fmt.Sprintf("%s Its answer came after %v. %s", subject, took, timeoutAdvice)
		case s.ended >= o.Ended:
			return fmt.Sprintf("%s Its error came after %v: %s\n%s", subject, took, s.err, timeoutAdvice)
		}
		return fmt.Sprintf("%s Its last error came after %v: %s", subject, took, s.err)
	}
	return fmt.Sprintf("%s It has not returned. %s", subject, timeoutAdvice)
}

// errorText returns an error in a form that fits into a report. A terminal would obey control characters.
func errorText(text string) string {
	const maxLength = 1000
	text = strings.Map(func(r rune) rune {
		if unicode.IsControl(r) && r != '\n' {
			return ' '
		}
		return r
	}, text)
	if text = strings.TrimSpace(text); text == "" {
		return "an error without a text"
	}
	if len(text) > maxLength {
		return strings.ToValidUTF8(text[:maxLength], "") + "…"
	}
	return text
}

// Package expect checks what a user expects of a span of time: answers, leaders and the progress of replicas.
//
// A [Recorder] follows a run without changing it. The methods of [Run] then each check one kind of expectation.
package expect

import (
	"fmt"
	"strconv"
	"strings"
	"time"

	"quorumlab/lab/internal/schedules"
	"quorumlab/node"
	"quorumlab/sim"
)

// Status is what a run says about an expectation.
type Status uint8

const (
	Met       Status = iota
	Broken           // see Outcome.At
	Untested         // nothing put it to the test, but another seed may
	Undecided        // it may be broken, so other seeds can't make up for this one
)

// Outcome is the result of checking an expectation.
type Outcome struct {
	Status Status
	At     time.Duration // when it broke
	// Text says what was seen instead, in words that can follow "but". If there is no verdict, it is a sentence that
	// says why, and what to change.
	Text string
	// Subject names the message that has broken it, if there is one. That was published at Since.
	Subject string
	Since   time.Duration
	// Client has made the request that breaks it, at Called. It is zero if no request does.
	Client node.ID
	Called time.Duration
}

func broken(at time.Duration, format string, arguments ...any) Outcome {
	return Outcome{Status: Broken, At: at, Text: fmt.Sprintf(format, arguments...)}
}

func untested(format string, arguments ...any) Outcome {
	return Outcome{Status: Untested, Text: fmt.Sprintf(format, arguments...)}
}

// Run is a run that has ended.
type Run struct {
	*Recorder
	Duration time.Duration // the time in which clients call
	Length   time.Duration
	Requests []Request
	// Without faults, a request takes about AnswerTime, and the cluster is ready after StartTime at the latest.
	AnswerTime, StartTime time.Duration
	Timeout               time.Duration // after which clients give up; zero if something else decides that
	Describe              func(command []byte) string
}

// Window returns the times of a span. It includes its start, but not its end. An endless one ends when the clients stop.
func Window(span sim.Span, duration time.Duration) (start, end time.Duration) {
	start, end = span.Window()
	if end == 0 {
		end = duration
	}
	return start, end
}

var endsTooEarly = untested("The run ends too early. Set a longer Duration.")

// Time formats a moment or a length: "1.31 s", "500 ms".
func Time(d time.Duration) string {
	if d > 0 && d < time.Second {
		return strconv.FormatFloat(float64(d)/float64(time.Millisecond), 'f', -1, 64) + " ms"
	}
	return strconv.FormatFloat(float64(d)/float64(time.Second), 'f', -1, 64) + " s"
}

// rounded is Time for a measured value. It rounds up, so that a time above a limit doesn't look equal to it.
func rounded(d time.Duration) string {
	unit := time.Millisecond
	if d < 10*time.Millisecond {
		unit = time.Microsecond
	}
	return Time((d + unit - 1).Truncate(unit))
}

// timestamp is Time for the time of an event. It rounds as the story of a failure does.
func timestamp(at time.Duration) string { return Time(at.Round(time.Millisecond)) }

// Span formats a span: "between 1 s and 4 s".
func Span(span sim.Span) string {
	start, end := span.Window()
	if end == 0 {
		return fmt.Sprintf("from %s on", Time(start))
	}
	return fmt.Sprintf("between %s and %s", Time(start), Time(end))
}

// Target formats the parts of a target with a conjunction: "S1, S2 or the leader".
func Target(target sim.Target, conjunction string) string {
	var parts []string
	for part := range target.Parts() {
		switch _, isName := part.Machines(); {
		case isName:
			parts = append(parts, string(part))
		case schedules.HasReference(part):
			parts = append(parts, "the servers of "+string(part))
		case part == sim.All:
			parts = append(parts, "the servers")
		case part == sim.AnyOne:
			parts = append(parts, "the one server")
		case part == sim.LeaderMinority:
			parts = append(parts, "the leader's minority")
		default:
			parts = append(parts, "the "+string(part))
		}
	}
	last := len(parts) - 1
	if last == 0 {
		return parts[0]
	}
	return strings.Join(parts[:last], ", ") + " " + conjunction + " " + parts[last]
}

func list(servers []node.ID) string { return Target(sim.Machines(servers...), "and") }

// about returns the outcome with the request that has led to it.
func (o Outcome) about(client node.ID, called time.Duration) Outcome {
	o.Client = client
	o.Called = called
	return o
}

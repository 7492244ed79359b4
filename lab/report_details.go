package lab

import (
	"cmp"
	"encoding/json"
	"fmt"
	"reflect"
	"strings"
	"time"
	"unicode"

	"quorumlab/internal/text/names"
	"quorumlab/linearizability"
	"quorumlab/sim"
)

// Details returns the information that [Result.Account] omits: the configuration, the full list of
// faults, the final state of each server, and the last events before the failure.
// [Result.WriteArtifacts] includes the same text in events.txt.
func (r *Result) Details() string {
	var b strings.Builder
	part := func(title, text string) {
		if text = strings.TrimRight(text, "\n"); text != "" {
			fmt.Fprintf(&b, "\n%s\n%s\n", title, indent(text))
		}
	}
	if r.Violation != "" {
		part(fmt.Sprintf("Violation (%v):", r.Failure), r.Violation)
	}
	part("Stack trace (innermost call first):", strings.Join(r.PanicCalls(), "\n"))
	if r.Report.Verdict == linearizability.VerdictViolation {
		part("Incorrect response:", r.Report.Explain().String())
		part("Client operations that cannot be linearized:", r.Report.String())
	}
	size := []string{names.Count(r.Scenario.Servers, "server"), names.Count(len(r.Scenario.Clients), "client"), names.Count(len(r.Operations), "operation")}
	part(fmt.Sprintf("Run: %s on %s, seed %d, %s. Configuration:", r.Scenario.Name, r.Protocol.Name, r.Seed, strings.Join(size, ", ")), r.Configuration())
	part("Faults:", cmp.Or(strings.Join(r.describeFaults(), "\n"), "none"))
	part("Final server states:", strings.Join(r.States, "\n"))
	part("Last events before the failure:", spaceTime(r.lastEvents(reportedEvents), r.Protocol.hosts()))
	return b.String()
}

// faultDescriber is implemented by Programs that can describe a fault using the user's names for
// the machines.
type faultDescriber interface {
	DescribeFault(f sim.Fault) string
}

func (r *Result) describeFaults() (all []string) {
	describer, describes := r.reporter.(faultDescriber)
	for _, f := range r.Faults {
		if describes && r.followsMessages() {
			all = append(all, describer.DescribeFault(f))
		} else {
			all = append(all, r.Protocol.hosts().Replace(f.String()))
		}
	}
	return all
}

// lastEvents repeats the run and returns up to count events that immediately precede the detection
// of the failure.
func (r *Result) lastEvents(count int) []sim.Event {
	if r.Failure.Judge == Outside && r.followsMessages() {
		// The violation already describes what happened to the messages, and TCP segments would add
		// only noise.
		return nil
	}
	ring, end := sim.NewRing(count), r.seenBy()
	r.again(sim.ObserverFunc(func(e *sim.Event) {
		// Skip the clients' retry timers. While clients wait for a program, these events would fill
		// the buffer and push out the clients' errors.
		waits := r.Protocol.Programs != nil && e.Kind == sim.Expired && e.TimerName == sessionTimerName
		if e.At <= end && !waits && (r.reporter == nil || r.reporter.Reports(e)) {
			ring.Observe(e)
		}
	}))
	return ring.Events()
}

// reportedEvents is the number of events that Result.Details lists.
const reportedEvents = 40

// Configuration returns a description of the run's configuration. A swarm's configuration is
// formatted as JSON. For other scenarios, there is one line for each non-zero field.
func (r *Result) Configuration() string {
	config := r.Scenario.Config
	if config == nil {
		s := r.Scenario
		lines := fieldLines("", struct {
			Servers, Spares int
			Clients         []string
			Duration        time.Duration
			World           sim.Config
			Settings        Settings
			Changes         Changes
			Settle, Timeout time.Duration
		}{s.Servers, s.Spares, describeClients(s.Clients), s.Duration, s.World, s.Settings, s.Changes, s.Settle, s.Timeout})
		return strings.Join(lines, "\n")
	}
	text, err := json.Marshal(config)
	if err != nil {
		return err.Error()
	}
	return string(text)
}

// describeClients returns one line for each client, merging consecutive clients that have the same
// load.
func describeClients(clients []Load) (lines []string) {
	first := 0
	for i, load := range clients {
		if i+1 < len(clients) && reflect.DeepEqual(load, clients[i+1]) {
			continue
		}
		subject := fmt.Sprintf("client %d", i+1) // avoid "C1", because Maelstrom numbers its clients differently
		if first < i {
			subject = fmt.Sprintf("clients %d to %d, each", first+1, i+1)
		}
		lines = append(lines, subject+" with "+describeLoad(load))
		first = i + 1
	}
	return lines
}

func describeLoad(l Load) string {
	switch {
	case l.Silent():
		return "no operations"
	case l.Calls != nil:
		return describeCalls(l.Calls)
	}
	var parts []string
	if l.Sessions > 0 {
		parts = append(parts, names.Count(l.Sessions, "session"))
	}
	if l.Think > 0 {
		parts = append(parts, fmt.Sprintf("a think time of %v", l.Think))
	}
	if l.Rate > 0 {
		parts = append(parts, fmt.Sprintf("a rate of %g per second", l.Rate))
	}
	return strings.Join(parts, " and ")
}

// describeCalls lists the times of the calls. It omits their sequence numbers, which matter only to
// a replay.
func describeCalls(calls []Call) string {
	const maxParts = 20
	var times []string
	for _, c := range calls[:min(len(calls), maxParts)] {
		times = append(times, c.At.String())
	}
	if len(calls) > maxParts {
		times = append(times, "…")
	}
	return names.Count(len(calls), "operation") + " at " + strings.Join(times, ", ")
}

// fieldLines returns one line for each non-zero field of value, descending into structs and slices.
// Consecutive equal slice elements are merged into one line.
func fieldLines(name string, value any) []string {
	v := reflect.ValueOf(value)
	if !v.IsValid() || v.IsZero() {
		return nil
	}
	_, speaks := value.(fmt.Stringer)
	switch {
	case v.Kind() == reflect.Func:
		return nil
	case v.Kind() == reflect.Struct && !speaks:
		var lines []string
		for _, field := range reflect.VisibleFields(v.Type()) {
			if field.IsExported() && !field.Anonymous {
				lines = append(lines, fieldLines(strings.TrimPrefix(name+"."+lowerFirst(field.Name), "."), v.FieldByIndex(field.Index).Interface())...)
			}
		}
		return lines
	case v.Kind() == reflect.Slice && !speaks:
		var lines []string
		for from := 0; from < v.Len(); {
			to := from + 1
			for to < v.Len() && reflect.DeepEqual(v.Index(from).Interface(), v.Index(to).Interface()) {
				to++
			}
			times := ""
			if to-from > 1 {
				times = fmt.Sprintf("%d × ", to-from)
			}
			lines = append(lines, fmt.Sprintf("%s: %s%s", name, times, cmp.Or(phrase(v.Index(from).Interface()), "nothing")))
			from = to
		}
		return lines
	}
	return []string{fmt.Sprintf("%s: %v", name, value)}
}

// phrase is like fieldLines, but returns the first few fields as a single comma-separated line.
func phrase(value any) string {
	parts := fieldLines("", value)
	for i := range parts {
		parts[i] = strings.Replace(strings.TrimPrefix(parts[i], ": "), ": ", " ", 1)
	}
	if maxParts := 20; len(parts) > maxParts {
		parts = append(parts[:maxParts], "…")
	}
	return strings.Join(parts, ", ")
}

// lowerFirst converts the first letter of name to lower case, unless name is an acronym such as
// TTL.
func lowerFirst(name string) string {
	if len(name) > 1 && name == strings.ToUpper(name) {
		return name
	}
	runes := []rune(name)
	runes[0] = unicode.ToLower(runes[0])
	return string(runes)
}

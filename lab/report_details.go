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

// Details returns the facts that [Result.Account] leaves out: the configuration, all faults, the servers at the end,
// and the last events. The file events.txt of [Result.WriteArtifacts] has them too.
func (r *Result) Details() string {
	var b strings.Builder
	part := func(title, text string) {
		if text = strings.TrimRight(text, "\n"); text != "" {
			fmt.Fprintf(&b, "\n%s\n%s\n", title, indent(text))
		}
	}
	if r.Violation != "" {
		part(fmt.Sprintf("The check that fails (%v):", r.Failure), r.Violation)
	}
	part("Where in the source, the innermost call first:", strings.Join(r.PanicCalls(), "\n"))
	if r.Report.Verdict == linearizability.VerdictViolation {
		part("Which answer is wrong:", r.Report.Explain().String())
		part("What clients saw, which no order of the operations explains:", r.Report.String())
	}
	size := []string{names.Count(r.Scenario.Servers, "server"), names.Count(len(r.Scenario.Clients), "client"), names.Count(len(r.Operations), "operation")}
	part(fmt.Sprintf("Run: %s on %s, seed %d, %s. Configuration:", r.Scenario.Name, r.Protocol.Name, r.Seed, strings.Join(size, ", ")), r.Configuration())
	part("Faults:", cmp.Or(strings.Join(r.describeFaults(), "\n"), "none"))
	part("The servers at the end:", strings.Join(r.States, "\n"))
	part("The last events before the failure:", spaceTime(r.lastEvents(reportedEvents), r.Protocol.hosts()))
	return b.String()
}

// faultDescriber is implemented by Programs that describe faults with the user's names.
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

// lastEvents repeats the run and returns the last events before the failure was noticed.
func (r *Result) lastEvents(count int) []sim.Event {
	if r.Failure.Judge == Outside && r.followsMessages() {
		return nil // the violation tells what happened to the messages, and segments of TCP add nothing
	}
	ring, end := sim.NewRing(count), r.seenBy()
	r.again(sim.ObserverFunc(func(e *sim.Event) {
		// While clients wait for a program, this timer would fill the list, and hide their errors.
		waits := r.Protocol.Programs != nil && e.Kind == sim.Expired && e.TimerName == sessionTimerName
		if e.At <= end && !waits && (r.reporter == nil || r.reporter.Reports(e)) {
			ring.Observe(e)
		}
	}))
	return ring.Events()
}

// reportedEvents is the number of events in a failure report.
const reportedEvents = 40

// Configuration describes the configuration of the run: as JSON for a swarm, otherwise one line for
// each field that the scenario sets.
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

// describeClients has a line for each client. Equal ones that follow each other share a line.
func describeClients(clients []Load) (lines []string) {
	first := 0
	for i, load := range clients {
		if i+1 < len(clients) && reflect.DeepEqual(load, clients[i+1]) {
			continue
		}
		subject := fmt.Sprintf("client %d", i+1) // not C1, because Maelstrom has other names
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
		parts = append(parts, fmt.Sprintf("a rate of %g a second", l.Rate))
	}
	return strings.Join(parts, " and ")
}

// describeCalls leaves out their numbers, which only a replay needs.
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

// fieldLines lists the fields of a value that are not zero, one per line. Equal elements that
// follow each other share a line.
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

// phrase lists the first of them in one line.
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

// lowerFirst begins a name with a small letter, unless it is an abbreviation such as TTL.
func lowerFirst(name string) string {
	if len(name) > 1 && name == strings.ToUpper(name) {
		return name
	}
	runes := []rune(name)
	runes[0] = unicode.ToLower(runes[0])
	return string(runes)
}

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
	"quorumlab/node"
	"quorumlab/sim"
)

// headline says briefly what is broken.
func (r *Result) headline() string {
	if r.Failure.Judge == Expected {
		return r.Violation
	}
	what, _, _ := strings.Cut(r.Violation, "\n")
	if !r.followsMessages() { // the users of mqsim see only one kind of checker
		what = fmt.Sprintf("%v: %s", r.Failure.Judge, what)
	}
	for _, x := range r.brokenExpectations() {
		what += "\nalso " + x.violation()
	}
	return what
}

// beginReport begins a failure report with what is broken. Call part to add a section.
func (r *Result) beginReport() (b *strings.Builder, part func(title, text string)) {
	b = new(strings.Builder)
	part = partsOf(b)
	fmt.Fprintf(b, "The run fails a check (%v).\n", r.Failure)
	part("What is broken:", r.Violation)
	if r.Failure.Judge == Inside {
		part("Where in the source, the innermost call first:", strings.Join(r.PanicCalls(), "\n"))
	}
	if r.Report.Verdict == linearizability.VerdictViolation {
		part("Which answer is wrong:", r.Report.Explain().String())
		part("What clients saw, which no order of the operations explains:", r.Report.String())
	}
	return b, part
}

// partsOf returns a function that adds a section to a report, unless its text is empty.
func partsOf(b *strings.Builder) func(title, text string) {
	return func(title, text string) {
		if text = strings.TrimRight(text, "\n"); text != "" {
			fmt.Fprintf(b, "\n%s\n%s\n", title, indent(text))
		}
	}
}

// Account is the failure report, from what is broken to the last events before it.
func (r *Result) Account() string {
	if describer, ok := r.reporter.(faultDescriber); ok && r.followsMessages() {
		return r.accountOfMessages(describer)
	}
	b, part := r.beginReport()
	part(fmt.Sprintf("Run: %s on %s, seed %d, %s, %s, %s. Configuration:", r.Scenario.Name, r.Protocol.Name, r.Seed,
		names.Count(r.Scenario.Servers, "server"), names.Count(len(r.Scenario.Clients), "client"), names.Count(len(r.Operations), "operation")), r.Configuration())
	part("Note:", r.plan.describeProbes())
	part("To see it again:", r.Command())
	part("To watch it in the browser:", r.PlayCommand())
	faults := r.Protocol.hosts().Replace(r.Faults.String())
	if faults == "" {
		faults = "none"
	}
	part("Faults:", faults)
	part("Overloaded servers, after the faults:", r.overload())
	part("The servers at the end:", strings.Join(r.States, "\n"))
	part("The last events before the failure:", spaceTime(r.lastEvents(reportedEvents), r.Protocol.hosts()))
	return b.String()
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
	const most = 20
	var times []string
	for _, c := range calls[:min(len(calls), most)] {
		times = append(times, c.At.String())
	}
	if len(calls) > most {
		times = append(times, "…")
	}
	return names.Count(len(calls), "operation") + " at " + strings.Join(times, ", ")
}

func indent(text string) string { return "  " + strings.ReplaceAll(text, "\n", "\n  ") }

// A server is overloaded if this many syncs or events wait at the same time.
const (
	manySyncs  = 20
	manyEvents = 100
)

// overload repeats a run in which service didn't resume, and lists the servers that had more to do
// than they could when service was due. The protocol may be correct, but wasteful.
func (r *Result) overload() string {
	from, due := r.plan.limits().DueBy(r.Faults)
	if r.Failure.Judge != Live || r.repeat != nil || !due {
		return ""
	}
	type peak struct {
		count int
		at    time.Duration
	}
	syncs, events := make([]peak, r.Scenario.Servers), make([]peak, r.Scenario.Servers)
	e := r.unchecked().setUp()
	e.world.Observe(sim.ObserverFunc(func(event *sim.Event) {
		if event.At < from || event.Machine < 1 || int(event.Machine) > len(syncs) {
			return
		}
		inbox, running := e.world.Waiting(event.Machine)
		if highest := &syncs[event.Machine-1]; running > highest.count {
			*highest = peak{running, event.At}
		}
		if highest := &events[event.Machine-1]; inbox > highest.count {
			*highest = peak{inbox, event.At}
		}
	}))
	_ = e.run() // the result already has its error
	var b strings.Builder
	for i := range syncs {
		name := r.Protocol.hosts().Of(node.ID(i + 1))
		if syncs[i].count >= manySyncs {
			fmt.Fprintf(&b, "%s at %v: %d syncs under way, which its disk completes one after another\n", name, syncs[i].at, syncs[i].count)
		}
		if events[i].count >= manyEvents {
			fmt.Fprintf(&b, "%s at %v: %d messages and timers in its inbox\n", name, events[i].at, events[i].count)
		}
	}
	return b.String()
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
	if most := 20; len(parts) > most {
		parts = append(parts[:most], "…")
	}
	return strings.Join(parts, ", ")
}

// lowerFirst begins a name with a small letter, unless it is an abbreviation such as TTL.
func lowerFirst(name string) string {
	if len(name) > 1 && name == strings.ToUpper(name) {
		return name
	}
	letters := []rune(name)
	letters[0] = unicode.ToLower(letters[0])
	return string(letters)
}

package narrator

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"quorumlab/internal/text/names"
	"quorumlab/node"
)

// arrange returns the selected events in order, within the limit on lines, and the number of events
// that it had to omit.
func (n *narrator) arrange() (events []Event, omitted int) {
	for _, call := range slices.Sorted(maps.Keys(n.steps)) {
		if e, ok := n.describeStep(n.steps[call]); ok {
			events = append(events, e)
		}
	}
	events = slices.Concat(events, n.events, n.Notes)
	events = slices.Concat(n.faultEvents(events), n.membershipEvents(), events)
	slices.SortStableFunc(events, inOrder)
	events = n.collapsed(events)
	// A long list of faults must not crowd out the explanation.
	faults := slices.DeleteFunc(n.joined(events), func(e Event) bool { return e.Incident == nil || e.Distance > 0 })
	limit := n.MaxLines + max(0, len(faults)-n.MaxLines/3)
	for countLines(n.joined(events)) > limit {
		// Of equally distant events, the oldest is the least likely to matter.
		farthest := 0
		for i, e := range events {
			if e.Distance > events[farthest].Distance {
				farthest = i
			}
		}
		if events[farthest].Distance == 0 {
			break
		}
		omitted += 1 + events[farthest].repeats
		events = slices.Delete(events, farthest, farthest+1)
	}
	return n.joined(events), omitted
}

func inOrder(a, b Event) int { return cmp.Or(cmp.Compare(a.At, b.At), cmp.Compare(a.Call, b.Call)) }

func countLines(events []Event) (lines int) {
	for _, e := range events {
		lines++
		if e.Detail != "" {
			lines += 1 + strings.Count(e.Detail, "\n")
		}
	}
	return lines
}

// minRepetitions is the number of occurrences from which an event is collapsed.
const minRepetitions = 3

// collapsed replaces each series of repeated events by a summary.
func (n *narrator) collapsed(events []Event) (kept []Event) {
	series := make(map[string][]Event)
	for _, e := range events {
		series[e.Key] = append(series[e.Key], e)
	}
	told := make(map[string]bool)
	for _, e := range events {
		switch same := series[e.Key]; {
		case e.Key == "" || len(same) < minRepetitions:
			kept = append(kept, e)
		case !told[e.Key]:
			told[e.Key] = true
			kept = append(kept, n.summaryOf(same)...)
		}
	}
	slices.SortStableFunc(kept, inOrder)
	return kept
}

// summaryOf returns the events that stand for a series. The events of a series may differ in their
// details, such as a term, so the summary claims that the first one recurs only if none of them do.
func (n *narrator) summaryOf(series []Event) []Event {
	first, last := series[0], series[len(series)-1]
	first.plural = ""
	isUniform := true
	for _, e := range series {
		first.Distance = min(first.Distance, e.Distance)
		isUniform = isUniform && e.Text == first.Text && e.Detail == first.Detail
	}
	until := n.Clock(last.At)
	switch {
	case isUniform:
		first.addSentence(fmt.Sprintf("This happens %d times, until %s.", len(series), until))
	case strings.HasPrefix(first.Key, electionPrefix):
		first.Text = fmt.Sprintf("%s is elected %d times%s, until %s.", n.name(n.MachineOf(first.Call)), len(series), n.inTerms(series), until)
	case first.repetition != "":
		first.Detail = strings.TrimSuffix(first.Detail, " "+strings.Join(first.examples, " "))
		first.addSentence(fmt.Sprintf(first.repetition+", until %s.", len(series)-1, until))
		for _, example := range first.examples {
			first.addSentence("In the first attempt, " + example)
		}
	case len(series) == minRepetitions:
		return series
	default:
		first.addSentence(fmt.Sprintf("The timeline omits %d similar events before the last, at %s.", len(series)-2, until))
		first.repeats = len(series) - 2
		return []Event{first, last}
	}
	first.repeats = len(series) - 1
	return []Event{first}
}

// electionPrefix starts the Key of an event that describes only an election.
const electionPrefix = "election of "

// inTerms returns a phrase such as ", first in term 2 and last in term 9" for a series of elections,
// or "" if the protocol has no terms.
func (n *narrator) inTerms(elections []Event) string {
	first, last := inTerm(n.StatusAfter(elections[0].Call)), inTerm(n.StatusAfter(elections[len(elections)-1].Call))
	if first == "" || last == "" {
		return ""
	}
	return ", first" + first + " and last" + last
}

func (e *Event) addSentence(sentence string) {
	if e.Detail != "" {
		e.Detail += " " + sentence
	} else {
		e.Text += " " + sentence
	}
}

// restart is the plural verb for machines that restart.
const restart = "restart"

// joined merges consecutive events in which different machines do the same thing into one sentence,
// at the time of the last. Faults are merged only if they are simultaneous.
func (n *narrator) joined(events []Event) (all []Event) {
	for len(events) > 0 {
		e := events[0]
		machines := []node.ID{e.subject}
		for _, next := range events[1:] {
			isFault := e.Incident != nil || e.plural == restart
			if e.plural == "" || next.plural != e.plural || slices.Contains(machines, next.subject) || isFault && next.At != e.At {
				break
			}
			machines = append(machines, next.subject)
			e.At = next.At
			e.Messages = slices.Concat(e.Messages, next.Messages)
		}
		if len(machines) > 1 {
			slices.Sort(machines)
			e.Text = fmt.Sprintf("%s %s.", n.list(machines), e.plural)
		}
		all = append(all, e)
		events = events[len(machines):]
	}
	return all
}

func format(events []Event, omitted int) (lines []string) {
	if omitted > 0 {
		lines = append(lines, fmt.Sprintf("(%s omitted.)", names.Count(omitted, "other event")))
	}
	for _, e := range events {
		lines = append(lines, Line(e.At, e.Text))
		for detail := range strings.Lines(e.Detail) {
			lines = append(lines, strings.Repeat(" ", len(Line(e.At, "")))+strings.TrimSuffix(detail, "\n"))
		}
	}
	return lines
}

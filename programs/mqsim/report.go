package mqsim

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"quorumlab/internal/server/mqstory"
	"quorumlab/node"
)

const (
	maxListed        = 6 // maximum number of items in a report section
	maxWaitingListed = 3 // maximum number of messages listed per backlog; the first usually blocks the rest
)

// explain turns a finding into a failure report by adding the lifecycles of the affected messages,
// the faults that took effect, and advice.
func (w *wire) explain(f *finding) *node.Violation {
	w.mu.Lock()
	defer w.mu.Unlock()
	headline, details, _ := strings.Cut(f.Detail, "\n")
	lifecycles := w.story().Lines()
	messages := section(f.title, describeMessages(lifecyclesOf(lifecycles, f.bodies)))
	if f.fromUser {
		messages = w.explainUserError(lifecycles, headline)
	}
	faults := w.faults()
	if len(faults) == 1 { // with multiple faults, we cannot tell which was the cause
		headline += "; " + faults[0].text
	}

	report := strings.TrimSpace(headline+"\n"+details) + messages
	report += section("Offsets that moved backwards:", w.rewinds())
	report += section("Faults that took effect:", describeFaults(faults))
	report += adviceSection(w.advise(f, lifecycles))
	return &node.Violation{Invariant: f.Invariant, Detail: report}
}

// explainUserError describes the messages that an error from System.Check refers to. If the error
// contains no number or ID, it describes the messages that are most likely to be relevant.
func (w *wire) explainUserError(lifecycles []mqstory.Line, text string) string {
	id, found := firstIdentifier(text, w.hosts)
	if !found {
		return section("Messages with an unusual history:", describeMessages(unusualMessages(lifecycles)))
	}
	named := namedMessages(lifecycles, text, w.hosts)
	if len(named) == 0 {
		return fmt.Sprintf("\nNo message with the number or ID %s reached the broker.", id) +
			"\nIf the application rejected this request, make System.Request return an error for it."
	}
	return section("Messages that the error refers to:", describeMessages(named))
}

// lifecyclesOf returns the lifecycles of the messages with the given bodies, in the same order as
// bodies.
func lifecyclesOf(lifecycles []mqstory.Line, bodies []string) (chosen []mqstory.Line) {
	for _, body := range bodies {
		i := slices.IndexFunc(lifecycles, func(lifecycle mqstory.Line) bool { return lifecycle.Body == body })
		if i >= 0 && !slices.Contains(chosen, lifecycles[i]) {
			chosen = append(chosen, lifecycles[i])
		}
	}
	return chosen
}

// section formats a report section with a title and at most maxListed items. It returns "" if there
// are no lines.
func section(title string, lines []string) string {
	if len(lines) == 0 {
		return ""
	}
	if len(lines) > maxListed {
		more := fmt.Sprintf("and %d more", len(lines)-maxListed)
		lines = append(lines[:maxListed], more)
	}
	return "\n" + title + "\n  " + strings.Join(lines, "\n  ")
}

func describeMessages(lifecycles []mqstory.Line) []string {
	var lines []string
	for _, lifecycle := range lifecycles {
		if lifecycle.Deliveries == 0 {
			lines = append(lines, lifecycle.Text+", never delivered")
		} else {
			lines = append(lines, lifecycle.Text)
		}
	}
	return lines
}

// describeFaults returns one line for each distinct fault. It merges repeated faults, such as the
// exits of a program that publishes one message each time it starts.
func describeFaults(faults []*entry) []string {
	var firsts []*entry
	counts := map[string]int{}
	for _, f := range faults {
		counts[f.text]++
		if counts[f.text] == 1 {
			firsts = append(firsts, f)
		}
	}
	var lines []string
	for _, f := range firsts {
		line := fmt.Sprintf("%v: %s", f.at.Round(ms), f.text)
		if n := counts[f.text]; n > 1 {
			line += fmt.Sprintf(" (first of %d occurrences)", n)
		}
		lines = append(lines, line)
	}
	return lines
}

func (w *wire) faults() []*entry {
	var faults []*entry
	for _, e := range w.journal {
		if e.kind == faultEntry {
			faults = append(faults, e)
		}
	}
	return faults
}

// story groups the recorded events by message, to produce the lifecycle of each message. It is
// called only at the end of the run, when we know which frames were lost in transit.
func (w *wire) story() *mqstory.Story {
	story := new(mqstory.Story)
	for _, e := range w.journal {
		switch e.kind {
		case stepEntry:
			story.Add(e.Event)
		case faultEntry:
			for _, body := range e.bodies {
				story.Note(body, "("+e.text+")")
			}
		case writeEntry, noteEntry:
			for _, body := range e.bodies {
				story.Note(body, e.text)
			}
		}
	}
	return story
}

// unusualMessages returns the messages for which a step failed or was repeated. Stuck messages come
// first, sorted by descending number of deliveries, which puts a poison message at the top.
func unusualMessages(lifecycles []mqstory.Line) []mqstory.Line {
	var stuck, ended []mqstory.Line
	for _, lifecycle := range lifecycles {
		switch {
		case !lifecycle.Unusual:
		case lifecycle.Ended:
			ended = append(ended, lifecycle)
		default:
			stuck = append(stuck, lifecycle)
		}
	}
	mostDeliveriesFirst := func(a, b mqstory.Line) int { return cmp.Compare(b.Deliveries, a.Deliveries) }
	slices.SortStableFunc(stuck, mostDeliveriesFirst)
	slices.SortStableFunc(ended, mostDeliveriesFirst)
	return append(stuck, ended...)
}

// namedMessages returns the messages that an error from System.Check refers to, with unusual
// messages first. For "order 17 was charged twice", it returns the messages whose bodies contain
// 17.
func namedMessages(lifecycles []mqstory.Line, errorText string, hosts []string) []mqstory.Line {
	id, found := firstIdentifier(errorText, hosts)
	if !found {
		return nil
	}
	// Match the ID together with its context, such as `"id":17}`. Adjacent digits are not allowed,
	// so 17 does not match 170.
	withContext := regexp.MustCompile(`(^|\PN{1,12})` + regexp.QuoteMeta(id) + `(\PN|$)`)
	counts := map[string]int{}
	for _, lifecycle := range lifecycles {
		for _, match := range withContext.FindAllString(lifecycle.Body, -1) {
			counts[match]++
		}
	}
	// If the ID appears with the same surrounding text in most message bodies, as in
	// `"version":1,`, it is a constant rather than a message ID. With only a few messages, we
	// cannot tell.
	tooFewToTell := len(counts) == 1 && len(lifecycles) <= 3
	identifies := func(match string) bool {
		return tooFewToTell || counts[match] <= max(1, len(lifecycles)*3/4)
	}

	var unusual, ordinary []mqstory.Line
	for _, lifecycle := range lifecycles {
		matches := withContext.FindAllString(lifecycle.Body, -1)
		switch {
		case !slices.ContainsFunc(matches, identifies):
		case lifecycle.Unusual:
			unusual = append(unusual, lifecycle)
		default:
			ordinary = append(ordinary, lifecycle)
		}
	}
	return append(unusual, ordinary...)
}

// identifier matches numbers and words that contain digits, such as 17, order-17 or a UUID.
var identifier = regexp.MustCompile(`[\pL\pN-]*\pN[\pL\pN-]*`)

// firstIdentifier returns the first identifier in text, skipping host names such as billing2. It
// ignores later identifiers, which are often counts.
func firstIdentifier(text string, hosts []string) (id string, found bool) {
	for _, id := range identifier.FindAllString(text, -1) {
		if !slices.Contains(hosts, id) {
			return id, true
		}
	}
	return "", false
}

package mqstory

import (
	"cmp"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"unicode/utf8"

	"quorumlab/internal/text/names"
)

// Story collects a timeline for each message. It is safe for concurrent use, and the zero value is
// ready to use.
type Story struct {
	mu        sync.Mutex
	timelines []*timeline // ordered by first event
	byBody    map[string]*timeline
	records   map[partition]map[int64]string // bodies of the delivered Kafka records, keyed by offset
	commits   map[partition][2]int64         // each group's latest and previous committed offsets
	// the events in each open Kafka transaction, each with its message body in the text field
	open     map[string][]step
	unknowns int // number of UnknownTag events
}

type partition struct {
	group, topic string
	index        int32
}

type timeline struct {
	body  string
	steps []step
}

// step is one timeline entry. It is an event or, if Event.Step is zero, a free-form note.
type step struct {
	Event
	text string
}

func (s *Story) timeline(body string) *timeline {
	if s.byBody == nil {
		s.byBody = map[string]*timeline{}
		s.records = map[partition]map[int64]string{}
		s.commits = map[partition][2]int64{}
		s.open = map[string][]step{}
	}
	if s.byBody[body] == nil {
		s.byBody[body] = &timeline{body: body}
		s.timelines = append(s.timelines, s.byBody[body])
	}
	return s.byBody[body]
}

// Add adds an event to the timeline of each message that it affects.
func (s *Story) Add(e Event) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, body := range s.concerned(e) {
		t := s.timeline(body)
		t.steps = append(t.steps, step{Event: e})
		if e.Transaction != "" && !e.Lost && (e.Step == Published || e.Step == Committed) {
			s.open[e.Transaction] = append(s.open[e.Transaction], step{e, body})
		}
	}
	switch p := (partition{e.Group, e.Place, e.Partition}); {
	case e.Step == UnknownTag:
		s.unknowns++
	case e.Step == Concluded || e.Step == Aborted: // the transaction has ended at the broker, even if the response was lost
		for _, x := range s.open[e.Transaction] {
			if p := (partition{x.Group, x.Place, x.Partition}); x.Step == Committed && e.Step == Aborted {
				s.commits[p] = [2]int64{s.commits[p][1], s.commits[p][1]}
			}
		}
		delete(s.open, e.Transaction)
	case e.Lost || s.byBody == nil:
	case e.Step == Delivered && s.records[p] == nil:
		s.records[p] = map[int64]string{e.Offset: e.Body}
	case e.Step == Delivered:
		s.records[p][e.Offset] = e.Body
	case e.Step == Committed:
		s.commits[p] = [2]int64{e.Offset, s.commits[p][0]}
	case e.Step == CommitRefused:
		s.commits[p] = [2]int64{s.commits[p][1], s.commits[p][1]}
	}
}

// Concerned returns the bodies of the messages that an event affects. An offset commit affects the
// delivered records that its group had not already committed, so the result may be empty.
func (s *Story) Concerned(e Event) []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.concerned(e)
}

func (s *Story) concerned(e Event) (bodies []string) {
	commits := s.commits[partition{e.Group, e.Place, e.Partition}]
	from := commits[0]
	switch e.Step {
	case UnknownTag:
		return nil
	case Concluded, Aborted:
		for _, x := range s.open[e.Transaction] {
			bodies = append(bodies, x.text)
		}
		slices.Sort(bodies)
		return slices.Compact(bodies)
	case CommitRefused:
		from = commits[1]
	case Committed:
	default:
		return []string{e.Body}
	}
	records := s.records[partition{"", e.Place, e.Partition}]
	for _, offset := range slices.Sorted(maps.Keys(records)) {
		if offset >= from && offset < e.Offset {
			bodies = append(bodies, records[offset])
		}
	}
	return bodies
}

// Note adds an application-level step, such as "written", to a message's timeline.
func (s *Story) Note(body, text string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	t := s.timeline(body)
	t.steps = append(t.steps, step{text: text})
}

// Fault adds a note, such as "broker restarted", to the timeline of every message that is still in
// flight.
func (s *Story) Fault(text string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, t := range s.timelines {
		if !t.ended() {
			t.steps = append(t.steps, step{text: "(" + text + ")"})
		}
	}
}

func (t *timeline) ended() bool {
	for _, last := range slices.Backward(t.steps) {
		if last.Step != 0 && last.Step != Concluded {
			return !last.Lost && (last.Step == Acknowledged || last.Step == Rejected || last.Step == Committed || last.Step == Delivered && last.Unanswered)
		}
	}
	return false
}

// words maps each step in a message's lifecycle to two descriptions: the normal one, and the one
// used if the connection broke before the step's frame arrived.
var words = map[Step][2]string{
	Published:     {"published", "publish lost"},
	Confirmed:     {"confirmed", "confirmation lost"},
	Refused:       {"rejected by the broker", "broker's rejection lost"},
	Returned:      {"returned as unroutable", "return lost"},
	Delivered:     {"delivered", "delivery lost"},
	Acknowledged:  {"acknowledged", "acknowledgement lost"},
	Requeued:      {"requeued", "requeue lost"},
	Rejected:      {"rejected", "rejection lost"},
	Abandoned:     {"left unacknowledged"},
	Committed:     {"offset committed", "commit lost"},
	Concluded:     {"transaction committed", "transaction committed, response lost"},
	Aborted:       {"transaction aborted", "transaction aborted, response lost"},
	CommitRefused: {"commit rejected", "commit rejected"},
}

// format formats a message's timeline as a single line. It also reports whether the timeline is
// unusual, for example because a step was repeated or failed; see [Line].
func (t *timeline) format() (line string, unusual bool) {
	places := map[string]bool{}
	for _, s := range t.steps {
		places[s.Place] = true
	}
	delete(places, "")
	var parts []string
	seen, lost := map[string]bool{}, map[string]bool{}
	for i, s := range t.steps {
		text := s.text
		switch {
		case s.Step == Abandoned && lost[s.Place]: // redundant after a lost delivery
			continue
		// the commit did not take effect
		case s.Step == Committed && i+1 < len(t.steps) && t.steps[i+1].Step == CommitRefused:
			continue
		case s.Lost:
			text = words[s.Step][1]
		case s.Step != 0:
			text = words[s.Step][0]
		}
		lost[s.Place] = s.Lost && s.Step == Delivered
		if s.Place != "" && len(places) > 1 {
			text += " [" + Quote(s.Place) + "]"
		}
		again := seen[text] && (s.Step == Published || s.Step == Delivered || s.Step == 0 && !strings.HasPrefix(text, "("))
		seen[text] = true
		if again {
			text += " again"
		}
		if s.Unanswered && s.Step == Published {
			text += " without confirmation"
		} else if s.Unanswered {
			text += " without acknowledgement"
		}
		parts = append(parts, text)
		unusual = unusual || again || s.Lost || strings.HasPrefix(text, "(") || s.Step == Refused || s.Step == Requeued || s.Step == Rejected
	}
	if n := len(parts); n > 50 { // abbreviate a retry loop
		parts = slices.Replace(parts, 30, n-10, fmt.Sprintf("(%d more steps)", n-40))
	}
	return Quote(t.body) + " " + strings.Join(parts, ", "), unusual || !t.ended()
}

var plain = regexp.MustCompile(`^[\w.:/-]{1,60}$`)

// Quote returns a message body or name in a form that is safe to print on a terminal, truncating it
// if it is long.
func Quote(text string) string {
	const maxRunes = 200 // JSON bodies often differ only near the end
	if plain.MatchString(text) {
		return text
	} else if utf8.RuneCountInString(text) > maxRunes {
		return names.Quote(text, maxRunes)
	} else if strconv.CanBackquote(text) && strings.Contains(text, `"`) {
		return "`" + text + "`"
	}
	return strconv.Quote(text)
}

// Line returns the formatted timeline of the message with the given body.
func (s *Story) Line(body string) string {
	s.mu.Lock()
	defer s.mu.Unlock()
	line, _ := cmp.Or(s.byBody[body], &timeline{body, []step{{text: "never reached the broker"}}}).format()
	return line
}

// Lines returns the timeline of every message, ordered by first event.
func (s *Story) Lines() (all []Line) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, t := range s.timelines {
		text, unusual := t.format()
		deliveries := slices.DeleteFunc(slices.Clone(t.steps), func(s step) bool { return s.Step != Delivered || s.Lost })
		all = append(all, Line{t.body, text, unusual, t.ended(), len(deliveries)})
	}
	return all
}

// Line is the formatted timeline of one message. Unusual is true if a step was repeated or failed,
// or if the message is still in flight.
type Line struct {
	Body, Text     string
	Unusual, Ended bool
	Deliveries     int
}

// maxLines is the maximum number of messages that String includes.
const maxLines = 50

// String returns one line per message. If there are too many messages, it includes only the unusual
// ones.
func (s *Story) String() string {
	var all, odd []string
	for _, t := range s.Lines() {
		all = append(all, t.Text)
		if t.Unusual {
			odd = append(odd, t.Text)
		}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(all) > maxLines {
		odd = odd[:min(len(odd), maxLines)]
		all = append(odd, fmt.Sprintf("%d other messages are not shown", len(all)-len(odd)))
	}
	if s.unknowns > 0 {
		all = append(all, fmt.Sprintf("consumers settled unknown delivery tags (%d)", s.unknowns))
	}
	return strings.Join(all, "\n")
}

package consistency

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"

	"quorumlab/linearizability"
)

// Operation holds the fields that are common to all operation types in this package.
type Operation struct {
	Client       string
	Call, Return int64 // Return is ignored if the outcome is unknown
	Outcome      linearizability.Outcome
	// Line is the line number of the call in the source file. If it is 0, messages identify the
	// operation by its call time instead.
	Line int
}

func (o *Operation) ok() bool     { return o.Outcome == linearizability.OutcomeOK }
func (o *Operation) failed() bool { return o.Outcome == linearizability.OutcomeFailed }

// end returns the time by which o had definitely taken effect, or math.MaxInt64 if it did not
// succeed.
func (o *Operation) end() int64 {
	if !o.ok() {
		return math.MaxInt64
	}
	return o.Return
}

// origin returns a phrase that identifies o in a message, such as "by client 1 (called on line 3)".
func (o *Operation) origin() string {
	if o.Line == 0 {
		return fmt.Sprintf("by client %s (called at %d)", o.Client, o.Call)
	}
	return fmt.Sprintf("by client %s (called on line %d)", o.Client, o.Line)
}

// Report contains the verdict on a history and the anomalies that were found.
type Report struct {
	Verdict linearizability.Verdict
	// Unexamined describes what the history could not verify. If the verdict is VerdictUnknown, it
	// gives the reason.
	Unexamined string
	// Anomalies holds one example of each kind of anomaly that was found.
	Anomalies []Anomaly
	// Counts holds informational statistics about the history.
	Counts []Count
	// StableLatencies is set by [EventualSet]. For each element that was read and not lost, it
	// holds the time from the element's acknowledgement or first appearance until the last read
	// that missed it. The slice is sorted.
	StableLatencies []int64
}

// Count is a named statistic.
type Count struct {
	Name   string
	Number int
}

// Anomaly describes one kind of violation, with the number of occurrences and the first example.
type Anomaly struct {
	Name  string // Jepsen's name for the anomaly, if it has one
	Count int
	Text  string
	// Operations lists the history indexes of the operations that Text mentions.
	Operations []int
	Element    string // the affected set element, if the anomaly involves only one
}

// add records an anomaly and returns it, so that the caller can add details. Only the first
// occurrence of each kind is described; for later occurrences, add increments the count and returns
// a dummy value.
func (r *Report) add(name string, operations []int, format string, values ...any) *Anomaly {
	r.Verdict = linearizability.VerdictViolation
	if i := slices.IndexFunc(r.Anomalies, func(a Anomaly) bool { return a.Name == name }); i >= 0 {
		r.Anomalies[i].Count++
		return new(Anomaly)
	}
	r.Anomalies = append(r.Anomalies, Anomaly{Name: name, Count: 1, Text: fmt.Sprintf(format, values...), Operations: operations})
	return &r.Anomalies[len(r.Anomalies)-1]
}

// undecided changes an ok verdict to unknown and records the reason. It leaves other verdicts
// unchanged.
func (r *Report) undecided(format string, values ...any) {
	if r.Verdict == linearizability.VerdictOK {
		r.Verdict, r.Unexamined = linearizability.VerdictUnknown, fmt.Sprintf(format, values...)
	}
}

// qualify attaches a caveat to an ok verdict.
func (r *Report) qualify(text string) {
	if r.Verdict == linearizability.VerdictOK {
		r.Unexamined = strings.TrimPrefix(r.Unexamined+"; "+text, "; ")
	}
}

// qualifyFinalReads adds a caveat if any final reads received no response, since their servers may
// never have caught up.
func qualifyFinalReads[T any](r *Report, h []T, isUnanswered func(*T) bool) {
	n := 0
	for i := range h {
		if isUnanswered(&h[i]) {
			n++
		}
	}
	if n > 0 {
		r.qualify(sprintCount(n, "final read", "final reads") + " received no response")
	}
}

// sortedBy returns the indexes of list, stably sorted by the given time function.
func sortedBy[T any](list []T, time func(*T) int64) []int {
	order := make([]int, len(list))
	for i := range order {
		order[i] = i
	}
	slices.SortStableFunc(order, func(a, b int) int { return cmp.Compare(time(&list[a]), time(&list[b])) })
	return order
}

// groupBy groups the indexes in order by key. The groups are returned in order of first appearance.
func groupBy(order []int, key func(i int) string) (groups [][]int) {
	indexes := make(map[string]int)
	for _, i := range order {
		index, known := indexes[key(i)]
		if !known {
			index, indexes[key(i)] = len(groups), len(groups)
			groups = append(groups, nil)
		}
		groups[index] = append(groups[index], i)
	}
	return groups
}

// inKey returns a phrase that names key in a message, or "" if the key is empty.
func inKey(key string) string {
	if key == "" {
		return ""
	}
	return fmt.Sprintf(" for key %q", key)
}

// sprintCount formats n followed by the singular or plural phrase, as appropriate.
func sprintCount(n int, one, many string) string {
	if n == 1 {
		return "1 " + one
	}
	return fmt.Sprint(n, " ", many)
}

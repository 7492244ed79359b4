package promise

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"

	"quorumlab/linearizability"
)

// Operation is what the operations of all promises have in common.
type Operation struct {
	Client       string
	Call, Return int64 // Return is ignored if the outcome is unknown
	Outcome      linearizability.Outcome
	// Line is the line of the call in a file. If it is 0, texts give the time of the call.
	Line int
}

func (o *Operation) ok() bool     { return o.Outcome == linearizability.OutcomeOK }
func (o *Operation) failed() bool { return o.Outcome == linearizability.OutcomeFailed }

// end returns when the operation had certainly taken effect, or the end of time.
func (o *Operation) end() int64 {
	if !o.ok() {
		return math.MaxInt64
	}
	return o.Return
}

// origin identifies an operation in a sentence, such as "of client 1 (called in line 3)".
func (o *Operation) origin() string {
	if o.Line == 0 {
		return fmt.Sprintf("of client %s (called at %d)", o.Client, o.Call)
	}
	return fmt.Sprintf("of client %s (called in line %d)", o.Client, o.Line)
}

// Report is the verdict on a history.
type Report struct {
	Verdict linearizability.Verdict
	// Unexamined says what the history doesn't show. With VerdictUnknown, it is the reason.
	Unexamined string
	// Anomalies has one example of each kind.
	Anomalies []Anomaly
	// Counts describe the history. They are no errors.
	Counts []Count
	// StableLatencies has, for each element of an eventual set that was not lost, the time
	// from its acknowledgement or first appearance until no read missed it. It is sorted.
	StableLatencies []int64
}

// Count is a number with its name.
type Count struct {
	Name   string
	Number int
}

// Anomaly is a kind of error, with its first example.
type Anomaly struct {
	Name  string // as in Jepsen, if it has one there
	Count int
	Text  string
	// Operations are the indices of the operations that Text mentions.
	Operations []int
	Element    string // of a set, if the error concerns only one
}

// add notes an error. Only the first of its kind is described, and the caller may complete it.
func (r *Report) add(name string, operations []int, format string, values ...any) *Anomaly {
	r.Verdict = linearizability.VerdictViolation
	if i := slices.IndexFunc(r.Anomalies, func(a Anomaly) bool { return a.Name == name }); i >= 0 {
		r.Anomalies[i].Count++
		return new(Anomaly)
	}
	r.Anomalies = append(r.Anomalies, Anomaly{Name: name, Count: 1, Text: fmt.Sprintf(format, values...), Operations: operations})
	return &r.Anomalies[len(r.Anomalies)-1]
}

// undecided notes why the verdict can't be ok. A violation remains one.
func (r *Report) undecided(format string, values ...any) {
	if r.Verdict == linearizability.VerdictOK {
		r.Verdict, r.Unexamined = linearizability.VerdictUnknown, fmt.Sprintf(format, values...)
	}
}

// qualify notes what an ok leaves open.
func (r *Report) qualify(text string) {
	if r.Verdict == linearizability.VerdictOK {
		r.Unexamined = strings.TrimPrefix(r.Unexamined+"; "+text, "; ")
	}
}

// qualifyFinalReads notes the final reads without an answer, whose servers may never have caught up.
func qualifyFinalReads[T any](r *Report, h []T, isUnanswered func(*T) bool) {
	n := 0
	for i := range h {
		if isUnanswered(&h[i]) {
			n++
		}
	}
	if n > 0 {
		r.qualify(sprintCount(n, "final read", "final reads") + " had no answer")
	}
}

// sortedBy returns the indices of a list in the order of a time.
func sortedBy[T any](list []T, time func(*T) int64) []int {
	order := make([]int, len(list))
	for i := range order {
		order[i] = i
	}
	slices.SortStableFunc(order, func(a, b int) int { return cmp.Compare(time(&list[a]), time(&list[b])) })
	return order
}

// groupBy splits indices by a key. The groups are in the order of their first members.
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

// inKey returns the words that name a key, if there is one.
func inKey(key string) string {
	if key == "" {
		return ""
	}
	return fmt.Sprintf(" in key %q", key)
}

// sprintCount returns a number with the words that fit it.
func sprintCount(n int, one, many string) string {
	if n == 1 {
		return "1 " + one
	}
	return fmt.Sprint(n, " ", many)
}

package linearizability

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"
)

// Explanation identifies the incorrect response in a violation, and the reason that it is
// incorrect.
type Explanation struct {
	// Wrong is the operation whose response is incorrect. Wrong.Outcome is zero if no explanation
	// was found.
	Wrong Operation
	// Instead lists the responses that would have been correct, formatted as in history files.
	Instead []string
	// Because lists up to two operations that returned before Wrong was called and that rule out
	// its response. Had they been absent or returned later, the response could have been correct.
	Because []Operation
	// Unseen reports whether Wrong returned a value that no operation ever wrote.
	Unseen bool
	// Failed is an operation that would explain the response if it had taken effect, but that was
	// reported to its client as having no effect. Failed.Outcome is zero if there is no such
	// operation.
	Failed Operation
	// OfCore reports whether the explanation considers only the reduced counterexample in
	// Report.Core, in which case it may not hold for the whole history.
	OfCore bool

	report     *Report
	otherRead  *Operation // a concurrent read that contradicts Wrong; see disagreeingRead
	unwritten  bool       // the returned value was written only later, or only by failed operations
	incomplete bool       // whether the Instead field may omit some correct responses
}

// These limits bound the cost of explaining a violation, which rechecks the counterexample once per
// alternative response. If the counterexample has more than largeCore operations, we consider only
// the last response, which completed the violation, and the operations just before it.
const (
	largeCore      = 30
	maxCandidates  = 20
	explainingTime = 2 * time.Second
)

// Explain identifies the incorrect response in r.Core, the counterexample for a violation. Among
// the operations that cannot extend r.Order, the longest valid partial order, it picks the last for
// which a different response would make the counterexample valid. It returns the zero Explanation
// if it finds no such operation within its time limit. The explanation holds for the whole history
// unless [Explanation.OfCore] is set.
func (r *Report) Explain() Explanation {
	e := r.explainCore()
	if e.Wrong.Outcome == 0 || r.whole.len() == 0 {
		return e
	}
	e = r.inWhole(e)
	e.otherRead = r.disagreeingRead(&e)
	if r.whole.len() <= maxWhole && r.whole.history().hasConcurrentAppends() {
		e.incomplete = true // each order produces a different text, and the candidates cover only some orders
	}
	return e
}

// hasConcurrentAppends reports whether two appends that may have taken effect overlap in time.
func (h History) hasConcurrentAppends() bool {
	appends := h.without(func(i int) bool {
		_, isAppend := h[i].Input.(Append)
		return !isAppend || h[i].Outcome == OutcomeFailed
	})
	appends.sortByCall()
	for i := 1; i < len(appends); i++ {
		previous := appends[i-1]
		if previous.Outcome == OutcomeUnknown || appends[i].Call <= previous.Return {
			return true
		}
	}
	return false
}

// isPossible reports whether op's output has a type that the model could return for its input.
func (r *Report) isPossible(op Operation) bool {
	if isWide(op.Output) {
		return true
	}
	return !op.isAckOnly() && op.validate() == nil && r.model.accepts(op) == nil
}

func (r *Report) explainCore() Explanation {
	if r.Verdict != VerdictViolation || len(r.Core) > maxExplained || r.Core.unknown() > maxUnknown {
		return Explanation{}
	}
	clock := startBudget(explainingTime)
	explains := func(h History) bool {
		if r.Sequential {
			verdict, _ := r.model.searchSequential(h, startBudget(clock.share(maxCandidates)))
			return verdict == VerdictOK
		}
		return r.model.decide(r.model.normalize(h), clock.share(maxCandidates)) == VerdictOK
	}
	fits := func(i int, change func(op *Operation)) bool {
		h := slices.Clone(r.Core)
		change(&h[i])
		return explains(h)
	}
	answered := r.responsesLatestFirst()
	// Blame only operations that Report.String also lists as having a wrong response, so that the
	// two agree.
	if r.Order != nil {
		blamed := r.afterOrder()
		answered = slices.DeleteFunc(answered, func(i int) bool { return !slices.Contains(blamed, i) })
	}
	candidates := r.candidates()
	if len(r.Core) > largeCore {
		answered = answered[:min(len(answered), 1)]
	}
	for _, wrong := range answered {
		e := Explanation{Wrong: r.Core[wrong], report: r}
		for _, answer := range candidates {
			changed := e.Wrong
			changed.Output = answer
			if answer != e.Wrong.Output && r.isPossible(changed) && fits(wrong, func(op *Operation) { op.Output = answer }) {
				e.Instead = append(e.Instead, formatValue(answer))
			}
		}
		if len(e.Instead) == 0 {
			continue
		}
		e.Unseen = r.unseen(e.Wrong.Output)
		if e.Unseen {
			return e
		}
		earlier := r.before(&e.Wrong)
		for _, i := range earlier {
			// Delaying an operation changes only the real-time order, which sequential consistency
			// ignores.
			isCandidate := !r.Sequential && len(e.Because) < 2 && !r.Core[i].writesValue(e.Wrong.Output)
			if isCandidate && fits(i, func(op *Operation) { op.Return = e.Wrong.Return }) {
				e.Because = append(e.Because, r.Core[i])
			}
		}
		for _, i := range earlier { // if delaying an earlier operation does not make the response valid, try removing one
			if len(e.Because) == 0 && explains(r.Core.without(func(j int) bool { return j == i })) {
				e.Because = append(e.Because, r.Core[i])
			}
		}
		return e
	}
	return Explanation{}
}

// responsesLatestFirst returns the indexes of the operations in r.Core that returned a result,
// sorted by descending return time.
func (r *Report) responsesLatestFirst() []int {
	var answered []int
	for i := range r.Core {
		if r.Core[i].Outcome == OutcomeOK && !r.Core[i].isAckOnly() {
			answered = append(answered, i)
		}
	}
	slices.SortStableFunc(answered, func(a, b int) int { return cmp.Compare(r.Core[b].Return, r.Core[a].Return) })
	return answered
}

// before returns the indexes of up to largeCore completed operations in the counterexample r.Core
// that must precede op, latest first. Under sequential consistency, only operations by the same
// client qualify.
func (r *Report) before(op *Operation) []int {
	var all []int
	for i := range r.Core {
		o := &r.Core[i]
		if o.Outcome == OutcomeOK && o.Return < op.Call && (!r.Sequential || o.Client == op.Client) {
			all = append(all, i)
		}
	}
	slices.SortStableFunc(all, func(a, b int) int { return cmp.Compare(r.Core[b].Return, r.Core[a].Return) })
	return all[:min(len(all), largeCore)]
}

// candidates returns up to maxCandidates responses to try in place of an incorrect one. They
// include the values that occur in the counterexample, and the model's responses in the states
// reached by replaying r.Order.
func (r *Report) candidates() []any {
	all := []any{nil, false, true}
	add := func(answer any) {
		if !slices.Contains(all, answer) && len(all) < maxCandidates {
			all = append(all, answer)
		}
	}
	for i := range r.Core {
		switch in := r.Core[i].Input.(type) {
		case Write:
			add(in.Value)
		case CompareAndSwap:
			add(in.New)
		case Append: // a read returns the concatenation, not a single appended value
		default:
			if value, has := text(in); has {
				add(value)
			}
		}
	}
	states := []any{r.model.initial}
	for _, i := range r.Order {
		state, _ := r.model.apply(states[len(states)-1], r.Core[i].Input)
		states = append(states, state)
	}
	// Start with the state after the longest valid order, which is the most likely to yield the
	// correct response.
	for _, state := range slices.Backward(states) {
		for i := range r.Core {
			_, answer := r.model.apply(state, r.Core[i].Input)
			add(answer)
		}
	}
	return all
}

// unseen reports whether value is a string or register value that no operation in the
// counterexample r.Core wrote. It returns false for the initial value, and for custom models.
func (r *Report) unseen(value any) bool {
	_, isText := value.(string)
	_, isNumber := value.(int64)
	_, isCommand := r.Core[0].Input.(Command) // a custom model's responses need not be written values
	isRegisterValue := isNumber && r.model.registers
	isWritable := isText || isRegisterValue
	if !isWritable || value == r.model.initial || isCommand {
		return false
	}
	return !slices.ContainsFunc(r.Core, func(op Operation) bool { return op.writesValue(value) })
}

// writesValue reports whether o's input supplies value. For an Append, it reports whether value
// contains the appended string.
func (o *Operation) writesValue(value any) bool {
	switch in := o.Input.(type) {
	case Write:
		return in.Value == value
	case CompareAndSwap:
		return in.New == value
	case Append:
		text, isText := value.(string)
		return isText && strings.Contains(text, in.Value)
	}
	text, has := text(o.Input)
	return has && text == value
}

// String returns the explanation as a few sentences, or "" if no explanation was found.
func (e Explanation) String() string {
	return e.text(func(client int) string { return "client " + e.report.Client(client) }, operationsBelow, true)
}

// Describe is like String, but uses the given names instead of the client numbers, and does not
// assume that a list of operations follows the text.
func (e Explanation) Describe(clients map[int]string) string {
	return e.text(func(client int) string { return clients[client] }, "a subset of the history", true)
}

const operationsBelow = "the operations below"

// text is like String, but takes the clients' names and a phrase that refers to the core. A slide
// omits the times, because its axis has no scale.
func (e Explanation) text(clientName func(int) string, core string, withTimes bool) string {
	if e.Wrong.Outcome == 0 {
		return ""
	}
	spansKeys := e.report != nil && e.report.Sequential && e.report.hasManyObjects()
	name := func(op *Operation) string {
		if spansKeys && op.Key != "" {
			return fmt.Sprintf("%v of key %q by %s", op.Input, op.Key, clientName(op.Client))
		}
		return fmt.Sprintf("%v by %s", op.Input, clientName(op.Client))
	}
	at := func(t int64) string {
		if !withTimes {
			return ""
		}
		return " at " + e.report.Time(t)
	}
	called, had := "", "had already"
	if withTimes {
		called, had = ", called"+at(e.Wrong.Call)+",", "had"
	}
	var text strings.Builder
	the := "The"
	if e.OfCore {
		the = "Considering only " + core + ", the"
	}
	fmt.Fprintf(&text, "%s %s%s returned %s. ", the, name(&e.Wrong), called, e.Wrong.Answer())
	there := ""
	if e.Wrong.Key != "" {
		there = fmt.Sprintf(" to key %q", e.Wrong.Key)
	}
	if e.Unseen {
		fmt.Fprintf(&text, "No operation wrote that value%s. ", there)
	}
	switch {
	case e.unwritten && e.Failed.Outcome != 0:
		fmt.Fprintf(&text, "The %s tried to write that value, but was reported as failed%s. ",
			name(&e.Failed), at(e.Failed.Return))
	case e.unwritten:
		fmt.Fprintf(&text, "That value had not yet been written%s. ", there)
	}
	if len(e.Instead) == 0 {
		return strings.TrimSpace(text.String())
	}
	failedWrite := ""
	if !e.unwritten && e.Failed.Outcome != 0 {
		failedWrite = fmt.Sprintf(" The response would be correct if the %s had taken effect, but that operation was reported as failed%s.",
			name(&e.Failed), at(e.Failed.Return))
	}
	if e.OfCore { // the responses that would suit the core may be wrong in the whole history
		return text.String() + "No order explains that response." + failedWrite
	}
	subject := "It"
	if e.unwritten && e.Failed.Outcome != 0 { // the previous sentence is about the failed write
		subject = "The " + name(&e.Wrong)
	}
	fmt.Fprintf(&text, "%s should have returned %s", subject, strings.Join(e.Instead, " or "))
	because := e.Because
	if e.otherRead != nil {
		because = nil
		fmt.Fprintf(&text,
			", as the %s did. The two reads must agree, because all earlier writes had completed before either read began",
			name(e.otherRead))
	} else if e.incomplete {
		text.WriteString(", for example")
	}
	if spansKeys { // no single earlier operation determines the response
		because = nil
		text.WriteString(", given the other responses and each client's order")
	}
	for i := range because {
		op := &because[i]
		word := "because"
		if i > 0 {
			word = "and"
		}
		fmt.Fprintf(&text, ", %s the %s %s returned %s%s", word, name(op), had, op.Answer(), at(op.Return))
	}
	text.WriteString(".")
	return text.String() + failedWrite
}

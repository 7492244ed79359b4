package linearizability

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"
)

// Explanation says which answer of a violation is wrong, and why.
type Explanation struct {
	// Wrong is the operation with the wrong answer. Its outcome is 0 if there is no
	// explanation.
	Wrong Operation
	// Instead contains the answers that would have been right, as in history files.
	Instead []string
	// Because contains up to two operations that had returned before Wrong was called.
	// Without them, or if they had been later, the answer could have been right.
	Because []Operation
	// Unseen means that no operation gave the service the value of the answer.
	Unseen bool
	// Failed is an operation that accounts for the answer, although its client was told
	// that it had no effect. Its outcome is 0 if there is none.
	Failed Operation
	// OfCore means that the explanation counts only the operations of the core. It may not
	// be true of the whole history.
	OfCore bool

	report     *Report
	otherRead  *Operation // see disagreeingRead
	unwritten  bool       // the value of the answer was written only later, or by operations that failed
	incomplete bool       // there may be more right answers
}

// Limits for an explanation. Each candidate needs a search of the core. In a large core,
// only the last answer and the last operations before it are considered, because this
// answer completed the violation.
const (
	largeCore      = 30
	maxCandidates  = 20
	explainingTime = 2 * time.Second
)

// Explain finds the wrong answer in the core of a violation. Of the answers that can't
// follow the Order, it is the last that would make the core correct if it were another one.
// There is no explanation if finding it takes too long. What it says is true of the whole
// history, unless its text says that it counts only the core.
func (r *Report) Explain() Explanation {
	e := r.explainCore()
	if e.Wrong.Outcome == 0 || r.whole.len() == 0 {
		return e
	}
	e = r.inWhole(e)
	e.otherRead = r.disagreeingRead(&e)
	return e
}

// isPossible reports whether an operation has an answer of the right type.
func (r *Report) isPossible(op Operation) bool {
	return isWide(op.Output) || !op.isAckOnly() && op.validate() == nil && r.model.accepts(op) == nil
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
	if r.Order != nil { // blame only what the table blames, or the report would contradict itself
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
			if !r.Sequential && len(e.Because) < 2 && !r.Core[i].writesValue(e.Wrong.Output) && fits(i, func(op *Operation) { op.Return = e.Wrong.Return }) {
				e.Because = append(e.Because, r.Core[i])
			}
		}
		for _, i := range earlier { // if the order doesn't matter, the operation itself does
			if len(e.Because) == 0 && explains(r.Core.without(func(j int) bool { return j == i })) {
				e.Because = append(e.Because, r.Core[i])
			}
		}
		return e
	}
	return Explanation{}
}

// responsesLatestFirst returns the operations of the core that have an answer, the latest first.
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

// before returns the last answered operations of the core that must come before another
// one, the latest first. In sequential consistency, only the order of one client counts.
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

// candidates returns possible answers: the values in the core, and what the model
// answers after the operations that could be ordered.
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
		case Append: // a read returns all of them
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
	for _, state := range slices.Backward(states) { // the answers of the last one are the likeliest
		for i := range r.Core {
			_, answer := r.model.apply(state, r.Core[i].Input)
			add(answer)
		}
	}
	return all
}

// unseen reports whether no operation of the core has a text or a register's value as
// its input.
func (r *Report) unseen(value any) bool {
	_, isText := value.(string)
	_, isNumber := value.(int64)
	_, isCommand := r.Core[0].Input.(Command) // Its answers are not values that were written.
	if !isText && !(isNumber && r.model.registers) || value == r.model.initial || isCommand {
		return false
	}
	return !slices.ContainsFunc(r.Core, func(op Operation) bool { return op.writesValue(value) })
}

// writesValue reports whether a value is the input of an operation.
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

// String returns the explanation in a few sentences, or an empty string if there
// is none.
func (e Explanation) String() string {
	if e.Wrong.Outcome == 0 {
		return ""
	}
	name := func(op *Operation) string {
		return fmt.Sprintf("%v of client %s", op.Input, e.report.Client(op.Client))
	}
	var text strings.Builder
	the := "The"
	if e.OfCore {
		the = "If only the operations below are counted, the"
	}
	fmt.Fprintf(&text, "%s %s, called at %s, returned %s. ", the, name(&e.Wrong), e.report.Time(e.Wrong.Call), e.Wrong.Answer())
	there := ""
	if e.Wrong.Key != "" {
		there = fmt.Sprintf(" to key %q", e.Wrong.Key)
	}
	if e.Unseen {
		fmt.Fprintf(&text, "No operation wrote that value%s. ", there)
	}
	switch {
	case e.unwritten && e.Failed.Outcome != 0:
		fmt.Fprintf(&text, "The %s had that value, but was reported as failed at %s. ", name(&e.Failed), e.report.Time(e.Failed.Return))
	case e.unwritten:
		fmt.Fprintf(&text, "That value had not been written%s by then. ", there)
	}
	fmt.Fprintf(&text, "It should have returned %s", strings.Join(e.Instead, " or "))
	because := e.Because
	if e.otherRead != nil {
		because = nil
		fmt.Fprintf(&text, ", as the %s did. The writes had ended before both reads began, so the reads must agree", name(e.otherRead))
	} else if e.incomplete && !e.OfCore {
		text.WriteString(", for example")
	}
	for i := range because {
		op := &because[i]
		word := "because"
		if i > 0 {
			word = "and"
		}
		fmt.Fprintf(&text, ", %s the %s had returned %s at %s", word, name(op), op.Answer(), e.report.Time(op.Return))
	}
	text.WriteString(".")
	if !e.unwritten && e.Failed.Outcome != 0 {
		fmt.Fprintf(&text, " The answer would be right if the %s had taken effect, but that was reported as failed at %s.",
			name(&e.Failed), e.report.Time(e.Failed.Return))
	}
	return text.String()
}

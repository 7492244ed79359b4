package linearizability

import (
	"cmp"
	"fmt"
	"io"
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode"

	"quorumlab/internal/checkers/witness"
	"quorumlab/internal/text/wrap"
)

// figure converts a selection to the labels and states that a slide shows.
func (s selector) figure(shown selection, checker string) (*witness.Figure, *labeller) {
	f := &witness.Figure{
		Checker:    checker,
		Violation:  s.Verdict == VerdictViolation,
		Sequential: s.Sequential,
		Ordered:    len(shown.ordered),
	}
	property := "linearizable"
	if s.Sequential {
		property = "sequentially consistent"
	}
	f.Title = "A " + property + " history"
	if f.Violation {
		f.Title = "A history that is not " + property
	}

	all := slices.Concat(shown.ordered, shown.others)
	labels := &labeller{short: make(map[string]string), taken: make(map[string]int)}
	labels.quotesAll = s.model.registers && s.hasNumbers(shown, all)
	labels.hasManyKeys = slices.ContainsFunc(all, func(op Operation) bool { return op.Key != all[0].Key })
	point := shown.earliest
	for i, op := range all {
		point = max(point, op.Call)
		if i < f.Ordered && op.Outcome == OutcomeOK {
			point = s.afterElections(point, shown.ordered[i:], shown.later)
		}
		if s.isInferred(op) { // an early point would suggest that the lease was cut short
			if latest := firstReturn(all[i:], shown.later); latest < math.MaxInt64 {
				point = max(point, latest)
			}
		}
		f.Operations = append(f.Operations, witness.Operation{
			Client:   s.clientName(op.Client),
			Label:    labels.operation(s.displayed(op)),
			Call:     op.Call,
			Return:   op.Return,
			Point:    point,
			ReadOnly: op.isReadOnly(),
			Open:     op.Outcome == OutcomeUnknown,
			Failed:   op.Outcome == OutcomeFailed,
			Wrong:    i >= f.Ordered && slices.Contains(shown.wrong, op),
		})
	}
	if slices.ContainsFunc(all, s.isInferred) {
		f.Remarks = append(f.Remarks, "Lease expiries are inferred, and are not counted as operations.")
	}
	returnsPrevious := func(op Operation) bool {
		op = s.displayed(op)
		_, isAdd := op.Input.(Add)
		return isAdd && op.Outcome == OutcomeOK && op.Output != nil
	}
	if slices.ContainsFunc(all, returnsPrevious) {
		f.Remarks = append(f.Remarks, "Each add returns the previous value.")
	}
	// Strips and Porcupine's page both place the order on the time axis.
	hasOrder := !f.Violation || s.Order != nil
	isOnAxis := hasOrder && !s.Sequential
	if isOnAxis {
		f.WritePage = func(w io.Writer) error { return s.writePage(w, shown) }
	}
	_, isLog := s.model.initial.(logState)
	if !isOnAxis || isLog || s.model.userDefined || s.model.objects != nil {
		if len(shown.states) > 0 {
			const maxStateLength = 60
			f.Remarks = append(f.Remarks, "Initial state: "+labels.abbreviate(s.describeStates(shown, all), maxStateLength)+".")
		}
		return f, labels
	}
	f.Strips = s.strips(shown, all, labels)
	switch s.model.initial.(type) {
	case texts:
		f.Remarks = append(f.Remarks, "The head of the queue is at the top.")
	case leased:
		f.Remarks = append(f.Remarks, "The head of the queue is at the top; brackets mean leased.")
	}
	return f, labels
}

// afterElections postpones a linearization point past any leader change that precedes the responses
// of all remaining operations. The earlier point is valid too, but would suggest that the operation
// took effect while the cluster had no leader.
func (s selector) afterElections(point int64, remaining ...History) int64 {
	latest := firstReturn(remaining...)
	for _, e := range s.request.Events {
		if e.IsLeader && e.Start.Before <= latest {
			point = max(point, e.Start.Before)
		}
	}
	return point
}

// firstReturn returns the time of the first successful response, or math.MaxInt64 if there is none.
func firstReturn(all ...History) int64 {
	first := int64(math.MaxInt64)
	for _, h := range all {
		for i := range h {
			if h[i].Outcome == OutcomeOK {
				first = min(first, h[i].Return)
			}
		}
	}
	return first
}

func (s selector) displayed(op Operation) Operation {
	if s.display == nil {
		return op
	}
	return s.display(op)
}

// hasNumbers reports whether any register value in the figure is an integer.
func (s selector) hasNumbers(shown selection, all History) bool {
	var values []any
	for _, op := range all {
		write, _ := op.Input.(Write)
		swap, _ := op.Input.(CompareAndSwap)
		values = append(values, s.model.stateIn(shown, &op), op.Output, write.Value, swap.Old, swap.New)
	}
	return slices.ContainsFunc(values, func(v any) bool { _, is := v.(int64); return is })
}

// strips returns the successive states of each key.
func (s selector) strips(shown selection, all History, labels *labeller) (strips []witness.Strip) {
	parts := s.model.parts(all)
	slices.SortFunc(parts, func(a, b objectHistory) int { return cmp.Compare(a.key, b.key) })
	for _, p := range parts {
		state := s.model.stateIn(shown, &all[p.indexes[0]])
		strip := witness.Strip{
			Name:   cmp.Or(labels.key(p.key), s.model.name),
			States: []witness.State{{Lines: labels.state(state)}},
		}
		if p.key == "" && s.model.registers {
			strip.Name = "value"
		}
		for i, op := range shown.ordered {
			if op.Key != p.key {
				continue
			}
			if next, _ := s.model.apply(state, op.Input); next != state {
				state = next
				strip.States = append(strip.States, witness.State{After: i + 1, Lines: labels.state(state)})
			}
		}
		strips = append(strips, strip)
	}
	return strips
}

// labeller formats the values on one slide briefly, but so that different values never look equal.
type labeller struct {
	hasManyKeys bool
	quotesAll   bool              // whether a string without quotes could be mistaken for an integer
	short       map[string]string // abbreviation of each long string
	taken       map[string]int    // number of strings that have each abbreviation
}

const maxValueLength = 16

var (
	plainWord      = regexp.MustCompile(`^[\w.:/-]+$`)
	formattedValue = regexp.MustCompile(`"(?:[^"\\]|\\.)*"|\bnull\b`)
	// reservedWords have another meaning on a slide.
	reservedWords = []string{"unset", "empty", "true", "false"}
)

// abbreviate escapes the characters of text that a slide cannot show, and omits the middle of text
// if it occupies more than maxLength columns.
func (l *labeller) abbreviate(text string, maxLength int) string {
	if short, known := l.short[text]; known {
		return short
	}
	var characters []string
	previous := rune(0)
	for _, r := range text {
		character := string(r)
		if !isLegible(r) {
			character = strings.Trim(strconv.QuoteRuneToASCII(r), "'")
		} else if r == ' ' && previous == ' ' { // SVG collapses spaces
			character = `\x20`
		}
		characters = append(characters, character)
		previous = r
	}
	short := strings.Join(characters, "")
	if wrap.Columns(short) <= maxLength {
		return short
	}
	for kept := min(maxLength, len(characters)) / 2; kept > 0 && wrap.Columns(short) > maxLength; kept-- {
		short = strings.Join(characters[:kept], "") + "…" + strings.Join(characters[len(characters)-kept:], "")
	}
	l.taken[short]++
	if n := l.taken[short]; n > 1 {
		short += fmt.Sprintf("#%d", n)
	}
	l.short[text] = short
	return short
}

// isLegible reports whether a slide can show r, given a font for wide characters.
func isLegible(r rune) bool {
	const lastCyrillic = 0x45f // the built-in font does not have most later scripts
	if r <= lastCyrillic {
		return strconv.IsPrint(r)
	}
	isEmojiOrMark := unicode.In(r, unicode.So, unicode.Sk, unicode.Mark)
	return wrap.IsWide(r) && strconv.IsPrint(r) && !isEmojiOrMark
}

// sentence rewrites the values in the explanation of the response to in, so that they match the labels.
func (l *labeller) sentence(text string, in Input) string {
	return formattedValue.ReplaceAllStringFunc(text, func(value string) string {
		if _, isCommand := in.(Command); value != "null" || isCommand {
			return l.quoted(value)
		}
		switch in.(type) {
		case Dequeue, Receive, Poll:
			return "empty"
		}
		return "unset"
	})
}

func (l *labeller) quoted(text string) string { return l.abbreviate(text, maxValueLength+len(`""`)) }

func (l *labeller) key(key string) string {
	isPlain := len(key) <= maxValueLength && plainWord.MatchString(key)
	if key == "" || isPlain {
		return key
	}
	return l.quoted(strconv.Quote(key))
}

func (l *labeller) value(v any) string {
	switch v := v.(type) {
	case nil:
		return "unset"
	case string:
		if v == "" || l.quotesAll || slices.Contains(reservedWords, v) {
			return l.quoted(strconv.Quote(v))
		}
		return l.key(v)
	}
	return formatValue(v)
}

// operation returns a label such as "write x←1" or "read x → 1".
func (l *labeller) operation(op Operation) string {
	label := l.request(op)
	switch {
	case op.Outcome == OutcomeFailed:
		return label + " (failed)"
	case op.Outcome == OutcomeUnknown || op.isAckOnly():
		return label
	case op.Output == nil && op.Input != Read{}:
		return label + " → empty"
	}
	return label + " → " + l.value(op.Output)
}

func (l *labeller) request(op Operation) string {
	key := l.key(op.Key)
	call := op.Input.String()
	if value, has := text(op.Input); has {
		call = op.Input.op() + "(" + l.value(value) + ")"
	}
	switch in := op.Input.(type) {
	case Read:
		return strings.TrimSpace("read " + key)
	case Write:
		switch {
		case in.Value == nil:
			return strings.TrimSpace("delete " + key)
		case key == "":
			return "write " + l.value(in.Value)
		}
		return "write " + key + "←" + l.value(in.Value)
	case CompareAndSwap:
		call = "cas(" + l.value(in.Old) + ", " + l.value(in.New) + ")"
	case Command:
		call = l.abbreviate(in.Text, 2*maxValueLength)
	}
	if key == "" || !l.hasManyKeys {
		return call
	}
	return key + ": " + call
}

// state returns the lines that show a value or the contents of a queue.
func (l *labeller) state(state any) (lines []string) {
	const maxLines = 4
	queue, isQueue := state.(texts)
	withLeases, hasLeases := state.(leased)
	if hasLeases {
		queue = texts(withLeases)
	} else if !isQueue {
		return []string{l.value(state)}
	}
	if queue == "" {
		return []string{"empty"}
	}
	var entries []string
	for queue != "" {
		var entry string
		entry, queue = queue.first()
		entries = append(entries, entry)
	}
	format := func(entry string) string {
		switch {
		case !hasLeases:
			return l.value(entry)
		case entry[:1] == markHeld:
			return "[" + l.value(entry[1:]) + "]"
		}
		return l.value(entry[1:])
	}
	// A long queue shows its ends and the next value to be delivered.
	next := 1
	if hasLeases {
		next = max(next, slices.IndexFunc(entries, func(entry string) bool { return entry[:1] == markFree }))
	}
	omitted := 0
	for i, entry := range entries {
		if len(entries) > maxLines && i != 0 && i != next && i != len(entries)-1 {
			omitted++
			continue
		}
		if omitted > 0 {
			lines = append(lines, fmt.Sprintf("(%d more)", omitted))
		}
		lines = append(lines, format(entry))
		omitted = 0
	}
	return lines
}

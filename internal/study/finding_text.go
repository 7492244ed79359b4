package study

import (
	"fmt"
	"math"
	"slices"
	"strings"

	"quorumlab/internal/text/digits"
)

// Answer returns the paragraphs that come before the tables. Their numbers are those of the figure, so they state
// two values, and never their difference.
func (t *Table) Answer() (paragraphs []string) {
	var differences, others []string
	for _, f := range t.findings() {
		if f.kind == ofProtocols {
			differences = append(differences, t.explain(f))
		} else {
			others = append(others, t.explain(f)+t.omittedOverload(f))
		}
	}
	var agreements []string
	for other := 1; other < len(t.Protocols); other++ {
		agreements = append(agreements, t.agreements(other)...)
	}
	paragraphs = slices.Concat(differences, []string{strings.Join(agreements, " ")}, others, t.limitSentences())
	paragraphs = slices.DeleteFunc(paragraphs, func(p string) bool { return p == "" })
	if !t.plan.study.Why && len(paragraphs) > 0 { // each is a single sentence
		paragraphs = []string{strings.Join(paragraphs, " ")}
	}
	return append(textsOf(t.ignoredWarnings()), paragraphs...)
}

// Explanations returns the paragraphs that only a study with Why has.
func (t *Table) Explanations() (paragraphs []string) {
	if !t.plan.study.Why {
		return nil
	}
	for _, f := range t.findings() {
		paragraphs = append(paragraphs, t.explain(f))
	}
	return slices.Concat(paragraphs, t.limitSentences(), t.smallerDifferences())
}

// smallerDifferences says where the time goes at the points that the answer leaves out. They get no experiments.
func (t *Table) smallerDifferences() (paragraphs []string) {
	for _, f := range t.differencesInParts() {
		isSame := func(other *finding) bool {
			return other.kind == f.kind && other.subject.is(f.subject) && other.other.is(f.other)
		}
		if parts := t.partSentences(f); len(parts) > 0 && !slices.ContainsFunc(t.findings(), isSame) {
			paragraphs = append(paragraphs, t.opening(f)+" "+strings.Join(parts, " "))
		}
	}
	return paragraphs
}

// Explanation returns the one of these paragraphs that a figure has room for.
func (t *Table) Explanation() string {
	if !t.plan.study.Why || t.mainFinding() == nil {
		return ""
	}
	f := t.mainFinding()
	if f.subject.row.Measure.hasLimit() && f.kind != ofProtocols && len(f.blamed) == 0 {
		return strings.Join(t.limitSentences(), " ")
	}
	return t.explain(f)
}

// explain returns the paragraph of a finding: its cause, its numbers, where the time goes, and the proof.
func (t *Table) explain(f *finding) string {
	var sentences []string
	switch {
	case f.explained != nil:
		sentences = []string{capitalised(f.explained.subject.cause) + "."}
	case f.hasOneCause():
		sentences = []string{"The cause is " + f.blamed[0].cause + "."}
	}
	sentences = slices.Concat(sentences, []string{t.opening(f)}, t.partSentences(f))
	if f.explained != nil {
		return strings.Join(append(sentences, t.proof(*f.explained)), " ")
	}
	return strings.Join(slices.Concat(sentences, t.lackOfCause(f), t.faultSentences(f), t.otherPoints(f)), " ")
}

// opening states the numbers of a finding.
func (t *Table) opening(f *finding) string {
	m := f.subject.row.Measure
	name, value := t.Protocols[f.subject.protocol], t.quantity(m, f.subject.estimate())
	where := t.plan.describe(f.subject.row.at)
	switch f.kind {
	case ofProtocols:
		if !t.plan.study.Why {
			return t.verdictSentence(f)
		}
		sentence := fmt.Sprintf("the %s %s.", t.labelAndVerb(m), t.bothValues(f))
		if where == "" {
			return capitalised(sentence)
		}
		return "With " + where + ", " + sentence
	case ofCurve:
		own, others, shared := t.settingsOfCurve(f)
		lead := t.labelAndVerb(m)
		if f.isFlat {
			lead += " about the same" + t.overWholeRun() + ":"
		}
		return fmt.Sprintf("For %s, the %s %s with %s, and %s with %s.", withSettings(name, shared), lead,
			t.quantity(m, f.other.estimate()), others, value, own)
	}
	return fmt.Sprintf("For %s, the %s %s.", withSettings(name, where), t.labelAndVerb(m), value)
}

// otherPoints says whether the finding of one point holds for the others too.
func (t *Table) otherPoints(f *finding) []string {
	if f.kind != ofPoint || len(t.plan.positions) == 1 {
		return nil
	}
	var names []string
	for _, v := range t.variables() {
		names = append(names, v.column())
	}
	label := t.labelOf(f.subject.row.Measure)
	switch {
	case t.omittedOverload(f) != "": // the variable does matter
		return nil
	case f.isFlat:
		return []string{fmt.Sprintf("Varying %s hardly changes the %s%s.", list(names), label, t.overWholeRun())}
	}
	return []string{fmt.Sprintf("It is undecided whether varying %s changes the %s%s.", list(names), label, t.overWholeRun())}
}

// overWholeRun ends a clause that denies an effect, because a timeline beside it may show one during the fault.
func (t *Table) overWholeRun() string {
	if t.plan.study.Timeline {
		return " over the whole run"
	}
	return ""
}

// omittedOverload returns a sentence to append to a finding that has passed over overloaded points, or nothing.
// Such points have no parts to explain, but they are the worst.
func (t *Table) omittedOverload(f *finding) string {
	protocol := f.subject.protocol
	isSteady := func(r Row) bool { return !r.measured[protocol].Overloaded }
	rows := slices.DeleteFunc(slices.Clone(t.rowsOf(f.subject.row.Measure)), isSteady)
	if len(rows) == 0 || !isSteady(f.subject.row) {
		return ""
	}
	where := t.plan.describe(rows[0].at)
	if len(rows) == 1 {
		return fmt.Sprintf(" With %s, the service is overloaded.", where)
	}
	return fmt.Sprintf(" The service is overloaded at %d points, such as %s.", len(rows), where)
}

// verdictSentence says where two protocols differ most.
func (t *Table) verdictSentence(f *finding) string {
	m, other := f.subject.row.Measure, max(f.subject.protocol, f.other.protocol)
	lead := t.Protocols[0] + " and " + t.Protocols[other] + " are different in " + t.labelOf(m)
	if len(t.rowsWith(Different, m, other)) > 1 {
		lead += ", most"
	}
	return fmt.Sprintf("%s: %s.", withSettings(lead, t.plan.describe(f.subject.row.at)), t.bothValues(f))
}

// bothValues returns those of two protocols: "434 ms for Raft and 358 ms for Paxos".
func (t *Table) bothValues(f *finding) string {
	row := f.subject.row
	of := func(protocol int) string {
		return t.quantity(row.Measure, row.measured[protocol]) + " for " + t.Protocols[protocol]
	}
	return of(0) + " and " + of(max(f.subject.protocol, f.other.protocol))
}

func withSettings(text, settings string) string {
	if settings == "" {
		return text
	}
	return text + " with " + settings
}

func (t *Table) labelAndVerb(m Measure) string {
	switch {
	case m.isCustom:
		return "mean of “" + t.labelOf(m) + "” is"
	case strings.Contains(m.label, " per "), m.name == Answered.name:
		return t.labelOf(m) + " are"
	}
	return t.labelOf(m) + " is"
}

// settingsOfCurve returns the setting of each end of a curve, and the one that they share.
func (t *Table) settingsOfCurve(f *finding) (subject, other, shared string) {
	s, a, b := t.plan.study, f.subject.row.at, f.other.row.at
	if a.vary.text == b.vary.text {
		return s.By.assignment(a.by), s.By.assignment(b.by), s.Vary.assignment(a.vary)
	}
	if s.By.isSet() {
		shared = s.By.assignment(a.by)
	}
	return s.Vary.assignment(a.vary), s.Vary.assignment(b.vary), shared
}

// variableOfCurve returns the variable in which the two points of a finding differ.
func (t *Table) variableOfCurve(f *finding) Variable {
	if f.subject.row.at.vary.text == f.other.row.at.vary.text {
		return t.plan.study.By
	}
	return t.plan.study.Vary
}

// quantity returns a value with its unit. It is rounded as on its bar, or else as in the table.
func (t *Table) quantity(m Measure, e Estimate) string {
	if math.IsInf(e.asShown(m).Value, 0) {
		return "unbounded (overloaded)"
	}
	text := digits.Fixed(e.Value, e.decimals(), e.AtLeast)
	if t.plan.study.Why && m.hasBars() || e.Value == 0 {
		text = digits.Two.Text(e.Value, e.AtLeast)
	}
	if e.AtLeast {
		text = "at least " + text
	}
	return strings.TrimSpace(text + " " + t.unitOf(m))
}

// quantities returns two values: "362 and 361 ms".
func (t *Table) quantities(m Measure, a, b Estimate) string {
	if a.AtLeast || b.AtLeast {
		return t.quantity(m, a) + ", and " + t.quantity(m, b)
	}
	return strings.TrimSuffix(t.quantity(m, a), " "+t.unitOf(m)) + " and " + t.quantity(m, b)
}

// proof states the experiment that explains a difference.
func (t *Table) proof(p pair) string {
	outcome := "most of the difference is gone"
	if t.remainder(p).Verdict == Alike {
		outcome = "they are alike"
	}
	points := p.inOrder()
	values := t.quantities(p.subject.original.row.Measure, points[0].estimate, points[1].estimate)
	return fmt.Sprintf("%s, %s: %s.", capitalised(p.subject.control), outcome, values)
}

// lackOfCause says that the experiments have not explained a difference.
func (t *Table) lackOfCause(f *finding) []string {
	switch {
	case f.kind != ofProtocols || !t.investigated || f.subject.row.Measure.isCustom:
		return nil
	case f.isIncomplete:
		return []string{"No known cause explains the difference, but not all could be tested."}
	case f.needsSeeds:
		return []string{"No known cause explains the difference with these seeds; more may show one."}
	}
	return []string{"No known cause explains the difference."}
}

// faultSentences say what becomes of the subject without faults. They name no fault that has not been blamed.
func (t *Table) faultSentences(f *finding) (sentences []string) {
	m, subject := f.subject.row.Measure, "it"
	switch f.kind {
	case ofProtocols:
		subject = t.Protocols[f.subject.protocol] + "'s number"
	case ofCurve:
		subject = "the result"
		if t.variableOfCurve(f).name != faultsName { // the sentence would name the fault twice
			own, _, _ := t.settingsOfCurve(f)
			subject += " with " + own
		}
	default:
		if len(t.partSentences(f)) > 0 {
			subject = "the " + t.labelOf(m)
		}
	}
	for i, points := range f.proofs() {
		control := points[0].control
		if i == 0 && f.hasOneCause() && points[0].isOneFault { // the paragraph begins with its name
			control = "without that fault"
		}
		sentences = append(sentences, fmt.Sprintf("%s, %s is %s.", capitalised(control), subject, t.quantity(m, points[0].estimate)))
		subject = "it"
	}
	if f.isShared {
		sentences = append(sentences, "These seeds show no single fault that explains most of that.")
	}
	switch all := f.withoutFaults; {
	case sentences != nil, all == nil, math.IsNaN(all.estimate.Value):
		return sentences
	case t.effectOf(*all, 1).Verdict == Alike, all.shift() == 0 && !all.estimate.AtLeast:
		return []string{fmt.Sprintf("Without any faults, %s is about the same.", subject)}
	}
	return []string{fmt.Sprintf("It is undecided whether faults matter for %s.", subject)}
}

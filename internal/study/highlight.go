package study

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"

	"quorumlab/internal/measure/stats"
	"quorumlab/internal/narrative/setup"
)

// Highlight is a row of a study of two protocols, in a form that suits an overview of many studies.
type Highlight struct {
	Quantity string // the metric and the settings, such as "Median latency with 5 servers"
	Unit     string
	Verdict  Verdict
	Bars     []Bar // one for each protocol
	// Better is the index of the protocol with the better result, or -1 unless the protocols differ.
	Better int
	// Cause is the confirmed cause of a difference, or nil.
	Cause *Cause
	// Sentence states the values, and the verdict or cause.
	Sentence string
}

// Bar is one protocol's result.
type Bar struct {
	Protocol int
	Value    float64
	Text     string // the value with its unit
}

// Cause is a rule that explains a difference between Raft and Paxos.
type Cause struct {
	// Rule is the same for all the effects of one rule, whichever protocol they harm.
	Rule string
	// Explanation describes the rule and cites its source. It is empty unless a paper describes the rule.
	Explanation string
	// Replicated indicates that other implementations reproduce the effect.
	Replicated bool
	// Control describes the experiment that confirmed the cause, such as "with one candidate at a
	// time", and Rerun is the result that the experiment changed most.
	Control string
	Rerun   Bar
}

// String returns the rule, with a qualification unless its effect is replicated.
func (c Cause) String() string { return qualifiedCause(c.Rule, c.Replicated) }

// Highlights returns the rows that summarise a study of two protocols without favouring either. These
// are each metric's largest difference in each direction, followed by an inconclusive row and an
// equivalent row, if there are any.
func (t *Table) Highlights() (all []Highlight) {
	var differing []Row
	for _, f := range t.findings() {
		if f.kind == ofProtocols {
			all = append(all, t.highlightDifference(f))
			differing = append(differing, f.subject.row)
		}
	}
	for _, verdict := range []Verdict{Undecided, Alike} {
		rows := slices.DeleteFunc(slices.Clone(t.Rows), func(r Row) bool { return r.Differences[0].Verdict != verdict })
		if len(rows) > 0 {
			all = append(all, t.highlightAgreement(t.representative(rows, differing)))
		}
	}
	return all
}

// representative chooses one of the rows. It prefers another metric of runs that differ, which shows
// how far that difference matters. Otherwise, it returns the last row of the first metric, because
// the values of a variable usually end with the most demanding.
func (t *Table) representative(rows, differing []Row) Row {
	for _, row := range rows {
		if slices.ContainsFunc(differing, func(r Row) bool { return t.positionOf(r) == t.positionOf(row) }) {
			return row
		}
	}
	last := rows[0]
	for _, row := range rows {
		if row.Measure.name == last.Measure.name {
			last = row
		}
	}
	return last
}

func (t *Table) newHighlight(row Row) Highlight {
	place := placeOf(row.at, t.variables(), false)
	if slices.ContainsFunc(t.variables(), Variable.namesFaults) { // a fault's name may itself contain parentheses
		place = ", " + t.where(row.at)
	}
	h := Highlight{
		Quantity: capitalisedUnlessPercentile(t.highlightNoun(row.Measure)) + place,
		Unit:     t.unitOf(row.Measure), Verdict: row.Differences[0].Verdict, Better: -1,
	}
	for protocol, e := range row.measured {
		h.Bars = append(h.Bars, t.newBar(side{row, protocol}, e))
	}
	return h
}

// highlightNoun is like nounOfEstimate, but never calls a response gap an outage, because a highlight may
// show the study's fault-free row.
func (t *Table) highlightNoun(m Measure) string {
	if m.name == LongestGap.name {
		return t.labelOf(m)
	}
	return t.nounOfEstimate(m)
}

// newBar formats an estimate with the same precision as the other values in the row of s.
func (t *Table) newBar(s side, e Estimate) Bar {
	m := s.row.Measure
	if !stats.IsFinite(e.Value) {
		return Bar{Protocol: s.protocol, Text: valueText(e)}
	}
	text := strings.TrimSpace(numberOf(m, e, t.digitsOf(m, s.row.points()...)) + " " + t.unitOf(m))
	if e.AtLeast {
		text = "≥ " + text
	}
	return Bar{s.protocol, e.Value, text}
}

// valuesSentence states the values of a highlight, without a full stop.
func (t *Table) valuesSentence(row Row, h Highlight) string {
	values := collect(h.Bars, func(b Bar) string { return b.Text + " for " + t.Protocols[b.Protocol] })
	return setup.Capitalised(fmt.Sprintf("%sthe %s is %s", t.at(row.at), t.highlightNoun(row.Measure), strings.Join(values, " vs. ")))
}

func (t *Table) highlightAgreement(row Row) Highlight {
	h := t.newHighlight(row)
	h.Sentence = t.valuesSentence(row, h) + ", which is " + VerdictLabel(h.Verdict) + "."
	return h
}

func (t *Table) highlightDifference(f *finding) Highlight {
	h := t.newHighlight(f.subject.row)
	h.Better = f.other.protocol
	values := t.valuesSentence(f.subject.row, h)
	if !f.isExplainedByRule() {
		h.Sentence = values + "," + unattributed + "."
		return h
	}
	changed := slices.MaxFunc(f.explained.inOrder(), func(a, b controlled) int {
		return cmp.Compare(math.Abs(a.shift()), math.Abs(b.shift()))
	})
	h.Cause = causeOf(changed.experiment)
	h.Cause.Rerun = t.newBar(changed.original, changed.estimate)
	h.Sentence = values + because(changed.experiment) + h.Cause.String() + "."
	return h
}

// ruleExplanations describes the rules that come from the papers, by cause.
var ruleExplanations = map[string]string{
	splitVotes.cause: "Two Raft candidates can share a term, so that both lose and must wait for another timeout. " +
		"In Paxos, the higher ballot wins (Howard and Mortier 2020, §4).",
	whoCanLead.cause: "Under this election restriction, Raft may have no eligible server that can reach a majority. " +
		"Paxos can also elect a server that is behind, which must first receive the missing commands (Howard and Mortier 2020, §3.3).",
	transfers.cause: "The leader waits until its successor is up to date (Ongaro 2014, §3.10). " +
		"The Paxos papers have no transfers, and in our design the leader continues to serve.",
}

func causeOf(e experiment) *Cause {
	rule := e.cause
	if rule == outdatedLeaders.cause { // the election restriction, as seen from Paxos
		rule = whoCanLead.cause
	}
	isReplicated := slices.ContainsFunc(commonCauses, func(c knownCause) bool { return c.cause == e.cause && c.replicated })
	return &Cause{Rule: cmp.Or(displayNames[rule], rule), Explanation: ruleExplanations[rule], Replicated: isReplicated, Control: e.controlText()}
}

package study

import (
	"cmp"
	"fmt"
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
	// Name is the same for all the effects of one rule, whichever protocol they harm. It is a noun
	// phrase if there is an Explanation.
	Name string
	// Explanation describes the rule and cites its source. It is empty unless a paper describes the rule.
	Explanation string
	// Replicated indicates that other implementations of both protocols reproduce the effect.
	Replicated bool
	// Proof is a sentence that states the result of the control experiment.
	Proof string
}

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

// highlightNoun is like nounOfEstimate, but uses the same names as the figures' axes. In particular, it
// never calls a response gap an outage, because a highlight may show the study's fault-free row.
func (t *Table) highlightNoun(m Measure) string {
	switch m.name {
	case LongestGap.name:
		return t.labelOf(m)
	case Elections.name:
		return "number of " + t.metricName(m)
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
	e := f.explained.subject.experiment
	h.Cause = causeOf(e)
	h.Cause.Proof = t.proof(*f.explained)
	h.Sentence = values + because(e) + qualifiedCause(cmp.Or(displayNames[e.cause], e.cause), h.Cause.Replicated) + "."
	return h
}

var electionRestriction = Cause{
	Name: "Raft's election restriction",
	Explanation: "Raft elects only an up-to-date server, so its elections are simpler and carry no log entries, " +
		"but the cluster has no leader while no such server can reach a majority. " +
		"Paxos can elect any server, but that server must receive the missing commands before it can lead (Howard and Mortier 2020, §3.3).",
}

// describedCauses describes the rules that come from the papers, by cause.
var describedCauses = map[string]Cause{
	splitVotes.cause: {
		Name: "split votes",
		Explanation: "Two Raft candidates can share a term, so that both lose and must wait for another timeout. " +
			"In Paxos, the higher ballot wins, although candidates can preempt each other repeatedly (Howard and Mortier 2020, §4).",
	},
	whoCanLead.cause:      electionRestriction,
	outdatedLeaders.cause: electionRestriction,
	transfers.cause: {
		Name: "our design of Paxos transfers",
		Explanation: "A Raft leader stops accepting requests until its successor is up to date (Ongaro 2014, §3.10). " +
			"The Paxos papers have no leadership transfers, and in our design the leader continues to serve.",
	},
}

func causeOf(e experiment) *Cause {
	cause, isDescribed := describedCauses[e.cause]
	if !isDescribed {
		cause.Name = cmp.Or(displayNames[e.cause], e.cause)
	}
	isReplicated := slices.ContainsFunc(commonCauses, func(c knownCause) bool { return c.cause == e.cause && c.replicated })
	// Other Raft implementations reproduce the cost of a transfer, but no other Paxos has transfers.
	cause.Replicated = isReplicated && e.cause != transfers.cause
	return &cause
}

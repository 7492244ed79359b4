package study

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"
	"sync"

	"quorumlab/lab"
)

// Table has the results of a study.
type Table struct {
	// Rows has one row for each measure and combination of values, in the order of the measures.
	Rows []Row
	// Protocols are the names of the protocols, in the order of each row's estimates.
	Protocols []string
	// Seeds is the number of seeds behind each estimate.
	Seeds int

	plan   *Plan
	judged []judged // of each protocol, or nil
	// hidesSplitVotes means that some protocol can't tell them from other failed elections. They count as
	// those in all protocols then, or the protocols would seem to differ.
	hidesSplitVotes bool

	timelines func() *timelines        // computed when they are first needed
	findings  func() []*finding        // likewise
	ignored   func() []ignoredVariable // likewise

	investigated bool     // the findings have their experiments
	obstacles    []string // why some of these could not be made
}

// Row has one measure of all protocols, at one value of each variable.
type Row struct {
	Measure Measure
	// Vary and By are the values of the variables, as text. They are empty if the study has no such variable.
	Vary, By  string
	Estimates []Estimate
	// Differences compares the second and each further protocol with the first.
	Differences []Difference

	at         position
	index      int         // in Table.Rows
	measured   []Estimate  // Estimates, with the finite means of overloaded points
	breakdowns []breakdown // of each protocol, if the study says why and the measure is a time
}

// Table returns the results of the seeds whose runs have all ended. No run may be under way.
func (p *Plan) Table() *Table {
	if p.study.GroupBy != "" {
		p = p.withGroups()
	}
	ended := slices.Index(p.outcomes, nil)
	if ended < 0 {
		ended = len(p.outcomes)
	}
	t := &Table{Protocols: p.names, Seeds: ended / p.RunsPerSeed(), plan: p, judged: p.checkEvidence()}
	t.timelines = sync.OnceValue(t.newTimelines)
	t.findings = sync.OnceValue(t.newFindings)
	t.ignored = sync.OnceValue(t.findIgnored)
	t.hidesSplitVotes = t.anyRun(func(o *outcome) bool { return o.Causes != nil && o.Causes.HidesSplitVotes })
	for m, measure := range p.study.Measure {
		for i, at := range p.positions {
			row := Row{Measure: measure, Vary: at.vary.text, By: at.by.text, at: at, index: len(t.Rows)}
			for protocol := range p.names {
				e := estimate(t.outcomesAt(i, protocol), measure, m)
				if t.faultsMiss(i, protocol) {
					e = missingEstimate(faultsMissed)
				} else if t.lacksGroup(i, protocol) {
					e = missingEstimate(noOperations)
				}
				row.Estimates = append(row.Estimates, e)
			}
			row.Differences = p.differences(row)
			row.breakdowns = t.breakdownsOf(row, i, m)
			row.measured = slices.Clone(row.Estimates)
			for protocol, e := range row.measured {
				row.Estimates[protocol] = e.asShown(measure)
			}
			t.Rows = append(t.Rows, row)
		}
	}
	return t
}

// differences compares each further protocol of a row with the first.
func (p *Plan) differences(row Row) (all []Difference) {
	first := row.Estimates[0]
	for _, other := range row.Estimates[1:] {
		all = append(all, p.compare(row.Measure, first, other, p.comparisons()))
	}
	return all
}

// compare is Compare with the margin of a measure.
func (p *Plan) compare(m Measure, a, b Estimate, comparisons int) Difference {
	return Compare(a, b, p.marginOf(m, a, b), comparisons)
}

func (p *Plan) marginOf(m Measure, a, b Estimate) float64 {
	return cmp.Or(m.margin, p.study.Margin*max(math.Abs(a.Value), math.Abs(b.Value)))
}

// comparisons returns the number of verdicts in the study.
func (p *Plan) comparisons() int { return len(p.study.Measure) * len(p.positions) * (len(p.names) - 1) }

// outcomesAt returns the outcomes of one point, by seed.
func (t *Table) outcomesAt(position, protocol int) (all []*outcome) {
	perSeed := t.plan.RunsPerSeed()
	point := (position*len(t.Protocols) + protocol) % perSeed // each group has all positions
	for seed := range t.Seeds {
		all = append(all, t.plan.outcomes[seed*perSeed+point].inGroup(t.plan.positions[position]))
	}
	return all
}

// runsAt returns the outcomes of all protocols at a position, as far as they have their causes.
func (t *Table) runsAt(position int) (all []*outcome) {
	for protocol := range t.Protocols {
		all = append(all, t.outcomesAt(position, protocol)...)
	}
	return slices.DeleteFunc(all, func(o *outcome) bool { return o.Causes == nil })
}

func (t *Table) positionOf(row Row) int { return row.index % len(t.plan.positions) }

// At returns the estimate of a measure for a protocol. The values are one of Vary and one of By, as far as
// the study has these. At panics if the study has no such point.
func (t *Table) At(p lab.Protocol, m Measure, values ...any) Estimate {
	e := t.row(m, values).Estimates[t.protocolIndex(p)]
	if e.AtLeast { // so that no upper limit holds
		e.High = math.Inf(1)
	}
	return e
}

func (t *Table) protocolIndex(p lab.Protocol) int {
	i := slices.IndexFunc(t.plan.study.Protocols, func(other lab.Protocol) bool {
		return other.Name == p.Name && other.Family == p.Family
	})
	if i < 0 {
		panic(fmt.Sprintf("the study has no protocol %q; it has %s", p.Name, list(t.Protocols)))
	}
	return i
}

// Verdict says how the protocols compare in a measure, at values as for At. With more than two protocols,
// it is Different if one differs from the first, and Alike if all are like the first.
func (t *Table) Verdict(m Measure, values ...any) Verdict {
	var all []Verdict
	for _, d := range t.row(m, values).Differences {
		all = append(all, d.Verdict)
	}
	switch {
	case slices.Contains(all, Different):
		return Different
	case len(all) == 0 || slices.Contains(all, Undecided):
		return Undecided
	}
	return Alike
}

// LacksNumber reports whether some protocol has no number for a measure, at values as for At.
func (t *Table) LacksNumber(m Measure, values ...any) bool {
	return slices.ContainsFunc(t.row(m, values).Estimates, func(e Estimate) bool { return math.IsNaN(e.Value) || e.missing == infinite })
}

func (t *Table) row(m Measure, values []any) Row {
	variables := t.variables()
	if len(values) != len(variables) && t.plan.study.GroupBy != "" {
		panic(fmt.Sprintf("the study needs %d values, the last for the group, but got %d; it has %s", len(variables), len(values), t.describeRows()))
	}
	if len(values) != len(variables) {
		panic(fmt.Sprintf("the study varies %d settings, but got %d values", len(variables), len(values)))
	}
	var texts [2]string
	for i, v := range variables {
		texts[i] = v.read(values[i]).text
	}
	for _, row := range t.Rows {
		if row.Measure.name == m.name && row.Vary == texts[0] && row.By == texts[1] {
			return row
		}
	}
	panic(fmt.Sprintf("the study has not measured %s at %v; it has %s", m.name, values, t.describeRows()))
}

// describeRows lists the measures and the values that At takes.
func (t *Table) describeRows() string {
	var measures []string
	for _, m := range t.plan.study.Measure {
		measures = append(measures, m.name)
	}
	text := list(measures)
	for _, v := range t.variables() {
		var values []string
		for _, one := range v.values {
			values = append(values, one.text)
		}
		text += fmt.Sprintf(", for %s = %s", v.name, list(values))
	}
	return text
}

// variables returns those that the study has.
func (t *Table) variables() []Variable {
	return slices.DeleteFunc([]Variable{t.plan.study.Vary, t.plan.study.By}, func(v Variable) bool { return !v.isSet() })
}

// rowsOf returns the rows of a measure.
func (t *Table) rowsOf(m Measure) []Row {
	first := indexOf(t.plan.study.Measure, m) * len(t.plan.positions)
	return t.Rows[first : first+len(t.plan.positions)]
}

func (t *Table) labelOf(m Measure) string {
	if t.plan.isQueue {
		return t.worded(cmp.Or(m.queueLabel, m.label))
	}
	return m.label
}

// logWords are needed because the time of a log's message ends with a consumer's work. An acknowledgement
// would be taken for the one that the setting acks is about.
var logWords = strings.NewReplacer("acknowledgement", "processing", "acknowledged", "processed", "queue", "log")

// worded adapts a text about a queue to a log.
func (t *Table) worded(text string) string {
	if t.plan.isLog {
		return logWords.Replace(text)
	}
	return text
}

func (t *Table) unitOf(m Measure) string {
	if t.plan.isQueue {
		return cmp.Or(m.queueUnit, m.unit)
	}
	return m.unit
}

package comparison

import (
	"cmp"
	"fmt"
	"math"
	"slices"

	"quorumlab/internal/study"
)

// Finding is one measurement of both protocols.
type Finding struct {
	Table  *Table    `json:"-"`
	Better int       `json:"better"` // the protocol with the better number
	What   string    `json:"what"`   // what was measured
	Values [2]string `json:"values"` // of each protocol, with units
	Shares [2]int    `json:"-"`      // the values in percent of the largest one
	// Extent says in how many of the aspect's cases the result is the same: "in 1 of 13 partitions".
	Extent string `json:"extent"`

	// The other fields are set only if the difference follows from the protocols.
	When   string `json:"when,omitempty"`   // completes "Prefer Raft when "
	Why    string `json:"why,omitempty"`    // the cause, in one sentence
	Source string `json:"source,omitempty"` // the paper and section that name the cause
	// Control is the worse protocol, measured again without the cause.
	Control struct {
		Name  string `json:"name"`
		Value string `json:"value"`
		Share int    `json:"-"`
	} `json:"control,omitzero"`

	gap float64 // as a fraction of the larger value
}

// unmeasured is the verdict if neither protocol has a number.
const unmeasured study.Verdict = ""

// comparisons returns the number of verdicts of the table. They are right together with 95 % confidence.
func (t *Table) comparisons() (count int) {
	for _, r := range t.Aspect.results {
		for _, which := range t.Aspect.Cases {
			if t.has(0, which, r.metric) || t.has(1, which, r.metric) {
				count++
			}
		}
	}
	return count
}

// contrast compares a result of both protocols in one case.
func (t *Table) contrast(which string, r result) (Finding, study.Verdict) {
	a, b := t.Mean(which, r.metric, 0), t.Mean(which, r.metric, 1)
	switch {
	case math.IsNaN(a) && math.IsNaN(b):
		return Finding{}, unmeasured
	case math.IsNaN(a - b):
		return Finding{}, study.Undecided
	}
	m := t.Aspect.metric(r.metric)
	f := Finding{Table: t, What: m.label() + " " + t.Aspect.where(which), Shares: [2]int{percentOf(a, max(a, b)), percentOf(b, max(a, b))}}
	if a != b && (b > a) == r.high {
		f.Better = 1
	}
	f.Values = [2]string{amount(a, 2, m.Unit), amount(b, 2, m.Unit)}
	first, second := t.estimate(which, r.metric, 0), t.estimate(which, r.metric, 1)
	verdict := study.Compare(first, second, study.DefaultMargin*max(a, b), t.comparisons()).Verdict
	if verdict == study.Different {
		f.gap = math.Abs(a-b) / max(a, b)
	}
	return f, verdict
}

// percentOf returns a number in percent of the largest one.
func percentOf(v, largest float64) int {
	if largest == 0 {
		return 0
	}
	return int(math.Round(100 * v / largest))
}

// outcomes are the results of an aspect, sorted by verdict. Of the cases with the same kind of
// difference, they have the largest.
type outcomes struct {
	counts  map[study.Verdict]int
	typical []Finding // the typical case, if the protocols are alike there
	advice  []Finding // differences with a confirmed cause
	others  []Finding
}

func (t *Table) outcomes() outcomes {
	all := outcomes{counts: make(map[study.Verdict]int)}
	for i, r := range t.Aspect.results {
		var typical []Finding
		var advice, others [2][]Finding // by the better protocol
		counts := make(map[study.Verdict]int)
		for _, which := range t.Aspect.Cases {
			f, how := t.contrast(which, r)
			counts[how]++
			all.counts[how]++
			switch {
			case how == study.Alike && i == 0 && which == t.Aspect.typical:
				typical = []Finding{f}
			case how == study.Different && t.confirm(&f, which, r.metric):
				advice[f.Better] = append(advice[f.Better], f)
			case how == study.Different:
				others[f.Better] = append(others[f.Better], f)
			}
		}
		// add adds the largest of some findings to a list.
		add := func(list *[]Finding, found []Finding, cases int) {
			if len(found) == 0 {
				return
			}
			f := slices.MaxFunc(found, func(a, b Finding) int { return cmp.Compare(a.gap, b.gap) })
			f.Extent = fmt.Sprintf("in %d of %d %s", cases, len(t.Aspect.Cases)-counts[unmeasured], t.Aspect.noun)
			if len(found) > 1 {
				f.Extent += ", most in this one"
			}
			*list = append(*list, f)
		}
		add(&all.typical, typical, counts[study.Alike])
		for better := range 2 {
			add(&all.advice, advice[better], len(advice[better]))
			add(&all.others, others[better], len(others[better]))
		}
	}
	return all
}

// Findings returns the differences that follow from the protocols. Only these are advice.
func (r *Report) Findings() []Finding { return r.Summary().Advice }

// Findings returns the findings of one aspect.
func (t *Table) Findings() []Finding { return t.outcomes().advice }

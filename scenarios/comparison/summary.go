package comparison

import (
	"fmt"
	"io"
	"slices"
	"strings"

	"quorumlab/internal/study"
	"quorumlab/internal/text/names"
	"quorumlab/internal/text/wrap"
)

// Summary contains the conclusions of a [Report], in reading order. Its JSON field names are stable
// across releases.
type Summary struct {
	Protocols []string `json:"protocols"`
	// Opening summarises the differences in Advice, in one sentence.
	Opening string `json:"opening"`
	// Result states in how many measurements the protocols are equivalent, and Alike lists examples
	// of such measurements.
	Result string    `json:"result"`
	Alike  []Finding `json:"alike"`
	// Advice lists the differences that are inherent in the protocols: a paper identifies the
	// cause, and a control experiment has confirmed it. Unless other implementations reproduce the
	// effect, Why states that it was measured in these implementations.
	Advice []Finding `json:"advice"`
	// Others lists the differences without a confirmed cause, which may be specific to the
	// implementations. If a difference occurs in multiple cases, only the largest is listed.
	Others []Finding `json:"others"`
	// Options describes which protocol extensions were enabled. It is empty unless the report
	// compares Raft with Paxos.
	Options string `json:"options"`
	// Limits describes the limitations of the comparison.
	Limits string `json:"limits"`
}

const limits = "Limitations: one simulated implementation per protocol, with identical timeouts, " +
	"back-off and heartbeats. Other implementations and networks may differ more."

// Summary groups the report's measurements by verdict, and returns the conclusions.
func (r *Report) Summary() Summary {
	s := Summary{Protocols: []string{}, Alike: []Finding{}, Advice: []Finding{}, Others: []Finding{}, Limits: limits}
	total := outcomes{counts: make(map[study.Verdict]int)}
	for _, t := range r.Tables {
		if !t.comparesRaftAndPaxos() {
			s.Limits = "Limitations: one simulated implementation per protocol. Their options may differ."
		}
		s.Options = t.options()
		if s.Options != "" && !t.plain {
			s.Options += " --plain keeps only batching."
		}
		one := t.outcomes()
		for how, n := range one.counts {
			total.counts[how] += n
		}
		s.Protocols, s.Result = t.Protocols, total.result(t.Protocols)
		s.Alike = append(s.Alike, one.typical...)
		s.Advice = append(s.Advice, one.advice...)
		s.Others = append(s.Others, one.others...)
	}
	slices.SortStableFunc(s.Advice, func(a, b Finding) int { return strings.Compare(a.When, b.When) })
	s.Opening = opening(s)
	return s
}

// opening returns the first sentence of a summary.
func opening(s Summary) string {
	if len(s.Protocols) < 2 {
		return ""
	}
	var causes []string
	for _, c := range []cause{entriesInElections, upToDateLeader, splitVotes} {
		if slices.ContainsFunc(s.Advice, func(f Finding) bool { return f.When == c.when }) {
			causes = append(causes, c.explanation())
		}
	}
	pair := s.Protocols[0] + " and " + s.Protocols[1]
	if len(causes) == 0 {
		return "These measurements found no difference that is inherent in " + pair + "."
	}
	return pair + " differ in leader election: " + strings.Join(causes, "; ") + "."
}

// result returns a sentence that states in how many measurements the protocols are equivalent. It
// omits any count that is zero.
func (o outcomes) result(protocols []string) string {
	alike, different, undecided := o.counts[study.Alike], o.counts[study.Different], o.counts[study.Undecided]
	if alike+different+undecided == 0 {
		return "Nothing could be measured."
	}
	pair := protocols[0] + " and " + protocols[1]
	ofAll := func(n int) string {
		return fmt.Sprintf("%d of %s", n, names.Count(alike+different+undecided, "measurement"))
	}
	var text string
	switch {
	case alike > 0:
		text = fmt.Sprintf("%s are within %.0f %% of each other in %s.", pair, 100*study.DefaultMargin, ofAll(alike))
	case different > 0:
		text = fmt.Sprintf("%s differ in %s.", pair, ofAll(different))
	default:
		return fmt.Sprintf("The comparison of %s is inconclusive in %s.", pair, ofAll(undecided))
	}
	switch {
	case undecided == 0:
		return text
	case alike > 0 && different > 0:
		return text + fmt.Sprintf(" They differ in %d, and the result is inconclusive in %d.", different, undecided)
	}
	return text + fmt.Sprintf(" The result is inconclusive in %d.", undecided)
}

// Widths, in characters, of the printed summary and of each of its value columns.
const (
	summaryColumns = 80
	valueColumns   = 12
)

// WriteSummary writes the report's [Summary] to w as plain text, wrapped to 80 columns.
func (r *Report) WriteSummary(w io.Writer) error {
	if len(r.Tables) == 0 {
		return nil
	}
	s := r.Summary()
	var b strings.Builder
	row := func(text string, values [2]string) {
		lines := wrap.Indented(text, indentation(text), summaryColumns-2*valueColumns)
		last := len(lines) - 1
		lines[last] = fmt.Sprintf("%-*s%*s%*s", summaryColumns-2*valueColumns, lines[last], valueColumns, values[0], valueColumns, values[1])
		b.WriteString(strings.TrimRight(strings.Join(lines, "\n"), " ") + "\n")
	}
	writeText := func(text string) {
		b.WriteString(strings.Join(wrap.Indented(text, indentation(text), summaryColumns), "\n") + "\n")
	}
	section := func(heading string, findings []Finding) {
		if len(findings) > 0 {
			b.WriteString("\n")
			row(heading, [2]string(s.Protocols))
		}
	}
	writeText(s.Opening)
	section("Differences inherent in the protocols", s.Advice)
	for i, f := range s.Advice {
		if i == 0 || f.When != s.Advice[i-1].When {
			writeText("  Prefer " + s.Protocols[f.Better] + " when " + f.When + ".")
			writeText("  " + f.citedCause())
		}
		row("    "+f.What+" ("+f.Extent+")", f.Values)
		var control [2]string
		control[1-f.Better] = f.Control.Value
		row("    "+f.Control.Name, control)
	}
	section("Examples of equivalent results", s.Alike)
	for _, f := range s.Alike {
		row("  "+f.What, f.Values)
	}
	section("Other differences in these implementations", s.Others)
	for _, f := range s.Others {
		row("  "+f.What+" ("+f.Extent+")", f.Values)
	}
	b.WriteString("\n")
	writeText(s.Result)
	if s.Options != "" {
		writeText(s.Options)
	}
	writeText(s.Limits)
	_, err := io.WriteString(w, b.String())
	return err
}

// indentation returns the leading spaces of text.
func indentation(text string) string {
	return text[:len(text)-len(strings.TrimLeft(text, " "))]
}

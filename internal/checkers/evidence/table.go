package evidence

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"quorumlab/internal/text/table"
	"quorumlab/internal/text/wrap"
)

// Width is the maximum length of a line in a test's summary. Together with the indentation that go
// test adds, a line fits into 100 columns.
const Width = 96

// compare returns the summaries of multiple protocols as a table with one row per protocol. The unit
// is as in [Options].
func compare(all []Evidence, unit string) string {
	var b strings.Builder
	columns := slices.DeleteFunc(summaryColumns(all, unit), func(c column) bool {
		return !c.always && !slices.ContainsFunc(all, func(e Evidence) bool { return c.cell(e) != "0" })
	})
	b.WriteString(fitTable(all, columns))
	b.WriteString(strings.Join(wrap.Lines(footnote(all), Width), "\n"))
	return strings.TrimRight(b.String(), "\n")
}

// fitTable formats a table within [Width]. If narrower headings do not suffice, the remaining columns
// continue in a second table.
func fitTable(all []Evidence, columns []column) string {
	if text := format(all, columns); widestLine(text) <= Width || len(columns) <= 1 {
		return text
	}
	if text := formatNarrow(all, columns); widestLine(text) <= Width {
		return text
	}
	n := max(1, len(columns)-2) // a single remaining column would look like a wrapped line
	for n > 1 && widestLine(format(all, columns[:n])) > Width {
		n--
	}
	return format(all, columns[:n]) + fitTable(all, columns[n:])
}

// column describes one statistic in the table that summarises a passing test.
type column struct {
	heading [2]string
	cell    func(Evidence) string
	always  bool // whether the column is shown even if it is zero for all protocols
}

func counter(upper, lower string, value func(Evidence) int) column {
	return column{heading: [2]string{upper, lower}, cell: func(e Evidence) string { return grouped(value(e)) }}
}

func summaryColumns(all []Evidence, unit string) (columns []column) {
	if unit != "" {
		columns = append(columns, counter("", unit+"s", func(e Evidence) int { return e.Runs }))
	}
	columns = append(columns, faultColumns(all, unit)...)
	if slices.ContainsFunc(all, func(e Evidence) bool { return len(e.Linearizable) == 0 }) {
		completed := counter("operations", "completed", func(e Evidence) int { return e.Answered })
		if !slices.ContainsFunc(all, func(e Evidence) bool { return e.Called+e.Answered > 0 }) {
			completed.heading = [2]string{"reads and", "writes"}
		}
		completed.always = true
		columns = append(columns, completed)
	}
	return append(columns,
		counter("operations", "linearizable", Evidence.linearizableOperations),
		counter("writes with", "later reads", func(e Evidence) int { return e.WritesRead }),
		counter("invariants", "held", func(e Evidence) int { return len(e.Invariants) }),
		counter("expectations", "met", Evidence.expectationsMet),
		serviceColumn(all),
	)
}

func faultColumns(all []Evidence, unit string) []column {
	hits := func(key, upper, lower string) column {
		return column{heading: [2]string{upper, lower}, cell: func(e Evidence) string {
			if e.missedSomeRuns(key) {
				return fmt.Sprintf("in %s of %s", grouped(e.HitRuns[key]), count(e.Runs, cmp.Or(unit, "seed")))
			}
			return grouped(e.Hits[key])
		}}
	}
	servers := "servers"
	if slices.ContainsFunc(all, func(e Evidence) bool { return e.Hits[LeaderCrashed] > 0 }) {
		servers = "others"
	}
	columns := []column{hits(LeaderCrashed, "leaders", "crashed"), hits(ServerCrashed, servers, "crashed")}
	var kinds []string
	for _, e := range all {
		kinds = append(kinds, e.otherKinds()...)
	}
	slices.Sort(kinds)
	kinds = slices.Compact(kinds)
	if len(kinds) <= maxKindsShown {
		for _, kind := range kinds {
			noun := all[0].nounOfHits(kind)
			modifier, head, _ := strings.CutLast(noun, " ")
			columns = append(columns, hits(kind, modifier, head+"s"))
		}
		return columns
	}
	return append(columns,
		counter("other", "faults", Evidence.otherHits),
		counter("fault", "kinds", func(e Evidence) int { return len(e.otherKinds()) }),
	)
}

func serviceColumn(all []Evidence) column {
	c := column{heading: [2]string{"service", "available"}}
	if slices.ContainsFunc(all, func(e Evidence) bool { return len(e.Hits) > 0 }) {
		c.heading[1] = "resumed"
	}
	isChecked := slices.ContainsFunc(all, func(e Evidence) bool { return e.Resumed > 0 })
	c.cell = func(e Evidence) string {
		switch {
		case !isChecked:
			return "0" // omits the column
		case e.Resumed == 0:
			return "not checked"
		case e.Resumed == e.Runs:
			return "yes"
		}
		return "checked in " + grouped(e.Resumed)
	}
	return c
}

// format returns a table whose headings have two lines.
func format(all []Evidence, columns []column) string {
	upper, lower := []string{""}, []string{""}
	for _, c := range columns {
		upper, lower = append(upper, c.heading[0]), append(lower, c.heading[1])
	}
	return formatRows(&table.Table{Rows: [][]string{upper, lower}}, all, columns)
}

// formatNarrow is like format, but puts each word of a heading on a separate line.
func formatNarrow(all []Evidence, columns []column) string {
	headings := []string{""}
	for _, c := range columns {
		headings = append(headings, strings.TrimSpace(c.heading[0]+" "+c.heading[1]))
	}
	return formatRows(&table.Table{Rows: [][]string{headings}, Wrap: 1}, all, columns)
}

// formatRows adds a row for each protocol to t, and returns the table's text.
func formatRows(t *table.Table, all []Evidence, columns []column) string {
	for _, e := range all {
		row := []string{e.Protocol}
		for _, c := range columns {
			row = append(row, c.cell(e))
		}
		t.Rows = append(t.Rows, row)
	}
	var b strings.Builder
	_ = t.WriteText(&b) // writing to a strings.Builder cannot fail
	return b.String()
}

func widestLine(text string) (width int) {
	for line := range strings.SplitSeq(text, "\n") {
		width = max(width, len([]rune(line)))
	}
	return width
}

// footnote returns the text below the summary table, which names the linearizability checkers and
// notes that only faults that took effect are counted.
func footnote(all []Evidence) string {
	var sentences, checkers []string
	if slices.ContainsFunc(all, func(e Evidence) bool { return len(e.Hits) > 0 }) {
		sentences = append(sentences, "Only faults that took effect are counted.")
	}
	if slices.ContainsFunc(all, func(e Evidence) bool { return e.NoAutomaticFaults }) {
		sentences = append(sentences, "The handlers' automatic faults were off.")
	}
	if slices.ContainsFunc(all, Evidence.omitsEveryRead) {
		sentences = append(sentences, "Final reads are not counted as operations.")
	}
	checked := slices.DeleteFunc(slices.Clone(all), func(e Evidence) bool { return len(e.Linearizable) == 0 })
	same := true
	for _, e := range checked {
		checkers = append(checkers, fmt.Sprintf("%s (%s)", e.Protocol, e.describeCheckers()))
		same = same && e.describeCheckers() == checked[0].describeCheckers()
	}
	if len(checked) == len(all) && same {
		checkers = []string{checked[0].describeCheckers()}
	}
	if len(checked) > 0 {
		sentences = append(sentences, "Checkers: "+strings.Join(checkers, ", ")+".")
	}
	return strings.Join(sentences, " ")
}

// Passed pairs the evidence from a protocol's passing runs with the result of calling [Judge] on
// that evidence.
type Passed struct {
	Evidence
	Judgement Judgement
}

// Report returns the summary of a passing test, followed by the notes on each protocol. A single
// protocol is summarised in a sentence, and multiple protocols in a table.
func Report(passed []Passed, unit string) string {
	var lines []string
	var all []Evidence
	for _, p := range passed {
		all = append(all, p.Evidence.withExperiments())
	}
	if len(passed) == 1 {
		lines = hanging(passed[0].Protocol + ": " + passed[0].Judgement.Summary)
	} else if len(passed) > 1 {
		lines = []string{compare(all, unit)}
	}
	var shared Evidence
	for _, p := range passed {
		shared.Searches.Add(p.Searches)
		shared.GiveUp.Add(p.GiveUp)
		shared.Discard.Add(p.Discard)
		for _, note := range p.Judgement.Notes {
			switch {
			case slices.Contains(p.notesOnHandlers(), note):
			case len(passed) > 1:
				lines = append(lines, hanging(p.Protocol+": note: "+note)...)
			default:
				lines = append(lines, hanging("note: "+note)...)
			}
		}
	}
	for _, note := range shared.notesOnHandlers() {
		lines = append(lines, hanging("note: "+note)...)
	}
	return strings.Join(lines, "\n")
}

// hanging wraps text to [Width], and indents all lines but the first.
func hanging(text string) []string {
	lines := wrap.Indented(text, "  ", Width)
	lines[0] = strings.TrimPrefix(lines[0], "  ")
	return lines
}

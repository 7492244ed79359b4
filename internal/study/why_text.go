package study

import (
	"fmt"
	"math"
	"slices"

	"quorumlab/internal/study/critical"
	"quorumlab/internal/text/table"
	"quorumlab/lab"
)

// TimePart is one latency component of a data point, with its confidence interval, in milliseconds.
type TimePart struct {
	Name  string `json:"name"`
	Value Number `json:"value"`
	Low   Number `json:"low"`
	High  Number `json:"high"`
	// Share is the percentage of runs that contain the component or, for latency metrics, the
	// percentage of operations.
	Share Number `json:"share"`
}

// parts returns the latency components of the given protocol's estimate. For availability, the
// components add up to the total outage time.
func (r Row) parts(protocol int) []TimePart { return side{r, protocol}.breakdown().timeParts() }

func (b breakdown) timeParts() (all []TimePart) {
	for _, part := range b.mean.parts() {
		e := b.estimate(part)
		all = append(all, TimePart{string(part), Number(e.Value), Number(e.Low), Number(e.High), Number(100 * b.mean[part].Share)})
	}
	return all
}

// PartAt is like At, but returns the time spent in the named component. The estimate is NaN if the
// data point could not be split into components. PartAt panics if the name is unknown, or if the
// study did not compute components for m.
func (t *Table) PartAt(p lab.Protocol, m Measure, name string, values ...any) Estimate {
	part := critical.Part(name)
	if part.Rank() < 0 {
		panic(fmt.Sprintf("unknown latency component %q; want one of %q", name, critical.Parts()))
	}
	row, i := t.row(m, values), t.protocolIndex(p)
	if row.breakdowns == nil {
		panic(fmt.Sprintf("%s has no components; want a duration metric, in a study with Why set", m.name))
	}
	if row.breakdowns[i].mean == nil {
		return missingEstimate(row.Estimates[i].missing)
	}
	parts := []critical.Part{part}
	// In release 0.5, failed elections included failed pre-votes, and existing tests rely on that.
	if part == critical.FailedElections {
		parts = append(parts, critical.FailedPreVotes)
	}
	e := row.breakdowns[i].estimate(parts...)
	e.partial = row.Estimates[i].partial
	if e.AtLeast {
		e.High = math.Inf(1)
	}
	return e
}

// explainPoint sets a point's ID, and adds its latency components and bottleneck if they are known.
func (t *Table) explainPoint(point *Point, row Row, protocol int) {
	point.ID = row.index*len(t.Protocols) + protocol
	if row.Measure.hasBars() {
		point.Parts = row.parts(protocol)
	}
	if l, ok := t.meanLoad(row, protocol); ok && row.Measure.hasLimit() {
		point.Limit = l.limit()
	}
}

// tablesOfCauses returns the table of latency components or resource utilisation for metric m, or
// nil if there is no such table.
func (t *Table) tablesOfCauses(m Measure) []string {
	switch {
	case !t.plan.study.Why:
		return nil
	case m.hasLimit():
		return t.tableOfCauses(m, "resource utilisation (%)", "resource", t.busyLines)
	case m.hasParts():
		return t.tableOfCauses(m, "components of the "+t.timeLabel(m)+" (ms)", "component", partLines)
	}
	return nil
}

// tableOfCauses formats a table by calling lines for each row of metric m. Each line consists of a
// name followed by one cell per protocol.
func (t *Table) tableOfCauses(m Measure, title, kind string, lines func(Row) [][]any) []string {
	var heading []string
	for _, v := range t.variables() {
		heading = append(heading, v.column())
	}
	rows := table.New(slices.Concat(heading, []string{kind}, t.Protocols)...)
	rows.Indent = 2
	isEmpty := true
	for _, row := range t.rowsOf(m) {
		values := t.valueCells(row)
		for _, line := range lines(row) {
			rows.Add(slices.Concat(values, line)...)
			values = slices.Repeat([]any{""}, len(values))
			isEmpty = false
		}
	}
	if isEmpty {
		return nil
	}
	return []string{fmt.Sprintf("%s\n%s", title, rows)}
}

// partLines returns a table line for each latency component in row. All values use the same number
// of decimal places, so that a reader can add them up.
func partLines(row Row) (lines [][]any) {
	var parts []critical.Part
	smallest := math.Inf(1)
	for _, b := range row.breakdowns {
		parts = append(parts, b.mean.parts()...)
		if b.total.Value > 0 {
			smallest = min(smallest, b.total.Value)
		}
	}
	decimals := Estimate{Value: smallest, Low: smallest, High: smallest}.decimals()
	for _, part := range ranked(parts) {
		line := []any{part}
		for _, b := range row.breakdowns {
			line = append(line, b.cell(part, decimals))
		}
		lines = append(lines, line)
	}
	return lines
}

func (b breakdown) cell(part critical.Part, decimals int) string {
	switch {
	case b.mean == nil:
		return "?"
	case b.mean.time(part) == 0:
		return "-"
	case b.mean.time(part) < math.Pow10(-decimals)/2:
		return fmt.Sprintf("<%.*f", decimals, math.Pow10(-decimals))
	}
	return fmt.Sprintf("%.*f", decimals, b.mean.time(part))
}

func (t *Table) busyLines(row Row) (lines [][]any) {
	const visible = 0.005
	for _, resource := range slices.Concat(critical.Resources(), critical.QueueResources()) {
		line, isBusy := []any{resource}, false
		for protocol := range t.Protocols {
			l, ok := t.meanLoad(row, protocol)
			cell := "?"
			if ok {
				cell = fmt.Sprintf("%.0f", 100*l.Busy[resource])
			}
			line = append(line, cell)
			isBusy = isBusy || l.Busy[resource] >= visible
		}
		if isBusy {
			lines = append(lines, line)
		}
	}
	return lines
}

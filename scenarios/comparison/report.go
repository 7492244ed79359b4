package comparison

import (
	"bytes"
	"encoding/csv"
	"encoding/json"
	"fmt"
	"io"
	"math"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"quorumlab/internal/system/outfile"
	"quorumlab/internal/text/shell"
	"quorumlab/internal/text/table"
	"quorumlab/internal/text/wrap"
)

// Sentences describes the results in prose. The first sentence counts the measurements in which the
// protocols are equivalent. It is followed by each difference, with its cause if known, and then by
// any other observations.
func (t *Table) Sentences() []string {
	found := t.outcomes()
	all := []string{found.result(t.Protocols)}
	for _, f := range append(found.advice, found.others...) {
		all = append(all, sentence(fmt.Sprintf("%s: %s with %s, %s with %s (%s)",
			f.What, f.Values[0], t.Protocols[0], f.Values[1], t.Protocols[1], f.Extent)))
		if f.Why == "" {
			all[len(all)-1] += " No known cause explains this difference in these implementations."
			continue
		}
		all = append(all, fmt.Sprintf("%s %s: %s.", f.citedCause(), f.Control.Name, f.Control.Value))
	}
	if t.Aspect.explain != nil {
		all = append(all, t.Aspect.explain(t)...)
	}
	return all
}

// Headline returns the first of [Table.Sentences], which counts the measurements in which the
// protocols are equivalent.
func (t *Table) Headline() string { return t.Sentences()[0] }

// Pictures returns the figures for the table. They are drawn on the first call and cached.
func (t *Table) Pictures() []Picture {
	if t.pictures == nil {
		t.pictures = t.Aspect.draw(t)
	}
	return t.pictures
}

// Command returns the command line that reproduces the table with the given seed.
func (t *Table) Command(seed uint64) string {
	arguments := []string{"compare", t.Aspect.Name, "--seed", strconv.FormatUint(seed, 10)}
	if t.plain {
		arguments = append(arguments, "--plain")
	}
	return shell.Quorumlab(arguments...)
}

// tableJSON is the JSON representation of a Table.
type tableJSON struct {
	Aspect    string   `json:"aspect"`
	Title     string   `json:"title"`
	Setup     string   `json:"setup"`
	Trials    int      `json:"trials"`
	Rows      []Row    `json:"rows"`
	Headline  string   `json:"headline"`
	Sentences []string `json:"sentences"`
}

// MarshalJSON implements json.Marshaler.
func (t *Table) MarshalJSON() ([]byte, error) {
	return json.Marshal(tableJSON{t.Aspect.Name, t.Aspect.Title, t.Aspect.Setup, t.Aspect.Trials, t.Rows(), t.Headline(), t.Sentences()})
}

// MarshalJSON implements json.Marshaler.
func (r Row) MarshalJSON() ([]byte, error) {
	return json.Marshal(map[string]any{
		"case": r.Case, "metric": r.Metric, "protocol": r.Protocol,
		"measured": finite(r.Measured), "uncertainty": finite(r.Uncertainty), "trials": r.Trials,
		"low": finite(r.Low), "high": finite(r.High),
	})
}

// finite returns a pointer to v, or nil if v is NaN or infinite, because JSON cannot represent
// those values.
func finite(v float64) *float64 {
	if math.IsNaN(v) || math.IsInf(v, 0) {
		return nil
	}
	return &v
}

// Columns returns the column headings for displaying the table: "case", "protocol", and then the
// label and unit of each metric.
func (t *Table) Columns() []string {
	columns := []string{"case", "protocol"}
	for _, m := range t.Aspect.Metrics {
		columns = append(columns, withUnit(m.label(), m.Unit))
	}
	return columns
}

// Cells returns the formatted rows of the table, one for each case and protocol. The cells in each
// row correspond to [Table.Columns].
func (t *Table) Cells() (rows [][]string) {
	for _, which := range t.Aspect.Cases {
		for i, p := range t.Protocols {
			row := []string{which, p}
			for _, m := range t.Aspect.Metrics {
				row = append(row, formatNumber(t.Mean(which, m.Name, i)))
			}
			rows = append(rows, row)
		}
	}
	return rows
}

// WriteText writes the findings and measurements of every table to w, as plain text. It splits a table
// that is wider than 120 columns into blocks, each of which repeats the case and protocol.
func (r *Report) WriteText(w io.Writer) error {
	for _, t := range r.Tables {
		fmt.Fprintf(w, "\n%s\n\n", t.Aspect.Title)
		for _, s := range t.Sentences() {
			const bullet, indent = "  - ", "\n    "
			fmt.Fprintln(w, bullet+strings.Join(wrap.Lines(s, detailColumns-len(bullet)), indent))
		}
		for _, block := range t.blocks() {
			if _, err := fmt.Fprint(w, "\n", block); err != nil {
				return err
			}
		}
	}
	return nil
}

// detailColumns is the maximum width, in characters, of the output of WriteText.
const detailColumns = 120

// blocks formats the measurements as one or more tables, each with as many metrics as fit in
// detailColumns, but at least one.
func (t *Table) blocks() (blocks []string) {
	const keyColumns = 2 // the case and protocol
	rows := append([][]string{t.Columns()}, t.Cells()...)
	format := func(from, to int) string {
		block := table.Table{Indent: 2, Wrap: 12}
		for _, row := range rows {
			block.Rows = append(block.Rows, slices.Concat(row[:keyColumns], row[from:to]))
		}
		return block.String()
	}
	isTooWide := func(line string) bool { return utf8.RuneCountInString(line) > detailColumns }
	from, end := keyColumns, len(rows[0])
	for next := from + 1; next < end; next++ {
		if slices.ContainsFunc(strings.Split(format(from, next+1), "\n"), isTooWide) {
			blocks = append(blocks, format(from, next))
			from = next
		}
	}
	return append(blocks, format(from, end))
}

// Draw saves the table's figures in dir, which must already exist. It writes each figure as a 16:9
// slide in PNG, SVG and PDF format, along with a CSV file of the measurements, and returns the
// names of the PNG files. The seed is used only for the command line in each figure's description.
func (t *Table) Draw(dir string, seed uint64) (names []string, err error) {
	for _, p := range t.Pictures() {
		f := *p.Figure
		f.Description += "\n" + shell.WithoutPath(t.Command(seed))
		for _, extension := range []string{".svg", ".png", ".pdf"} {
			if err := outfile.Save(filepath.Join(dir, p.Name+extension), f.Save); err != nil {
				return nil, err
			}
		}
		if err := t.saveCSV(filepath.Join(dir, p.Name+".csv")); err != nil {
			return nil, err
		}
		names = append(names, p.Name+".png")
	}
	return names, nil
}

// saveCSV writes the table's rows to a CSV file.
func (t *Table) saveCSV(path string) error {
	number := func(v float64) string {
		if finite(v) == nil {
			return ""
		}
		return strconv.FormatFloat(round(v, 6), 'f', -1, 64)
	}
	rows := [][]string{{"case", "metric", "protocol", "measured", "low", "high", "trials"}}
	for _, r := range t.Rows() {
		rows = append(rows, []string{r.Case, r.Metric, r.Protocol, number(r.Measured), number(r.Low), number(r.High), strconv.Itoa(r.Trials)})
	}
	var file bytes.Buffer
	err := csv.NewWriter(&file).WriteAll(rows)
	if err != nil {
		return err
	}
	return outfile.WriteFile(path, file.Bytes())
}

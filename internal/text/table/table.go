// Package table formats text tables for terminals and Markdown.
package table

import (
	"fmt"
	"io"
	"strings"
	"text/tabwriter"

	"quorumlab/internal/text/wrap"
)

// Table holds rows of text cells.
type Table struct {
	Rows [][]string // the first row is the heading
	// Indent is the number of spaces before each line in plain text output.
	Indent int
	// Wrap is the width at which column headings are word-wrapped. If zero, they are not wrapped.
	Wrap int
}

// New returns a table with the given column headings.
func New(heading ...string) *Table { return &Table{Rows: [][]string{heading}} }

// Add appends a row, formatting each cell with fmt.Sprint. A short row is padded with empty cells.
func (t *Table) Add(cells ...any) {
	row := make([]string, max(len(t.Rows[0]), len(cells)))
	for i, c := range cells {
		row[i] = fmt.Sprint(c)
	}
	t.Rows = append(t.Rows, row)
}

// inCell replaces the characters that would break the table layout with spaces.
var inCell = strings.NewReplacer("\t", " ", "\n", " ", "\r", " ", "\v", " ", "\f", " ")

// WriteText writes the table to w as plain text with aligned columns.
func (t *Table) WriteText(w io.Writer) error {
	var b strings.Builder
	columns := tabwriter.NewWriter(&b, 0, 0, 2, ' ', 0)
	for _, row := range append(t.heading(), t.Rows[1:]...) {
		cells := make([]string, len(row))
		for i, cell := range row {
			cells[i] = inCell.Replace(cell)
		}
		fmt.Fprintln(columns, strings.Join(cells, "\t"))
	}
	columns.Flush() // writing to a strings.Builder cannot fail
	for line := range strings.Lines(b.String()) {
		if _, err := fmt.Fprintf(w, "%*s%s\n", t.Indent, "", strings.TrimRight(line, " \n")); err != nil {
			return err
		}
	}
	return nil
}

// heading returns the heading as one row per wrapped line. Headings with fewer lines are aligned to
// the bottom.
func (t *Table) heading() [][]string {
	if t.Wrap == 0 {
		return t.Rows[:1:1]
	}
	var wrapped [][]string
	height := 0
	for _, name := range t.Rows[0] {
		lines := wrap.Lines(name, t.Wrap)
		wrapped = append(wrapped, lines)
		height = max(height, len(lines))
	}
	rows := make([][]string, height)
	for i := range rows {
		rows[i] = make([]string, len(wrapped))
		for j, lines := range wrapped {
			if k := i - (height - len(lines)); k >= 0 {
				rows[i][j] = lines[k]
			}
		}
	}
	return rows
}

// String returns the table as plain text with aligned columns.
func (t *Table) String() string {
	var b strings.Builder
	_ = t.WriteText(&b) // writing to a strings.Builder cannot fail
	return b.String()
}

// Markdown returns the table in Markdown syntax.
func (t *Table) Markdown() string {
	var b strings.Builder
	for i, row := range t.Rows {
		for _, cell := range row {
			b.WriteString("| " + strings.ReplaceAll(inCell.Replace(cell), "|", `\|`) + " ")
		}
		b.WriteString("|\n")
		if i == 0 {
			b.WriteString(strings.Repeat("|---", len(row)) + "|\n")
		}
	}
	return b.String()
}

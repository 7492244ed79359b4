// Package table writes tables of text, for terminals and for Markdown.
package table

import (
	"fmt"
	"io"
	"strings"
	"text/tabwriter"

	"quorumlab/internal/text/wrap"
)

// Table is a table of text.
type Table struct {
	Rows [][]string // the first one is the heading
	// Indent is the number of spaces before each line of text.
	Indent int
	// Wrap breaks longer headings into lines of this width, between words. Zero means never.
	Wrap int
}

// New returns a table with a heading.
func New(heading ...string) *Table { return &Table{Rows: [][]string{heading}} }

// Add adds a row. Cells that are not strings are written as fmt.Print does. Cells that are
// missing at the end of the row stay empty.
func (t *Table) Add(cells ...any) {
	row := make([]string, max(len(t.Rows[0]), len(cells)))
	for i, c := range cells {
		row[i] = fmt.Sprint(c)
	}
	t.Rows = append(t.Rows, row)
}

// inCell keeps a text in its cell.
var inCell = strings.NewReplacer("\t", " ", "\n", " ", "\r", " ", "\v", " ", "\f", " ")

// WriteText writes aligned columns.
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
	columns.Flush() // a strings.Builder takes everything
	for line := range strings.Lines(b.String()) {
		if _, err := fmt.Fprintf(w, "%*s%s\n", t.Indent, "", strings.TrimRight(line, " \n")); err != nil {
			return err
		}
	}
	return nil
}

// heading returns the lines of the heading. Short ones are at the bottom.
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

// String returns what WriteText writes.
func (t *Table) String() string {
	var b strings.Builder
	_ = t.WriteText(&b) // a strings.Builder takes everything
	return b.String()
}

// Markdown returns the table for a Markdown page.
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

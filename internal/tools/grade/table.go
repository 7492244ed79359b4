package grade

import (
	"bytes"
	"cmp"
	"encoding/csv"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"quorumlab/internal/system/outfile"
)

// tableRow is one row of the grade table.
type tableRow struct {
	student, exercise, stage string
	result                   string // passed, failed, not tried, does not compile, ...
	points, of               int
	why                      string // explanation of the failure; may span multiple lines
	summary                  string // if not empty, replaces why in the CSV table
	warning                  string // a problem that did not cost any points
	page                     string // path of the HTML or text report for the failure, or empty
}

// text returns the explanation of the failure, followed by any warning.
func (r *tableRow) text() string {
	if r.warning == "" {
		return r.why
	}
	return strings.TrimSpace(r.why + "\nwarning: " + r.warning)
}

// explain copies the failure report for this row of the grade table into dir. If the row has no
// report file but has a multi-line explanation, it saves the explanation as a text file instead.
func (r *tableRow) explain(dir string) (err error) {
	name, content := r.exercise+".txt", []byte(r.why)
	switch {
	case r.page != "":
		name = filepath.Base(r.page)
		content, err = os.ReadFile(r.page)
	case !strings.Contains(strings.TrimSpace(r.why), "\n"):
		return nil
	case r.stage != "":
		name = r.exercise + "-" + r.stage + ".txt"
	}
	if err := errors.Join(err, os.MkdirAll(dir, 0o755)); err != nil {
		return err
	}
	r.page = filepath.Join(dir, name)
	return outfile.WriteFile(r.page, content)
}

// result returns the overall result for the exercise: the points, or the reason why grading
// stopped.
func (g gradedSolution) result() string {
	points, of := 0, 0
	for _, r := range g.rows {
		points, of = points+r.points, of+r.of
	}
	last := g.rows[len(g.rows)-1]
	switch {
	case last.stage == "":
		return last.result
	case of == 0:
		return "0"
	}
	return fmt.Sprintf("%d of %d", points, of)
}

// fullMarks is the maximum number of points for each exercise.
const fullMarks = 100

// totalRow returns a row with a student's total points across all submitted exercises.
func totalRow(s submission, work []gradedSolution) tableRow {
	total := tableRow{student: s.student, exercise: totalName, of: fullMarks * len(s.work)}
	for _, w := range work {
		for _, r := range w.rows {
			total.points += r.points
		}
	}
	var notes []string
	for _, w := range s.work {
		notes = append(notes, w.notes...)
	}
	total.why = strings.Join(notes, "; ")
	return total
}

const totalName = "total"

// formatTable encodes the rows as CSV, with report paths relative to dir. The output starts with a
// byte order mark, without which Excel garbles non-ASCII characters.
func formatTable(rows []tableRow, dir string) []byte {
	b := bytes.NewBufferString("\ufeff")
	w := csv.NewWriter(b)
	write := func(cells ...string) {
		for i, cell := range cells {
			cells[i] = escapeCell(cell)
		}
		w.Write(cells) // writes to a bytes.Buffer cannot fail
	}
	write("student", "exercise", "stage", "result", "points", "of", "explanation", "counterexample")
	for _, r := range rows {
		points, of := "", ""
		if r.of > 0 {
			points, of = strconv.Itoa(r.points), strconv.Itoa(r.of)
		} else if r.exercise == totalName {
			points = "0"
		}
		write(r.student, r.exercise, r.stage, r.result, points, of, summaryLine(cmp.Or(r.summary, r.why)), relativeTo(dir, r.page))
	}
	w.Flush()
	return b.Bytes()
}

// summaryLine returns the first line of an explanation, skipping the "# package" header that the go
// command prints. A line that ends in a comma is joined with the next line.
func summaryLine(why string) string {
	lines := strings.Split(strings.TrimSpace(why), "\n")
	for len(lines) > 1 && strings.HasPrefix(lines[0], "#") {
		lines = lines[1:]
	}
	line := lines[0]
	for _, next := range lines[1:] {
		if !strings.HasSuffix(line, ",") {
			break
		}
		line += " " + strings.TrimSpace(next)
	}
	return line
}

func relativeTo(dir, path string) string {
	if path == "" {
		return ""
	}
	base, err := filepath.Abs(dir)
	if err != nil {
		return path
	}
	relative, err := filepath.Rel(base, path)
	if err != nil {
		return path
	}
	return filepath.ToSlash(relative)
}

// escapeCell prevents a spreadsheet from interpreting text as a formula.
func escapeCell(text string) string {
	if text != "" && strings.ContainsAny(text[:1], "=+-@\t\r") {
		return "'" + text
	}
	return text
}

package experiment

import (
	"bytes"
	_ "embed"
	"encoding/csv"
	"encoding/json"
	"fmt"
	"html/template"
	"io"
	"math"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"quorumlab/internal/system/outfile"
	"quorumlab/internal/text/shell"
	"quorumlab/internal/text/table"
	"quorumlab/internal/text/wrap"
	"quorumlab/plots"
	"quorumlab/report"
)

// Picture is a figure together with its file name, without an extension.
type Picture struct {
	Name   string
	Figure *plots.Figure
}

// summary is the JSON representation of a Result.
type summary struct {
	Experiment string `json:"experiment"`
	Source     string `json:"source"`
	Trials     int    `json:"trials"`
	Seed       uint64 `json:"seed"`
	Rows       []Row  `json:"rows"`
}

// MarshalJSON implements json.Marshaler.
func (r *Result) MarshalJSON() ([]byte, error) {
	return json.Marshal(summary{r.Experiment.Name, r.Experiment.Source, r.Trials, r.Seed, r.Rows})
}

// MarshalJSON implements json.Marshaler. A measured value that is NaN or infinite is encoded as
// null.
func (r Row) MarshalJSON() ([]byte, error) {
	type plain Row
	if !math.IsNaN(r.Measured) && !math.IsInf(r.Measured, 0) {
		return json.Marshal(plain(r))
	}
	return json.Marshal(struct {
		plain
		Measured *float64 `json:"measured"`
	}{plain: plain(r)})
}

// Command returns the shell command that reproduces this result.
func (r *Result) Command() string {
	words := []string{"experiment", r.Experiment.Name, "--trials", strconv.Itoa(r.Trials), "--seed", strconv.FormatUint(r.Seed, 10)}
	names := namesOf(r.cases)
	if !slices.Equal(names, r.Experiment.Cases) {
		for _, name := range names {
			words = append(words, "--case", name)
		}
	}
	return shell.Quorumlab(words...)
}

// cells formats the row for display, with one string per table column.
func (r Row) cells() []string {
	return []string{r.Case, metricLabel(r.Metric), formatNumber(r.Measured), optional(r.Published), optional(r.Tolerance), r.Verdict()}
}

var columns = []string{"case", "metric", "measured", "published", "tolerance", "ok"}

// Verdict returns "ok" if the measured value agrees with the published value, "OUT" if it is out of
// tolerance, and "" if the row is not checked.
func (r Row) Verdict() string {
	switch {
	case r.OK == nil:
		return ""
	case *r.OK:
		return "ok"
	}
	return "OUT"
}

// formatNumber formats v without an exponent, rounding it to five significant digits unless it is very
// large or very small.
func formatNumber(v float64) string {
	if v != 0 && math.Abs(v) >= 1e5 {
		return strconv.FormatFloat(v, 'f', 0, 64)
	}
	text := strconv.FormatFloat(v, 'g', 5, 64)
	if strings.Contains(text, "e") {
		return strconv.FormatFloat(v, 'f', -1, 64)
	}
	return text
}

func optional(v *float64) string {
	if v == nil {
		return ""
	}
	return formatNumber(*v)
}

// WriteText writes the result to w as a plain-text table.
func (r *Result) WriteText(w io.Writer) error {
	fmt.Fprintf(w, "%s: %s\n  %s\n  trials %d, seed %d\n\n", r.Experiment.Name, r.Experiment.Title, r.Experiment.Source, r.Trials, r.Seed)
	text := r.table()
	text.Indent = 2
	if err := text.WriteText(w); err != nil {
		return err
	}
	_, err := fmt.Fprintf(w, "\n  %s\n", r.conclusion())
	return err
}

// table returns the result rows as a human-readable table.
func (r *Result) table() *table.Table {
	t := table.New(columns...)
	for _, row := range r.Rows {
		t.Rows = append(t.Rows, row.cells())
	}
	return t
}

// conclusion returns a sentence that states how many published values were reproduced.
func (r *Result) conclusion() string {
	compared := 0
	for _, row := range r.Rows {
		if row.OK != nil {
			compared++
		}
	}
	if compared == 0 {
		return "there are no published values to compare with"
	}
	text := fmt.Sprintf("%d of %d published values reproduced within tolerance", compared-len(r.Failed()), compared)
	if !r.OK() && r.Trials < r.Experiment.Trials {
		text += fmt.Sprintf(" (the tolerances assume %d trials, not %d)", r.Experiment.Trials, r.Trials)
	}
	return text
}

// markdown renders the result as a Markdown page.
func (r *Result) markdown() []byte {
	var b bytes.Buffer
	fmt.Fprintf(&b, "# %s\n\n%s. Source: %s.\n\n%s\n\n", r.Experiment.Name, r.Experiment.Title, r.Experiment.Source, r.Experiment.Story)
	fmt.Fprintf(&b, "%s\n%s.\n", r.table().Markdown(), r.conclusion())
	for _, name := range r.pictures() {
		fmt.Fprintf(&b, "\n![%s](%s)\n", name, name)
	}
	fmt.Fprintf(&b, "\nTo reproduce this measurement, run `%s`\n", r.Command())
	return b.Bytes()
}

// csv encodes the result rows as CSV, at full precision.
func (r *Result) csv() ([]byte, error) {
	var b bytes.Buffer
	w := csv.NewWriter(&b)
	exact := func(v *float64) string {
		if v == nil {
			return ""
		}
		return strconv.FormatFloat(*v, 'g', -1, 64)
	}
	rows := [][]string{columns}
	for _, row := range r.Rows {
		ok := ""
		if row.OK != nil {
			ok = strconv.FormatBool(*row.OK)
		}
		rows = append(rows, []string{row.Case, row.Metric, exact(&row.Measured), exact(row.Published), exact(row.Tolerance), ok})
	}
	err := w.WriteAll(rows)
	return b.Bytes(), err
}

// figures returns the experiment's figures, split as necessary so that each fits on a slide.
func (r *Result) figures() (slides []Picture) {
	if r.Experiment.draw == nil {
		return nil
	}
	for _, p := range r.Experiment.draw(r) {
		p.Figure.Caption = strings.TrimSpace(p.Figure.Caption + "\nSource: " + r.Experiment.Source + "\n" + shell.WithoutPath(r.Command()))
		for i, slide := range p.Figure.Slides() {
			name := p.Name
			if i > 0 {
				name += "-" + strconv.Itoa(i+1)
			}
			slides = append(slides, Picture{name, slide})
		}
	}
	return slides
}

// pictures returns the file names of the PNG figures.
func (r *Result) pictures() (names []string) {
	for _, p := range r.figures() {
		names = append(names, p.Name+".png")
	}
	return names
}

// Save writes the result to dir as JSON, CSV and Markdown, and its figures as PNG and SVG. The
// directory must already exist. Save returns the paths of the files that it wrote.
func (r *Result) Save(dir string) (paths []string, err error) {
	object, err := json.MarshalIndent(r, "", "  ")
	if err != nil {
		return nil, err
	}
	sheet, err := r.csv()
	if err != nil {
		return nil, err
	}
	for extension, content := range map[string][]byte{".json": append(object, '\n'), ".csv": sheet, ".md": r.markdown()} {
		path := filepath.Join(dir, r.Experiment.Name+extension)
		if err := outfile.WriteFile(path, content); err != nil {
			return nil, err
		}
		paths = append(paths, path)
	}
	for _, p := range r.figures() {
		for _, extension := range []string{".png", ".svg"} {
			path := filepath.Join(dir, p.Name+extension)
			if err := outfile.Save(path, p.Figure.Save); err != nil {
				return nil, err
			}
			paths = append(paths, path)
		}
	}
	slices.Sort(paths)
	return paths, nil
}

//go:embed page.html
var pageSource string

var pageBody = template.Must(template.New("page").Parse(pageSource))

// WritePage writes a self-contained HTML report of the results to path.
func WritePage(path string, results []*Result) error {
	type shown struct {
		*Result
		Paragraphs []paragraph
		Rows       [][]string
		Conclusion string
		Pictures   []report.Inset
	}
	var all []shown
	for _, r := range results {
		var pictures []report.Inset
		for _, p := range r.figures() {
			svg, err := p.Figure.Inset()
			if err != nil {
				return err
			}
			pictures = append(pictures, report.Inset{Title: p.Figure.Title, Data: report.Inline(svg)})
		}
		all = append(all, shown{r, paragraphs(r.Experiment.Story), r.table().Rows[1:], r.conclusion(), pictures})
	}
	return report.Page{
		Title: "Quorumlab: reproducing published results", Template: pageBody,
		Data: map[string]any{"Results": all, "Columns": columns},
	}.Save(path)
}

// Explanation returns the Story field as plain text for a terminal, indented like the table that
// [Result.WriteText] prints. Each paragraph ends with an empty line.
func (e Experiment) Explanation() string {
	const width = 80
	var lines []string
	for _, p := range paragraphs(e.Story) {
		switch {
		case p.Verbatim != "":
			for line := range strings.SplitSeq(p.Verbatim, "\n") {
				lines = append(lines, "      "+line)
			}
		case p.Items != nil:
			for _, item := range p.Items {
				wrapped := wrap.Indented(item, "    ", width)
				wrapped[0] = "  - " + strings.TrimSpace(wrapped[0])
				lines = append(lines, wrapped...)
			}
		default:
			lines = append(lines, wrap.Indented(p.Text, "  ", width)...)
		}
		lines = append(lines, "")
	}
	return strings.Join(lines, "\n") + "\n"
}

// paragraph is a block of an experiment's description: plain text, a list, or preformatted text.
type paragraph struct {
	Text     string
	Items    []string
	Verbatim string
}

// paragraphs splits an experiment's Markdown description into blocks.
func paragraphs(story string) (all []paragraph) {
	for text := range strings.SplitSeq(story, "\n\n") {
		switch {
		case strings.HasPrefix(text, "    "):
			all = append(all, paragraph{Verbatim: strings.ReplaceAll(text[4:], "\n    ", "\n")})
		case strings.HasPrefix(text, "- "):
			all = append(all, paragraph{Items: strings.Split(text[2:], "\n- ")})
		default:
			all = append(all, paragraph{Text: text})
		}
	}
	return all
}

// Package grade does the work of the command grade: it compiles and runs the exercises that students
// have handed in, and writes a table of the results. Errors name the flags of the command.
package grade

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"time"

	"github.com/google/renameio/v2/maybe"

	"quorumlab"
	"quorumlab/internal/system/outfile"
	"quorumlab/internal/tools/cli"
	"quorumlab/scenarios/planted"
)

// Options are the flags of the command, and the ways to reach its user.
type Options struct {
	Out        string        // path of the table; pages are written to a folder beside it
	OutIsNamed bool          // the user has chosen Out, so any file there may be replaced
	Exercise   string        // the only one that counts, or empty
	Gradescope string        // path of Gradescope's results.json, or empty; the folder is then one student's
	Seeds      int           // for each stage; zero: the exercise decides
	Timeout    time.Duration // for each exercise of a student

	Compiling func()                              // is called before the first compilation
	Progress  func(done, all int, student string) // is called before each student
}

// Score is the result of a whole exercise of a student: the points, or why there are none.
type Score struct{ Student, Exercise, Result string }

// Folder grades a folder or zip file with the submissions of all students. If the context ends, it writes and
// returns the results so far.
func Folder(ctx context.Context, dir string, o Options) (scores []Score, err error) {
	if o.Exercise != "" && !slices.Contains(exercises, o.Exercise) {
		return nil, fmt.Errorf("--exercise: want %s", exerciseNames())
	}
	g := &grader{Options: o, pages: strings.TrimSuffix(o.Out, filepath.Ext(o.Out)) + "-pages"}
	all, err := g.read(dir)
	if err != nil {
		return nil, err
	}
	for i := range all {
		all[i].keepOnly(o.Exercise)
	}
	if _, err := exec.LookPath("go"); err != nil {
		return nil, errors.New("grading needs the go command, which is not in the PATH; install it from https://go.dev/dl")
	}
	if err := cli.MakeFolder(g.pages); err != nil {
		return nil, err
	}
	if g.dir, err = os.MkdirTemp("", "quorumlab-"); err != nil {
		return nil, err
	}
	defer os.RemoveAll(g.dir)
	o.Compiling()
	if err := g.prepare(ctx); err != nil {
		return nil, err
	}
	var rows []tableRow
	for i := 0; i < len(all) && ctx.Err() == nil; i++ {
		o.Progress(i, len(all), all[i].student)
		work := g.grade(ctx, all[i])
		for _, graded := range work {
			rows = append(rows, graded.rows...)
			scores = append(scores, Score{all[i].student, graded.exercise, graded.result()})
		}
		if ctx.Err() != nil {
			break // the total would be too low
		}
		total := totalRow(all[i], work)
		rows = append(rows, total)
		if len(work) > 1 {
			scores = append(scores, Score{total.student, total.exercise, fmt.Sprintf("%d of %d", total.points, total.of)})
		}
	}
	if err := g.writeTable(rows); err != nil {
		return nil, fmt.Errorf("--out: %w", err)
	}
	if o.Gradescope == "" || ctx.Err() != nil { // half a result would count as a grade
		return scores, nil
	}
	if err := maybe.WriteFile(o.Gradescope, formatGradescope(rows), 0o644); err != nil {
		return nil, fmt.Errorf("--gradescope: %w", err)
	}
	return scores, nil
}

func (g *grader) writeTable(rows []tableRow) error {
	table := formatTable(rows, filepath.Dir(g.Out))
	if g.OutIsNamed {
		return maybe.WriteFile(g.Out, table, 0o644)
	}
	return outfile.WriteFile(g.Out, table)
}

// read reads the submissions.
func (g *grader) read(dir string) ([]submission, error) {
	if g.Gradescope == "" {
		return readSubmissions(dir, g.Out, g.pages)
	}
	one, err := readSubmission(dir)
	if err != nil {
		return nil, err
	}
	return []submission{one}, cli.MakeFolder(filepath.Dir(g.Gradescope))
}

// grader compiles and runs what students have written, in a copy of the source.
type grader struct {
	Options
	dir   string // temporary
	pages string // the folder for pages
}

func (g *grader) root() string { return filepath.Join(g.dir, "source") }

func (g *grader) exerciseDir(exercise string) string {
	return filepath.Join(g.root(), "docs", "exercises", exercise)
}

// prepare copies the source and compiles the exercises as they are. If that fails, the cause is
// this machine and no student.
func (g *grader) prepare(ctx context.Context) error {
	if err := quorumlab.Copy(g.root()); err != nil {
		return err
	}
	for _, exercise := range exercises {
		if g.Exercise != "" && exercise != g.Exercise {
			continue
		}
		if err := removeSolutionTests(g.exerciseDir(exercise)); err != nil {
			return err
		}
		if output, err := g.build(ctx, exercise); err != nil {
			if ctx.Err() != nil {
				return cli.ErrInterrupted
			}
			return fmt.Errorf("the exercise %s does not compile as it is: %w\n%s", exercise, err, output)
		}
	}
	return nil
}

// build compiles the test of an exercise.
func (g *grader) build(ctx context.Context, exercise string) (output string, err error) {
	build := planted.Command(ctx, "go", "test", "-c", "-vet=off", "-o", g.program(), "./docs/exercises/"+exercise)
	build.Dir = g.root()
	build.Env = g.environment()
	var out limitedText
	build.Stdout, build.Stderr = &out, &out
	err = build.Run()
	return out.String(), err
}

// environment is that of the go command. A test that compiles its exercise again gets it too, and so finds
// the other packages in the cache.
func (g *grader) environment() []string {
	return append(os.Environ(), "GOOS="+runtime.GOOS, "GOARCH="+runtime.GOARCH, "GOWORK=off", "GOFLAGS=-trimpath", "CGO_ENABLED=0", "GOTMPDIR="+g.dir)
}

func (g *grader) program() string {
	if runtime.GOOS == "windows" {
		return filepath.Join(g.dir, "grade.exe")
	}
	return filepath.Join(g.dir, "grade")
}

// limitedText keeps the beginning of what a program prints.
type limitedText struct{ bytes.Buffer }

const maxOutput = 64 << 10

// Write implements io.Writer.
func (t *limitedText) Write(p []byte) (int, error) {
	t.Buffer.Write(p[:min(len(p), maxOutput-t.Len())])
	return len(p), nil
}

// gradedSolution is the result of an exercise of a student.
type gradedSolution struct {
	exercise string
	rows     []tableRow
}

// grade returns a row for each stage of each exercise, or a single one with the reason why there
// are none.
func (g *grader) grade(ctx context.Context, s submission) (all []gradedSolution) {
	if s.problem != "" {
		return []gradedSolution{{"", []tableRow{{student: s.student, result: "nothing to grade", why: s.problem}}}}
	}
	for _, work := range s.work {
		rows, err := g.gradeSolution(ctx, s.student, work)
		if err != nil {
			rows = append(rows, tableRow{student: s.student, exercise: work.exercise, result: "not graded", why: err.Error()})
		}
		if ctx.Err() != nil {
			return all
		}
		all = append(all, gradedSolution{work.exercise, rows})
	}
	return all
}

func (g *grader) gradeSolution(ctx context.Context, student string, work solution) ([]tableRow, error) {
	row := tableRow{student: student, exercise: work.exercise}
	if err := work.checkImports(); err != nil {
		row.result, row.why = "refused", err.Error()
		return []tableRow{row}, nil
	}
	if err := g.install(work); err != nil {
		return nil, err
	}
	pages, err := filepath.Abs(filepath.Join(g.pages, student))
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, g.Timeout)
	defer cancel()
	if output, err := g.build(ctx, work.exercise); err != nil {
		row.result, row.why = "does not compile", work.compileErrors(output)
		if ctx.Err() != nil {
			row.why = fmt.Sprintf("the compiler was stopped after %v", g.Timeout)
		}
		return []tableRow{row}, row.explain(pages)
	}
	results := filepath.Join(g.dir, "results.jsonl")
	newPages := filepath.Join(g.dir, "pages") // the test can't tell the teacher if a file is in the way
	if err := errors.Join(os.RemoveAll(results), os.RemoveAll(newPages)); err != nil {
		return nil, err
	}
	arguments := []string{"-test.run=^TestGrade$", "-test.timeout=0", "-grade", "-grade.results=" + results, "-grade.pages=" + newPages}
	if g.Seeds > 0 && slices.Contains(seeded, work.exercise) {
		arguments = append(arguments, fmt.Sprintf("-quorumlab.seeds=%d", g.Seeds))
	}
	run := planted.Command(ctx, g.program(), arguments...)
	run.Dir = g.exerciseDir(work.exercise)
	run.Env = g.environment()
	var out limitedText
	run.Stdout, run.Stderr = &out, &out
	failed := run.Run()
	rows, complete := readResults(row, results)
	for i := range rows {
		rows[i].why = work.renameFile(rows[i].text())
	}
	if !complete {
		row.result, row.why = "stopped", "the program ended before it was graded: "+work.renameFile(cli.HowEnded(failed, out.String()))
		if _, cause, explained := strings.Cut(out.String(), "0 points: "); explained { // by the test's supervisor
			row.why = work.renameFile(cause)
		}
		if ctx.Err() != nil {
			row.why = fmt.Sprintf("the program was stopped after %v", g.Timeout)
		}
		rows = append(rows, row)
	}
	for i := range rows {
		if err := rows[i].explain(pages); err != nil {
			return rows, err
		}
	}
	return rows, nil
}

// install replaces the files of an exercise with those of a student.
func (g *grader) install(work solution) error {
	dir := g.exerciseDir(work.exercise)
	if err := os.RemoveAll(dir); err != nil {
		return err
	}
	original, err := fs.Sub(quorumlab.Exercises, "docs/exercises/"+work.exercise)
	if err != nil {
		return err
	}
	if err := os.CopyFS(dir, original); err != nil {
		return err
	}
	if err := removeSolutionTests(dir); err != nil {
		return err
	}
	if err := os.Remove(filepath.Join(dir, work.exercise+".go")); err != nil {
		return err
	}
	for name, text := range work.files {
		if err := os.WriteFile(filepath.Join(dir, name[:len(name)-len(".go")]+".go"), text, 0o644); err != nil {
			return err
		}
	}
	return nil
}

// removeSolutionTests removes the tests of an exercise that are not for students. Without them, no
// other modules are needed.
func removeSolutionTests(dir string) error {
	names, err := filepath.Glob(filepath.Join(dir, "*answers_test.go"))
	for _, name := range names {
		err = errors.Join(err, os.Remove(name))
	}
	return err
}

// readResults reads the results that a program has written so far, and reports whether
// they are complete.
func readResults(row tableRow, file string) (rows []tableRow, complete bool) {
	text, err := os.ReadFile(file)
	if err != nil {
		return nil, false
	}
	for line := range strings.Lines(string(text)) {
		var r struct {
			Part       string
			Points, Of int
			Wrong      string
			Page       string
			Warning    string
			Summary    string
			NotTried   bool
			Done       bool
		}
		if json.Unmarshal([]byte(line), &r) != nil {
			return rows, false
		}
		if r.Done {
			return rows, true
		}
		row.stage = r.Part
		row.points = r.Points
		row.of = r.Of
		row.why = r.Wrong
		row.summary = r.Summary
		row.page = r.Page
		row.warning = r.Warning
		switch {
		case r.Wrong == "":
			row.result = "passed"
		case r.Points > 0:
			row.result = "partly passed"
		case r.NotTried:
			row.result = "not tried"
		default:
			row.result = "failed"
		}
		rows = append(rows, row)
	}
	return rows, false
}

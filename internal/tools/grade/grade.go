// Package grade implements the "quorumlab grade" command. It compiles and runs students' exercise
// submissions, and writes the results as a CSV table. Error messages refer to the command's flags.
package grade

import (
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

	"quorumlab"
	"quorumlab/internal/system/atomicfile"
	"quorumlab/internal/system/outfile"
	"quorumlab/internal/tools/cli"
	"quorumlab/scenarios/planted"
)

// Options holds the command's flags and the callbacks for reporting progress to the user.
type Options struct {
	Out        string // path of the CSV table; reports go in a directory next to it
	OutIsNamed bool   // the user specified Out, so an existing file may be overwritten
	Exercise   string // the only exercise to grade, or empty for all
	// Gradescope is the path at which to write Gradescope's results.json, or empty. If it is set,
	// the input directory is graded as a single submission.
	Gradescope string
	Seeds      int           // seeds per stage; zero uses the exercise's default
	Timeout    time.Duration // time limit per student and exercise

	Compiling func()                              // called before the first compilation
	Progress  func(done, all int, student string) // called before grading each student
}

// Score is one student's overall result for one exercise. Result contains the points, or the reason
// why no points were awarded.
type Score struct{ Student, Exercise, Result string }

// Folder grades all the submissions in dir, which may be a directory or a zip file. If ctx is
// cancelled, it writes and returns the results so far.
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
		return nil, errors.New("grading requires the go command, which was not found in PATH; install it from https://go.dev/dl")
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
			break // omit the total, which would be too low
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
	if o.Gradescope == "" || ctx.Err() != nil { // Gradescope would record a partial result as the final grade
		return scores, nil
	}
	if err := atomicfile.Write(o.Gradescope, formatGradescope(rows), 0o644); err != nil {
		return nil, fmt.Errorf("--gradescope: %w", err)
	}
	return scores, nil
}

func (g *grader) writeTable(rows []tableRow) error {
	table := formatTable(rows, filepath.Dir(g.Out))
	if g.OutIsNamed {
		return atomicfile.Write(g.Out, table, 0o644)
	}
	return outfile.WriteFile(g.Out, table)
}

// read returns the submissions in dir. In Gradescope mode, dir is a single submission.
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

// grader compiles and runs submissions in a temporary copy of the Quorumlab source tree.
type grader struct {
	Options
	dir   string // temporary working directory
	pages string // output directory for reports
}

func (g *grader) root() string { return filepath.Join(g.dir, "source") }

func (g *grader) exerciseDir(exercise string) string {
	return filepath.Join(g.root(), "docs", "exercises", exercise)
}

// prepare copies the source tree and compiles the unmodified exercises. A failure here indicates a
// problem with this machine rather than with a submission.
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
			return fmt.Errorf("the unmodified %s exercise does not compile: %w\n%s", exercise, err, output)
		}
	}
	return nil
}

// build compiles the test binary for an exercise.
func (g *grader) build(ctx context.Context, exercise string) (output string, err error) {
	build := planted.Command(ctx, "go", "test", "-c", "-vet=off", "-o", g.program(), "./docs/exercises/"+exercise)
	build.Dir = g.root()
	build.Env = g.environment()
	var out limitedText
	build.Stdout, build.Stderr = &out, &out
	err = build.Run()
	return out.String(), err
}

// environment returns the environment for the go command. Test binaries run with the same
// environment, so that a test that recompiles its exercise can reuse the build cache.
func (g *grader) environment() []string {
	return append(os.Environ(), "GOOS="+runtime.GOOS, "GOARCH="+runtime.GOARCH, "GOWORK=off", "GOFLAGS=-trimpath", "CGO_ENABLED=0", "GOTMPDIR="+g.dir)
}

func (g *grader) program() string {
	if runtime.GOOS == "windows" {
		return filepath.Join(g.dir, "grade.exe")
	}
	return filepath.Join(g.dir, "grade")
}

// limitedText is a buffer that keeps only the first and last maxOutput bytes written to it. The
// compiler's most useful errors come first, whereas a test prints its reason for stopping last.
type limitedText struct {
	head, tail []byte
	truncated  bool
}

const maxOutput = 64 << 10

// Write implements io.Writer.
func (t *limitedText) Write(p []byte) (int, error) {
	n := min(len(p), maxOutput-len(t.head))
	t.head = append(t.head, p[:n]...)
	t.tail = append(t.tail, p[n:]...)
	if excess := len(t.tail) - maxOutput; excess > 0 {
		t.tail = t.tail[excess:]
		t.truncated = true
	}
	return len(p), nil
}

func (t *limitedText) String() string {
	if t.truncated {
		return strings.ToValidUTF8(string(t.head)+"\n…\n"+string(t.tail), "")
	}
	return string(t.head) + string(t.tail)
}

// gradedSolution holds one student's results for one exercise.
type gradedSolution struct {
	exercise string
	rows     []tableRow
}

// grade grades each exercise in a submission. Each result has one row per graded stage. If grading
// could not start or finish, a final row explains why.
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
			row.why = fmt.Sprintf("compilation timed out after %v", g.Timeout)
		}
		return []tableRow{row}, row.explain(pages)
	}
	results := filepath.Join(g.dir, "results.jsonl")
	// Let the grading test write its HTML reports to a temporary directory, because it cannot warn
	// the teacher before overwriting an existing file.
	newPages := filepath.Join(g.dir, "pages")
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
		row.result, row.why = "stopped", "the program exited before grading finished: "+work.renameFile(cli.HowEnded(failed, out.String()))
		// printed by the test's supervisor process
		if _, cause, explained := strings.Cut(out.String(), "0 points: "); explained {
			row.why = work.renameFile(cause)
		}
		if ctx.Err() != nil {
			row.why = fmt.Sprintf("the program timed out after %v", g.Timeout)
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

// install resets an exercise's directory and replaces its starter code with the student's files.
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

// removeSolutionTests deletes the tests that check the reference solution. Those tests are not
// needed for grading, and they import additional third-party modules.
func removeSolutionTests(dir string) error {
	names, err := filepath.Glob(filepath.Join(dir, "*answers_test.go"))
	for _, name := range names {
		err = errors.Join(err, os.Remove(name))
	}
	return err
}

// readResults parses the results that a test binary has written so far, and reports whether they
// are complete.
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

package lab

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/google/renameio/v2/maybe"

	"quorumlab/internal/system/outfile"
	"quorumlab/internal/text/names"
	"quorumlab/linearizability"
	"quorumlab/sim"
)

// Artifact is a file about a run.
type Artifact struct {
	Name  string // the end of the file name, after scenario, protocol and seed
	Write func(path string) error
}

// draw makes the page and the pictures of a run. It is nil if no package that can draw is imported.
var draw func(r *Result, w Window) []Artifact

// errNoDrawing says how to get pages and pictures. This package doesn't draw, so that a test doesn't
// depend on fonts and plots.
var errNoDrawing = errors.New(`pages and pictures need package report: add import _ "quorumlab/report" to your test or program`)

// DrawWith registers a function that makes the pages and pictures of a run. A package that can draw
// calls it when it is initialised. Without one, results are written only as text and data.
func DrawWith(f func(r *Result, w Window) []Artifact) { draw = f }

// drawViolation makes the page of the operations that prove a violation, see draw.
var drawViolation func(r *Result) ([]byte, error)

// DrawViolationsWith is [DrawWith] for the page of the operations that prove a violation.
func DrawViolationsWith(f func(r *Result) ([]byte, error)) { drawViolation = f }

// WriteArtifacts writes the files of a run to an existing folder and returns their paths: the page
// that shows the run and lists the other files (see [Result.WriteReport]), its pictures, the history and the fault schedule.
// For a violation it adds the report with its details, a replay file, and the operations that prove
// it. File names begin with scenario, protocol and seed. If the folder has files with these names from
// another command, a number follows, so that they are not overwritten. No file is left half-written.
// A file that you have changed is kept, with .old-1 in its name. The file .quorumlab-written has the checksums for this.
//
// Pages and pictures need import _ "quorumlab/report". Without it, a text file says so.
func (r *Result) WriteArtifacts(dir string) ([]string, error) {
	return r.WriteArtifactsOf(dir, Window{})
}

// WriteArtifactsOf is [Result.WriteArtifacts] with a window for the space-time diagram.
func (r *Result) WriteArtifactsOf(dir string, w Window) ([]string, error) {
	files := []Artifact{{"history.jsonl", r.writeHistory}, {"schedule.json", r.writeSchedule}}
	if draw != nil {
		files = append(files, draw(r, w)...)
		files = append(files, sequenceDiagram(r)...)
	} else {
		files = append(files, Artifact{"no-report.txt", func(path string) error {
			return maybe.WriteFile(path, []byte(errNoDrawing.Error()+"\n"), 0o644)
		}})
	}
	if r.Violation != "" {
		files = append(files, Artifact{"events.txt", r.writeLastEvents})
	}
	if r.Violation != "" && r.Seeded() {
		files = append(files, Artifact{"replay.json", r.Freeze().WriteFile})
	}
	if r.Report.Verdict == linearizability.VerdictViolation {
		files = append(files, Artifact{"violation.txt", r.writeCore})
	}
	for _, name := range slices.Sorted(maps.Keys(r.logs)) {
		files = append(files, Artifact{name, func(path string) error { return maybe.WriteFile(path, r.logs[name], 0o644) }})
	}
	files = append(files, r.violationPage()...)
	if i := slices.IndexFunc(files, func(a Artifact) bool { return a.Name == reportPage }); i >= 0 {
		page := files[i] // it comes last, because it lists the others
		files = append(slices.Delete(files, i, i+1), page)
	}
	return r.write(dir, files)
}

// reportPage is the name of the page, see Artifact.
const reportPage = "report.html"

// WriteReport writes a single page that needs no network. It shows the events of a window in the player,
// and below it the verdict, plots, the history, the faults, and for a violation a smaller run that also
// shows it. It needs import _ "quorumlab/report", and otherwise returns an error that says so.
func (r *Result) WriteReport(path string, w Window) error {
	if draw != nil {
		for _, a := range draw(r, w) {
			if a.Name == reportPage {
				return a.Write(path)
			}
		}
	}
	return errNoDrawing
}

// WriteTraces writes every event of the run in three formats: JSON Lines, a log for ShiViz, and a
// trace for Perfetto. It repeats the run, so that other runs need not record their events.
func (r *Result) WriteTraces(dir string) ([]string, error) {
	return r.write(dir, []Artifact{
		{"trace.jsonl", func(path string) error {
			return r.trace(path, func(w io.Writer) (sim.Observer, func() error) {
				t := sim.NewTraceWriter(w)
				return t, t.Flush
			})
		}},
		{"shiviz.log", func(path string) error {
			return r.trace(path, func(w io.Writer) (sim.Observer, func() error) {
				t := sim.NewShiVizWriter(w)
				return t, t.Flush
			})
		}},
		{"perfetto.json", func(path string) error {
			return r.trace(path, func(w io.Writer) (sim.Observer, func() error) {
				t := sim.NewPerfettoWriter(w)
				return t, t.Close
			})
		}},
	})
}

// CommandMark identifies the command that repeats the run. A page contains it, so that other commands
// don't overwrite the page.
func (r *Result) CommandMark() string { return commandMark(r.Command()) }

func commandMark(command string) string {
	return fmt.Sprintf("%08x", crc32.ChecksumIEEE([]byte(command)))
}

// artifactPrefix begins the names of a run's files.
func (r *Result) artifactPrefix() string { return cmp.Or(names.File(r.Scenario.Name, "-"), "scenario") }

func (r *Result) artifactName() string {
	return fmt.Sprintf("%s-%s-%d", r.artifactPrefix(), names.File(r.Protocol.Name, "-"), r.Seed)
}

// unusedDir returns the folder of a test, or a new one in it if another run of that test has files of the same names.
func (r *Result) unusedDir(dir string) (string, error) {
	dir = outfile.FolderWithout(dir, r.artifactName()+"-history.jsonl")
	return dir, os.MkdirAll(dir, 0o755)
}

func (r *Result) write(dir string, files []Artifact) (written []string, err error) {
	name := r.artifactName()
	if page, err := os.ReadFile(filepath.Join(dir, name+"-"+reportPage)); err == nil && !bytes.Contains(page, []byte(r.CommandMark())) {
		name += "-" + r.CommandMark()
	}
	for _, f := range files {
		path := filepath.Join(dir, name+"-"+f.Name)
		if err := outfile.Save(path, f.Write); err != nil {
			return written, err
		}
		written = append(written, path)
	}
	return written, nil
}

// trace repeats the run and writes its events to a file.
func (r *Result) trace(path string, writer func(io.Writer) (o sim.Observer, finish func() error)) error {
	var b bytes.Buffer
	o, finish := writer(&b)
	r.again(o)
	if err := finish(); err != nil {
		return err
	}
	return maybe.WriteFile(path, b.Bytes(), 0o644)
}

// lastEvents is the number of events that are written for a violation.
const lastEvents = 300

func (r *Result) writeLastEvents(path string) error {
	var b strings.Builder
	b.WriteString(r.Account() + "\n" + r.Details())
	fmt.Fprintf(&b, "\nThe last %d events, one by one:\n", lastEvents)
	for _, e := range r.lastEvents(lastEvents) {
		fmt.Fprintln(&b, r.Protocol.hosts().Event(&e))
	}
	return maybe.WriteFile(path, []byte(b.String()), 0o644)
}

func (r *Result) writeSchedule(path string) error {
	text, err := r.Faults.MarshalJSON() // json.Marshal would print a single line
	if err != nil {
		return err
	}
	return maybe.WriteFile(path, append(text, '\n'), 0o644)
}

func (r *Result) writeHistory(path string) error {
	var b bytes.Buffer
	if err := linearizability.WriteHistory(&b, r.History()); err != nil {
		return err
	}
	return maybe.WriteFile(path, b.Bytes(), 0o644)
}

// violationPage returns the page of the operations that prove a violation, or nothing if there are
// none or no package that draws is imported.
func (r *Result) violationPage() []Artifact {
	if drawViolation == nil || len(r.Report.Core) == 0 {
		return nil
	}
	return []Artifact{{"violation.html", func(path string) error {
		page, err := drawViolation(r)
		if err != nil {
			return err
		}
		return maybe.WriteFile(path, page, 0o644)
	}}}
}

func (r *Result) writeCore(path string) error {
	return maybe.WriteFile(path, []byte(r.Report.String()), 0o644)
}

// SpaceTimeName is the file name of the space-time diagram that Compare writes for a run.
func (r *Result) SpaceTimeName() string {
	return fmt.Sprintf("%s-spacetime-%s.svg", r.artifactPrefix(), names.File(r.Protocol.Name, "-"))
}

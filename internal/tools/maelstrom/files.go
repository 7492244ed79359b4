package maelstrom

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"quorumlab/internal/system/atomicfile"
	"quorumlab/internal/system/outfile"
	"quorumlab/internal/text/shell"
	"quorumlab/internal/tools/maelstrom/process"
	"quorumlab/lab"
	"quorumlab/lab/workload"
	_ "quorumlab/report" // registers the HTML report renderer
)

func shrunkDir(dir string) string  { return filepath.Join(dir, "shrunk") }
func reportFile(dir string) string { return filepath.Join(dir, "report.html") }
func replayFile(dir string) string { return filepath.Join(shrunkDir(dir), "replay.json") }

// writeFiles saves the results in a new directory named WORKLOAD/NUMBER. Like Maelstrom, it points
// a symbolic link named "latest" at that directory.
func (t *test) writeFiles(report *Report, shown, shrunk *run) (err error) {
	if report.Folder, err = newRunDir(filepath.Join(t.Out, t.Workload)); err != nil {
		return err
	}
	report.hasPage = report.Invariant != "" && t.ctx.Err() == nil
	results, err := json.MarshalIndent(report, "", "  ")
	err = errors.Join(err,
		writeText(filepath.Join(report.Folder, "results.json"), string(results)+"\n"),
		writeText(filepath.Join(report.Folder, "results.txt"), report.Text(func(v string) string { return v })),
		t.writeRun(report.Folder, shown, report.again()))
	if shrunk != nil && err == nil {
		err = errors.Join(t.writeRun(shrunkDir(report.Folder), shrunk, report.againShrunk()), shrunk.Freeze().WriteFile(replayFile(report.Folder)))
	}
	latest := filepath.Join(t.Out, "latest")
	// some systems do not support symbolic links
	_ = outfile.Link(filepath.Join(t.Workload, filepath.Base(report.Folder)), latest)
	return err
}

// writeText writes a report or a log, whose paths and stack traces may contain the home directory.
func writeText(path, text string) error {
	return atomicfile.Write(path, []byte(shell.WithoutHome(text)), 0o644)
}

// newRunDir creates a subdirectory of parent, named with the next unused number, and returns its
// path.
func newRunDir(parent string) (string, error) {
	if err := os.MkdirAll(parent, 0o755); err != nil {
		return "", err
	}
	earlier, _ := os.ReadDir(parent)
	for n := len(earlier) + 1; ; n++ {
		dir := filepath.Join(parent, fmt.Sprint(n))
		if err := os.Mkdir(dir, 0o755); !errors.Is(err, fs.ErrExist) {
			return dir, err
		}
	}
}

// writeRun writes a run's node logs, history, history slide and HTML report to dir.
func (t *test) writeRun(dir string, r *run, command string) error {
	err := os.MkdirAll(filepath.Join(dir, "node-logs"), 0o755)
	for _, name := range r.cluster.names {
		err = errors.Join(err, writeText(filepath.Join(dir, "node-logs", name+".log"), string(r.cluster.stderrOf(name, process.Never))))
	}
	err = errors.Join(err, atomicfile.Write(filepath.Join(dir, "history.jsonl"), r.driver.history(asObserved), 0o644))
	if err != nil || r.Failure.Invariant == noVerdict || t.ctx.Err() != nil {
		return err
	}
	if checked := r.driver.checked; checked != nil && checked.Outcome == r.verdict() {
		if err := checked.WriteSlide(dir, r.driver.inRunTerms); err != nil {
			return err
		}
	}
	recorded := *r.Result
	recorded.Scenario = recorded.Scenario.RepeatedBy(command)
	recorded.Verdict = r.verdict()
	service, figures := strings.Join(r.driver.services.used, ", "), t.summary(r).pageText()
	recorded.Scenario.Workload.Driver = func(ctx workload.Context) workload.Driver {
		return labelledDriver{newDriver(t.Options, ctx), service, figures}
	}
	recorded.Protocol = t.protocol(t.Options, func() process.Runner { return &playback{r.cluster.recording} }, nil)
	recorded.Protocol.Recorded = true
	var window lab.Window
	if f := r.driver.violation(); f != nil {
		window.At = f.focus
		recorded.Violation = strings.Replace(r.Violation, f.listing, "", 1) // the report already shows the history
	}
	return recorded.WriteReport(reportFile(dir), window)
}

package check

import (
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"

	"quorumlab/internal/system/outfile"
	"quorumlab/internal/text/shell"
	"quorumlab/report"
)

// writeCore writes the report files for a violation to the output directory. The core.* files are
// overwritten by the next check, so the page and text are also saved under names that identify the
// history and model.
func (j *job) writeCore(r *Result) error {
	if len(r.report.Core) > 0 {
		page, err := report.HistoryPage(r.report, r.because, r.Text, j.annotations)
		if err != nil {
			return err
		}
		if err := j.write(r, page, j.filePrefix()+".html", "core.html"); err != nil {
			return err
		}
	}
	if err := j.write(r, []byte(r.Text), j.filePrefix()+".txt", "core.txt"); err != nil || len(r.report.Core) == 0 {
		return err
	}
	figure := report.DrawViolation(r.history, r.report, j.annotations)
	figure.Caption = shell.WithoutPath(j.command())
	for _, name := range []string{"core.png", "core.svg"} {
		path := filepath.Join(j.Out, name)
		if err := outfile.Save(path, figure.Save); err != nil {
			return fmt.Errorf("--out: %w", err)
		}
		r.Written = append(r.Written, path)
	}
	return nil
}

// writeCycles writes the transaction anomalies to the output directory, as a text file and one
// diagram per cycle.
func (j *job) writeCycles(r *Result) error {
	report := r.transactions
	texts := map[string]string{"anomalies.txt": r.Text}
	for _, a := range report.Anomalies {
		if len(a.Edges) > 0 {
			texts[a.Name+".svg"] = report.SVG(a)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(texts)) {
		if err := j.write(r, []byte(texts[name]), name); err != nil {
			return err
		}
	}
	return nil
}

// write saves content under each of the given names in the output directory.
func (j *job) write(r *Result, content []byte, names ...string) error {
	for _, name := range names {
		path := filepath.Join(j.Out, name)
		if err := outfile.WriteFile(path, content); err != nil {
			return fmt.Errorf("--out: %w", err)
		}
		r.Written = append(r.Written, path)
	}
	return nil
}

// filePrefix returns a file name prefix derived from the history, model and consistency level, so
// that a different check does not overwrite the files.
func (j *job) filePrefix() string {
	history, _, _ := strings.Cut(filepath.Base(j.path), ".")
	if j.path == "-" {
		history = "stdin"
	}
	if j.model.family == promiseFamily {
		return "check-" + history + "-" + j.model.name
	}
	return strings.Join([]string{"check", history, j.model.name, j.Consistency}, "-")
}

// command returns the command line for this check, for use as the diagram's caption.
func (j *job) command() string {
	line := []string{"check", shell.File(j.path), "--model", j.model.name}
	if j.Consistency != linearizable {
		line = append(line, "--consistency", j.Consistency)
	}
	if j.Annotations != "" {
		line = append(line, "--annotations", j.Annotations)
	}
	return shell.Quorumlab(line...)
}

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

// writeCore writes a violation to the folder Out. The next check replaces the files whose names begin
// with core, but not the copies, whose names say what was checked.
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

// writeCycles writes the anomalies to the folder Out, as text and as pictures.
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

// write writes the same content to files in the folder Out.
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

// filePrefix is what the names of files begin with that only the same check replaces.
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

// command is the command line of this check, for the caption of the picture.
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

package check

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"quorumlab/internal/checkers/etcd"
	"quorumlab/linearizability"
	"quorumlab/linearizability/histories"
)

// checkEtcd checks an etcd robustness report, using the revision numbers that etcd returned.
func (j *job) checkEtcd(in *input) (*Result, error) {
	if j.HasInitial {
		j.Note("--initial: ignored, because it does not apply to etcd")
	}
	var h etcd.History
	if err := j.readEtcd(&h, in); err != nil {
		return nil, err
	}
	defer j.Working(fmt.Sprintf("checking %d operations", h.Len()))()
	start := time.Now()
	report := h.Check()
	r := j.newResult(h.Len(), h.Unknown())
	r.Seconds = time.Since(start).Seconds()
	r.setVerdict(report.Verdict, "", "")
	if report.Verdict == linearizability.VerdictViolation {
		r.setExplanation(report.Reason, Explanation{})
	} else {
		r.summary = report.Reason
	}
	return r, nil
}

// readEtcd adds the operations from a robustness report directory, or from a single file, to h.
func (j *job) readEtcd(h *etcd.History, in *input) error {
	if !in.isDir {
		return j.fileError(h.Add(in, j.path))
	}
	dir := os.DirFS(j.path)
	paths, err := fs.Glob(dir, "client-*/*.json*")
	if err != nil || len(paths) == 0 {
		return fmt.Errorf("%s: no client-*/operations.json found; want a history file, or the directory of an etcd robustness report", j.path)
	}
	for _, path := range paths {
		path = filepath.Join(j.path, filepath.FromSlash(path))
		file, err := os.Open(path)
		if err != nil {
			return err
		}
		if err := errors.Join(histories.AddEtcd(h, file, path), file.Close()); err != nil {
			return fmt.Errorf("%s: %w", path, err)
		}
	}
	return nil
}

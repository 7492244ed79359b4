package check

import (
	"fmt"
	"os"
	"path/filepath"
	"time"

	"quorumlab/linearizability/etcd"
	"quorumlab/linearizability/histories"
)

// checkEtcd checks a robustness report, with the revision numbers of etcd.
func (j *job) checkEtcd() (*Result, error) {
	var h etcd.History
	if err := j.readEtcd(&h); err != nil {
		return nil, err
	}
	defer j.Working(fmt.Sprintf("checking %d operations", h.Len()))()
	start := time.Now()
	report := h.Check()
	r := j.newResult(h.Len(), h.Unknown())
	r.Seconds = time.Since(start).Seconds()
	r.setVerdict(report.Verdict, report.Verdict.String()+"\n")
	if report.Reason != "" {
		r.setExplanation(report.Reason, Explanation{})
	}
	return r, nil
}

// readEtcd reads the folder of a robustness report, or a single file.
func (j *job) readEtcd(h *etcd.History) error {
	paths := []string{j.path}
	if info, err := os.Stat(j.path); err == nil && info.IsDir() {
		if paths, err = filepath.Glob(filepath.Join(j.path, "client-*", "*.json")); err != nil || len(paths) == 0 {
			return fmt.Errorf("%s: has no client-*/operations.json; want the folder of a robustness report of etcd", j.path)
		}
	}
	for _, path := range paths {
		in, err := j.open(path)
		if err != nil {
			return err
		}
		defer in.Close()
		if err := histories.AddEtcd(h, in, path); err != nil {
			return fmt.Errorf("%s: %w", path, err)
		}
	}
	return nil
}

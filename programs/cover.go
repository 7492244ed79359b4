package programs

import (
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
)

// coverTarget returns the directory from which go test -cover reads coverage counters, or "" if
// coverage is disabled.
func coverTarget() string {
	if f := flag.Lookup("test.gocoverdir"); f != nil && testing.CoverMode() != "" {
		return f.Value.String()
	}
	return ""
}

// counterFiles is a sequence number that makes the names of counter files unique. The process IDs
// and timestamps in the original names are virtual, so they repeat across runs.
var counterFiles atomic.Int64

// collectCoverage copies the coverage data of a run's processes to the test's coverage directory.
//
// The files are named covmeta.HASH and covcounters.HASH.PROCESS.TIME. A test merges only files
// whose names contain its own hash. The run's main process has the same hash, so collectCoverage
// prepends that hash to the hash in each name.
func collectCoverage(run, target string) error {
	own, _ := filepath.Glob(filepath.Join(run, coverDir, "0", "covmeta.*"))
	files, _ := filepath.Glob(filepath.Join(run, coverDir, "*", "cov*"))
	hash := "." + strings.Repeat("0", 32) // hash of a test binary with no instrumented code
	if len(own) > 0 {
		hash = filepath.Ext(own[0])
	}
	for _, file := range files {
		parts := strings.Split(filepath.Base(file), ".")
		name := parts[0] + hash + parts[1]
		if len(parts) > 2 {
			name += fmt.Sprintf(".%d.%d", os.Getpid(), counterFiles.Add(1))
		}
		text, err := os.ReadFile(file)
		if err == nil {
			err = os.WriteFile(filepath.Join(target, name), text, 0o644)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

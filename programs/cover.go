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

// coverTarget returns the folder from which go test -cover reads its counters, or "".
func coverTarget() string {
	if f := flag.Lookup("test.gocoverdir"); f != nil && testing.CoverMode() != "" {
		return f.Value.String()
	}
	return ""
}

// counterFiles makes their names unique. The process IDs and times in the names are virtual.
var counterFiles atomic.Int64

// collectCoverage copies the counters of a run's processes to the test's folder.
//
// The files are covmeta.HASH and covcounters.HASH.PROCESS.TIME. A test merges only those whose names
// contain its own hash, which is also the hub's. So that is put in front of the hash of a Command.
func collectCoverage(run, target string) error {
	own, _ := filepath.Glob(filepath.Join(run, coverDir, "0", "covmeta.*"))
	files, _ := filepath.Glob(filepath.Join(run, coverDir, "*", "cov*"))
	hash := "." + strings.Repeat("0", 32) // of a test binary that has nothing to count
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

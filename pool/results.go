package pool

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"runtime"
	"strings"

	"github.com/gofrs/flock"

	"quorumlab/lab"
)

// resultsFile manages the results file, and summarises the results that belong to the job. The file
// may also contain seeds from other jobs.
type resultsFile struct {
	job     job
	file    *os.File
	lock    *flock.Flock
	head    []byte // header line, which describes the runs
	merger  lab.Merger
	summary *lab.Merged
	crashes map[uint64]string // crash reason for each seed that terminated its process
}

// openResults opens or creates the results file, and reads any results saved by earlier
// invocations.
func openResults(path string, j job, s lab.Scenario, p lab.Protocol) (*resultsFile, error) {
	// With a cancelled context, RunBatch only validates and initialises the file.
	stopped, stop := context.WithCancel(context.Background())
	stop()
	before, err := lab.RunBatch(stopped, s, p, lab.Batch{First: j.First, Count: j.Seeds, Results: path, Program: j.Program}, nil)
	if err != nil {
		return nil, err
	}
	if before.WrittenBy != "" {
		return nil, fmt.Errorf("%s contains results from %s; choose another file", path, before.WrittenBy)
	}
	f := &resultsFile{job: j, lock: flock.New(path), crashes: make(map[uint64]string)}
	if runtime.GOOS != "windows" { // on Windows, the lock would prevent us from reading the file
		if locked, err := f.lock.TryLock(); err == nil && !locked {
			return nil, fmt.Errorf("another process is writing to %s; wait for it to finish, or use a new file", path)
		}
	}
	if f.file, err = os.OpenFile(path, os.O_RDWR|os.O_APPEND, 0); err == nil {
		err = f.read()
	}
	if err != nil {
		f.close()
		return nil, err
	}
	return f, nil
}

func (f *resultsFile) close() {
	f.file.Close() // every write has already been synced
	f.lock.Close()
}

func (f *resultsFile) read() (err error) {
	lines := bufio.NewReader(f.file)
	if f.head, err = lines.ReadBytes('\n'); err != nil {
		return err
	}
	if err := f.merger.Add(bytes.NewReader(f.head)); err != nil {
		return err
	}
	f.summary = f.merger.Sweeps()[0]
	for err == nil {
		var line []byte
		if line, err = lines.ReadBytes('\n'); err == nil && len(bytes.TrimSpace(line)) > 0 {
			_, err = f.count(bytes.TrimPrefix(line, []byte("\ufeff")))
		}
	}
	if errors.Is(err, io.EOF) {
		return nil
	}
	return err
}

// count adds a result line to the summary if it belongs to the job and is not a duplicate.
func (f *resultsFile) count(line []byte) (added bool, err error) {
	var result struct {
		Seed      *uint64
		Violation string
	}
	if err := json.Unmarshal(line, &result); err != nil {
		return false, err
	}
	if result.Seed == nil || !f.job.has(*result.Seed) || f.summary.Has(*result.Seed) {
		return false, nil
	}
	if strings.HasPrefix(result.Violation, processEnded) {
		f.crashes[*result.Seed] = result.Violation
	}
	return true, f.merger.Add(io.MultiReader(bytes.NewReader(f.head), bytes.NewReader(line)))
}

// add appends the lines that contain new results to the file, and syncs it.
func (f *resultsFile) add(lines []byte) error {
	var fresh []byte
	for line := range bytes.Lines(wholeLines(lines)) {
		added, err := f.count(line)
		if err != nil {
			return fmt.Errorf("a worker sent an invalid result: %w", err)
		}
		if added {
			fresh = append(fresh, line...)
		}
	}
	if _, err := f.file.Write(fresh); err != nil {
		return err
	}
	return f.file.Sync()
}

// hasRange reports whether every seed in range r has a result.
func (f *resultsFile) hasRange(r int) bool {
	first, count := f.job.seedsOf(r)
	for i := range count {
		if !f.summary.Has(first + uint64(i)) {
			return false
		}
	}
	return true
}

func (f *resultsFile) complete() bool { return f.summary.Seeds == f.job.Seeds }

// wholeLines returns text without its last line if that line is incomplete.
func wholeLines(text []byte) []byte { return text[:bytes.LastIndexByte(text, '\n')+1] }

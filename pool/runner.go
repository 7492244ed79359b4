package pool

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"time"

	"quorumlab/lab"
	"quorumlab/linearizability"
)

// runner runs seeds in child processes, because a handler may hang or crash its process.
type runner struct {
	job        job
	executable string
	modified   time.Time
}

func newRunner(j job) (r runner, err error) {
	r = runner{job: j, executable: "/proc/self/exe"} // on Linux, this path works even if the executable is replaced
	info, err := os.Stat(r.executable)
	if err != nil {
		if r.executable, err = os.Executable(); err != nil {
			return r, err
		}
		if info, err = os.Stat(r.executable); err != nil {
			return r, err
		}
	}
	r.modified = info.ModTime()
	return r, nil
}

// runRange runs a seed range and returns the result lines. If the child process exits early, the
// remaining seeds are run one at a time.
func (r runner) runRange(ctx context.Context, number int) ([]byte, error) {
	first, count := r.job.seedsOf(number)
	lines, done, _, err := r.runChild(ctx, first, count, os.Stderr)
	for i := 0; i < count && err == nil; i++ {
		if seed := first + uint64(i); !done.Has(seed) {
			var more []byte
			more, err = r.runAlone(ctx, seed)
			lines = append(lines, more...)
		}
	}
	return lines, err
}

// processEnded is the prefix of the violation text for a seed that crashed its process.
const processEnded = "the process ended"

// fatalMessage matches the line in which the Go runtime or this command explains why a process is
// exiting.
var fatalMessage = regexp.MustCompile(`(?m)^(?:panic|fatal error|quorumlab-pool): (.{1,500})`)

// runAlone runs a single seed in a child process, and returns the result lines. It retries once,
// because an external signal may have killed the process.
func (r runner) runAlone(ctx context.Context, seed uint64) ([]byte, error) {
	var reason string
	for range 2 {
		var stderr bytes.Buffer
		lines, done, status, err := r.runChild(ctx, seed, 1, &stderr)
		if err != nil || done.Has(seed) {
			return lines, err
		}
		if m := fatalMessage.FindSubmatch(stderr.Bytes()); m != nil {
			status = string(m[1])
		}
		if lines == nil {
			return nil, fmt.Errorf("cannot run seeds in a child process: %s", status)
		}
		reason = processEnded + ": " + status
	}
	line, err := json.Marshal(map[string]any{
		"scenario": r.job.Scenario, "protocol": r.job.Protocol, "seed": seed,
		"verdict": linearizability.VerdictUnknown.String(), "violation": reason,
	})
	return append(line, '\n'), err
}

// runChild runs seeds in one child process, and returns the saved results and the process's exit
// status. The lines are nil if the process exited before it started its first seed.
func (r runner) runChild(ctx context.Context, first uint64, count int, stderr io.Writer) (lines []byte, done *lab.Merged, status string, err error) {
	if info, err := os.Stat(r.executable); err != nil || !info.ModTime().Equal(r.modified) {
		return nil, nil, "", errors.New("the executable changed during the sweep; run a copy of it instead")
	}
	dir, err := os.MkdirTemp("", "quorumlab-")
	if err != nil {
		return nil, nil, "", err
	}
	defer os.RemoveAll(dir)
	path, sub := filepath.Join(dir, "results.jsonl"), r.job
	sub.First, sub.Seeds = first, count
	child := exec.CommandContext(ctx, r.executable, childCommand, string(sub.encode()), path)
	child.Args[0] = os.Args[0]
	child.Stderr = stderr
	child.WaitDelay = time.Second
	if err := child.Run(); child.ProcessState == nil || ctx.Err() != nil {
		return nil, nil, "", errors.Join(err, ctx.Err())
	}
	text, err := os.ReadFile(path)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, nil, "", err
	}
	status, lines = child.ProcessState.String(), wholeLines(text)
	if len(lines) == 0 {
		return nil, new(lab.Merged), status, nil
	}
	var m lab.Merger
	if err := m.Add(bytes.NewReader(lines)); err != nil {
		return nil, nil, "", err
	}
	return lines, m.Sweeps()[0], status, nil
}

// childCommand is the name of the hidden subcommand that calls runJob.
const childCommand = "seeds"

// runJob is the main function of a child process. It runs all of a job's seeds and saves their
// results.
func runJob(ctx context.Context, text, path string, protocols []lab.Protocol) error {
	var j job
	if err := json.Unmarshal([]byte(text), &j); err != nil {
		return err
	}
	s, p, err := j.setting(protocols)
	if err != nil {
		return err
	}
	batch := lab.Batch{First: j.First, Count: j.Seeds, Results: path, Program: j.Program}
	if guarded := s.Guarded(lab.CallLimit, func(s lab.Scenario) { _, err = lab.RunBatch(ctx, s, p, batch, nil) }); guarded != nil {
		return guarded
	}
	return err
}

package seeded

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"
)

// test is a top-level test function in a compiled test binary.
type test struct {
	*binary
	options Options
	name    string
	pattern string // value for -test.run
	// sharesFiles is set once the test has tried to modify a file outside its temporary directory.
	sharesFiles atomic.Bool
	backups     backups
}

// outcome is the result of a run.
type outcome struct {
	seed uint64
	output
	cause   cause // zero if the test passed
	skipped bool
	// restored indicates that the run was read from a results file, so its output is incomplete.
	restored bool
	// kept is the directory that contains the files that the test wrote. It is empty if there were
	// no files, or if the run was not asked to save them.
	kept    string
	keepErr error
}

// fileSystem is read-locked by every run, and write-locked by a run that modifies files outside its
// temporary directory.
var fileSystem sync.RWMutex

// run runs the test in a new process. An error indicates a problem with the environment or the
// arguments; test failures are reported in the outcome.
func (t *test) run(ctx context.Context, p plan) (*outcome, error) {
	if !t.sharesFiles.Load() {
		fileSystem.RLock()
		o, err := t.runProcess(ctx, p)
		fileSystem.RUnlock()
		if err != nil || !o.shares {
			return o, err
		}
		t.sharesFiles.Store(true)
	}
	fileSystem.Lock()
	defer fileSystem.Unlock()
	p.alone = true
	return t.runProcess(ctx, p)
}

func (t *test) runProcess(ctx context.Context, p plan) (*outcome, error) {
	// Use a fixed-length name, so that the path does not affect the test's memory layout.
	dir := filepath.Join(filepath.Dir(t.path), fmt.Sprintf("%016x", rand.Uint64()))
	temporary, planFile := filepath.Join(dir, "tmp"), filepath.Join(dir, "plan")
	defer removeDir(dir)
	if err := errors.Join(os.MkdirAll(temporary, 0o755), os.WriteFile(planFile, p.text(t), 0o644)); err != nil {
		return nil, err
	}
	limited, limit, cancel := withRealLimit(ctx, t.options.RealTimeout)
	defer cancel()
	c := t.command(limited)
	c.Env = append(c.Env, "QUORUMLAB_PLAN="+planFile, "TMPDIR="+temporary, "TMP="+temporary, "GOTMPDIR="+temporary)
	printed := &outputWriter{paths: strings.NewReplacer(temporary, "$TMPDIR", t.path, "os.Args[0]")}
	c.Stdout, c.Stderr = printed, printed
	stopServing, err := t.serveChildren(ctx, c, limit)
	if err != nil {
		return nil, err
	}
	started := time.Now()
	if err := c.Start(); err != nil {
		return nil, errors.Join(ctx.Err(), stopServing(), fmt.Errorf("cannot start the test binary: %w", err))
	}
	_ = c.Wait() // ProcessState is more informative than the error
	if p.alone {
		defer func() { t.backups.err = cmp.Or(t.backups.err, t.cleanUp(p.seed, started, temporary, &printed.outside)) }()
	}
	if err := cmp.Or(ctx.Err(), stopServing()); err != nil {
		return nil, err
	}
	o := &outcome{seed: p.seed, output: printed.close()}
	if message := rejectedFlag(o.output, c.ProcessState.ExitCode()); message != "" {
		return nil, fmt.Errorf("the test binary for %s rejected its arguments: %q", t.binary.name, message)
	}
	if p.keepsFiles && !o.shares {
		o.kept, o.keepErr = t.keepFiles(p, temporary, o.outside.created())
	}
	switch {
	// The test failed, but TestMain discarded the exit code.
	case c.ProcessState.Success() && o.failed && strings.Contains(o.text, "--- FAIL: "+t.name+" ("):
		o.cause = t.causeOf(o.output, 0)
	// the race was in a child process
	case c.ProcessState.Success() && t.options.Race && strings.Contains(o.text, raceWarning):
		o.cause = t.raceIn(o.text)
	case c.ProcessState.Success():
		o.skipped = t.wasSkipped(o.output)
	case limited.Err() != nil && o.fingerprint == "":
		o.cause = t.tooSlow(&o.output)
	case !c.ProcessState.Exited():
		o.cause = unknown(fmt.Sprintf("the test process was killed externally (%v)", c.ProcessState))
	default:
		o.cause = t.causeOf(o.output, c.ProcessState.ExitCode())
	}
	return o, nil
}

// command returns the command that runs this test in a new process. The caller must also pass the
// run's seed and scheduling parameters to the process.
func (t *test) command(ctx context.Context) *exec.Cmd {
	o := t.options
	words := slices.Concat(strings.Fields(o.Exec), []string{
		t.path, "-test.run=" + t.pattern, "-test.skip=" + o.Skip, "-test.v", "-test.paniconexit0",
		fmt.Sprint("-test.short=", o.Short), fmt.Sprint("-test.parallel=", o.Parallel), fmt.Sprint("-test.timeout=", o.Timeout),
	}, o.Arguments)
	c := exec.CommandContext(ctx, words[0], words[1:]...)
	c.Dir = t.dir
	c.Env = append(c.Environ(),
		"QUORUMLAB_FIRST="+t.first, "GOMAXPROCS=1", "GOTRACEBACK=single", "TZ=UTC",
		// The patched runtime collects garbage while the test is idle. The memory limit covers
		// tests that are never idle.
		"GOGC=off", "GOMEMLIMIT=2GiB",
		// the simulated kernel stores integers in pointer variables
		"GODEBUG="+os.Getenv("GODEBUG")+",invalidptr=0",
		"GORACE=atexit_sleep_ms=0 "+os.Getenv("GORACE"),
	)
	c.WaitDelay = 5 * time.Second
	c.Cancel = func() error {
		if err := c.Process.Signal(syscall.SIGQUIT); err != nil { // SIGQUIT dumps the goroutines, but Windows lacks it
			return c.Process.Kill()
		}
		return nil
	}
	return c
}

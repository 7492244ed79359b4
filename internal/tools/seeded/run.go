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

// test is a test that can be run.
type test struct {
	*binary
	options Options
	name    string
	pattern string // for -test.run
	// sharesFiles is set once the test has tried to change a file outside its temporary folder.
	sharesFiles atomic.Bool
	backups     backups
}

// outcome is the result of a run.
type outcome struct {
	seed uint64
	output
	cause   cause // the zero value if the test has passed
	skipped bool
	// restored means that the run is from a file of results, which doesn't have all of its output.
	restored bool
	// kept is the folder with the files that the test has written, if the plan asks for it and there are any.
	kept    string
	keepErr error
}

// fileSystem is held by each run, and exclusively by one that changes files outside its temporary folder.
var fileSystem sync.RWMutex

// run runs the test in a new process. Errors are about this machine or the arguments, not about the test.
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
	// The length of the name is constant, so that it doesn't move the test's memory.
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
	if err := c.Start(); err != nil {
		return nil, errors.Join(ctx.Err(), stopServing(), fmt.Errorf("the test binary can't be started: %w", err))
	}
	_ = c.Wait() // its state says more
	if p.alone {
		defer func() { t.backups.err = cmp.Or(t.backups.err, t.moveToBackups(p.seed, temporary, &printed.outside)) }()
	}
	if err := cmp.Or(ctx.Err(), stopServing()); err != nil {
		return nil, err
	}
	o := &outcome{seed: p.seed, output: printed.close()}
	if message := rejectedFlag(o.output, c.ProcessState.ExitCode()); message != "" {
		return nil, fmt.Errorf("the tests of %s reject their arguments: %q", t.binary.name, message)
	}
	if p.keepsFiles && !o.shares {
		o.kept, o.keepErr = t.keepFiles(p, temporary, o.outside.created())
	}
	switch {
	case c.ProcessState.Success() && o.failed && strings.Contains(o.text, "--- FAIL: "+t.name+" ("): // TestMain has dropped the result
		o.cause = t.causeOf(o.output, 0)
	case c.ProcessState.Success() && t.options.Race && strings.Contains(o.text, raceWarning): // in a child
		o.cause = t.raceIn(o.text)
	case c.ProcessState.Success():
		o.skipped = t.wasSkipped(o.output)
	case limited.Err() != nil && o.fingerprint == "":
		o.cause = t.tooSlow(&o.output)
	case !c.ProcessState.Exited():
		o.cause = unknown(fmt.Sprintf("its process was ended from outside (%v)", c.ProcessState))
	default:
		o.cause = t.causeOf(o.output, c.ProcessState.ExitCode())
	}
	return o, nil
}

// command returns the process of a run, without its plan.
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
		"GOGC=off", "GOMEMLIMIT=2GiB", // the runtime collects while the test is idle; the limit is for one that never is
		"GODEBUG="+os.Getenv("GODEBUG")+",asynctimerchan=0,invalidptr=0", // the kernel passes numbers as pointers
		"GORACE=atexit_sleep_ms=0 "+os.Getenv("GORACE"),
	)
	c.WaitDelay = 5 * time.Second
	c.Cancel = func() error {
		if err := c.Process.Signal(syscall.SIGQUIT); err != nil { // it prints the goroutines; Windows has no such signal
			return c.Process.Kill()
		}
		return nil
	}
	return c
}

// Package supervisor allows grading to continue after a student's code terminates the process.
//
// The test binary re-executes itself as a worker process, which does all the grading and records
// the outcome of each attempt in a journal. If the worker exits early, the supervisor records the
// cause as the next outcome and starts a new worker. The new worker reads the existing outcomes
// from the journal and resumes with the following attempt.
package supervisor

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"runtime/debug"
	"slices"
	"strings"
	"syscall"

	"quorumlab/internal/grading/ending"
)

// journalVariable is the environment variable that passes the journal's path to a worker.
const journalVariable = "QUORUMLAB_GRADING_JOURNAL"

// Start returns the journal if the current process is a worker. In the original process, it
// supervises the workers and never returns. In a binary built for a debugger, it returns nil
// without starting a worker, because breakpoints would not apply to a child process.
func Start() *Journal {
	if path := os.Getenv(journalVariable); path != "" {
		becomeWorker()
		return &Journal{path: path}
	}
	if builtForDebugger() {
		return nil
	}
	code, err := supervise()
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		code = 1
	}
	os.Exit(code)
	return nil
}

func builtForDebugger() bool {
	info, ok := debug.ReadBuildInfo()
	return ok && slices.ContainsFunc(info.Settings, func(s debug.BuildSetting) bool {
		return s.Key == "-gcflags" && strings.Contains(s.Value, "-N")
	})
}

// standardError keeps a reference to the original os.Stderr, so that the garbage collector does not
// close the file to which traces are written.
var standardError = os.Stderr

func becomeWorker() {
	os.Unsetenv(journalVariable)
	os.Stderr = os.Stdout // so that the student's log output is not mistaken for a trace
	log.SetOutput(ending.LogWriter{Writer: os.Stdout})

	// Standard input reaches EOF when the supervisor exits, even if it is killed. The worker then
	// exits too.
	input := os.Stdin
	os.Stdin, _ = os.Open(os.DevNull) // on error, os.Stdin is nil and reads simply fail
	go func() {
		io.Copy(io.Discard, input)
		fmt.Fprintln(standardError, "the supervisor process has exited")
		os.Exit(1)
	}()
}

type supervisor struct {
	dir     string // temporary directory
	journal Journal
	program string
	rebuilt bool // whether a rebuild has been attempted
}

// maxWorkers limits how many worker processes the supervisor starts. Each test function can
// terminate at most one worker, and every exercise has far fewer test functions than this.
const maxWorkers = 100

// supervise starts workers, one after another, until one of them finishes grading, and returns that
// worker's exit code.
func supervise() (code int, err error) {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	var s supervisor
	if s.program, err = os.Executable(); err != nil {
		return 0, err
	}
	if s.dir, err = os.MkdirTemp("", "quorumlab-"); err != nil {
		return 0, err
	}
	defer os.RemoveAll(s.dir)
	s.journal.path = filepath.Join(s.dir, "journal")
	for range maxWorkers {
		ended, trace, err := s.runWorker(ctx)
		if err != nil {
			return 0, err
		}
		phase, _, err := s.journal.read()
		switch {
		case err != nil:
			return 0, err
		case phase == finished || strings.HasPrefix(string(trace), "panic: test timed out"):
			fmt.Fprint(os.Stderr, trace)
			return ended.ExitCode(), nil
		case trace == "" && s.rebuild(ctx):
			continue
		case phase == starting && trace.HasLine():
			return 0, fmt.Errorf("0 points: before grading began, %s", trace.Explain())
		case !trace.HasLine():
			fmt.Fprint(os.Stderr, trace) // print the trace, since this may be a bug in the grader
		}
		if phase == starting { // a flag is invalid, or the package contains no exercise
			return ended.ExitCode(), nil
		}
		cause := cmp.Or(trace, ending.Trace(ended.String()))
		if err := s.journal.add(record{Outcome: &Outcome{Text: cause.Explain(), Ended: true}}); err != nil {
			return 0, err
		}
	}
	return 0, errors.New("your code keeps terminating the process, even when the grader is not calling it")
}

func (s *supervisor) runWorker(ctx context.Context) (*os.ProcessState, ending.Trace, error) {
	// Remove -test.paniconexit0, which turns os.Exit(0) into a panic that the student's code could
	// recover from.
	arguments := slices.DeleteFunc(slices.Clone(os.Args[1:]), func(a string) bool { return a == "-test.paniconexit0" })
	worker := exec.CommandContext(ctx, s.program, arguments...)
	worker.Env = append(os.Environ(), journalVariable+"="+s.journal.path, "GOTRACEBACK=single")
	worker.Stdout = os.Stdout
	if _, err := worker.StdinPipe(); err != nil {
		return nil, "", err
	}
	output, err := worker.StderrPipe()
	if err != nil {
		return nil, "", err
	}
	if err := worker.Start(); err != nil {
		return nil, "", err
	}
	trace := ending.ReadTrace(output, os.Stderr)
	if err := worker.Wait(); worker.ProcessState == nil {
		return nil, "", err
	}
	return worker.ProcessState, trace, context.Cause(ctx)
}

// rebuild recompiles the test binary so that calls to os.Exit write a stack trace, and reports
// whether it succeeded. It tries only once.
func (s *supervisor) rebuild(ctx context.Context) bool {
	if s.rebuilt {
		return false
	}
	s.rebuilt = true
	files, err := ending.TracedFiles()
	if err != nil || len(files) == 0 {
		return false
	}
	overlay, err := ending.WriteOverlay(s.dir, files)
	if err != nil {
		return false
	}
	program := filepath.Join(s.dir, "traced.exe")
	output, err := exec.CommandContext(ctx, "go", "test", "-c", "-vet=off", "-ldflags=-w", "-overlay", overlay, "-o", program, ".").CombinedOutput()
	if err != nil {
		fmt.Fprintf(os.Stderr, "could not recompile your code to find where it exits: %v\n%s", err, output)
		return false
	}
	s.program = program
	return true
}

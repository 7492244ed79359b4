// Package supervisor lets grading go on after a student's code has ended the program.
//
// The test program starts itself again as a worker, which does all the grading and notes the outcome of each
// attempt in a journal. If the worker ends early, the supervisor adds the cause as the next outcome, and starts
// another worker. That one takes the known outcomes from the journal, and goes on after them.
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

// journalVariable tells a worker the path of its journal.
const journalVariable = "QUORUMLAB_GRADING_JOURNAL"

// Start returns the journal in a worker. In the first process, it supervises the workers and never returns.
// Under a debugger, whose breakpoints would miss a worker, it returns nil.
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

// standardError keeps the garbage collector from closing the file to which traces are written.
var standardError = os.Stderr

func becomeWorker() {
	os.Unsetenv(journalVariable)
	os.Stderr = os.Stdout // so nothing that the student logs is taken for a trace
	log.SetOutput(ending.LogWriter{Writer: os.Stdout})

	// The input ends when the supervisor does, even if that is killed.
	input := os.Stdin
	os.Stdin, _ = os.Open(os.DevNull) // reading from nil fails too
	go func() {
		io.Copy(io.Discard, input)
		fmt.Fprintln(standardError, "the supervisor has ended")
		os.Exit(1)
	}()
}

type supervisor struct {
	dir     string // temporary
	journal Journal
	program string
	rebuilt bool // or has tried to
}

// maxWorkers is far above the number of attempts in an exercise.
const maxWorkers = 100

// supervise runs workers until one has finished, and returns its exit code.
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
			return 0, fmt.Errorf("0 points: before the first part, %s", trace.Explain())
		case !trace.HasLine():
			fmt.Fprint(os.Stderr, trace) // the mistake may be ours
		}
		if phase == starting { // a flag is wrong, or the package has no exercise
			return ended.ExitCode(), nil
		}
		cause := cmp.Or(trace, ending.Trace(ended.String()))
		if err := s.journal.add(record{Outcome: &Outcome{Text: cause.Explain(), Ended: true}}); err != nil {
			return 0, err
		}
	}
	return 0, errors.New("your code ends the program again and again, even while it isn't called")
}

func (s *supervisor) runWorker(ctx context.Context) (*os.ProcessState, ending.Trace, error) {
	// With this flag of go test, os.Exit(0) would be a panic, from which the student's code could recover.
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

// rebuild reports whether it has replaced the program by one in which os.Exit leaves a trace.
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
		fmt.Fprintf(os.Stderr, "compiling your code again, to see where it ends: %v\n%s", err, output)
		return false
	}
	s.program = program
	return true
}

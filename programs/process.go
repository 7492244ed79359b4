package programs

import (
	"bufio"
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"quorumlab/internal/system/cputime"
	"quorumlab/lab"
)

// inProcess is the environment variable that tells a test binary to execute the programs of a run.
// Its value specifies which call to Test within the test function to serve, starting at 1.
const inProcess = "QUORUMLAB_PROGRAMS"

// processDir is the working directory of a run's process. This path is the same in every process,
// although the real directory differs.
const processDir = "/proc/self/cwd"

// packageLink is a symbolic link to the directory of the package under test.
const packageLink = processDir + "/package"

// testBinary describes how to start the rebuilt test binary for one call to Test.
type testBinary struct {
	path    string
	test    string // name of the test function that calls Test
	call    int
	cluster Cluster
	options options

	pairs
	started atomic.Int64 // number of processes started, excluding the initial fault-free run
	stuck   atomic.Bool  // some run of this test has got stuck
}

// process is the test's handle to the subprocess that executes the programs of one run. The
// subprocess is the test binary, rebuilt with the overlay, and it reports the programs' actions
// through a pipe.
type process struct {
	command *exec.Cmd
	pipe    io.Closer
	out     *bufio.Reader
	printed bytes.Buffer
	dir     string
	once    sync.Once
	failed  error // error from starting the process or reading from it

	next batch // batch that has been read but is not yet due
	read bool
	over bool

	pair     *pair
	leave    func()
	received atomic.Uint64 // number of batches received
	waiting  atomic.Bool   // the test is blocked waiting for the next batch
	ended    chan struct{}
}

// start starts the process for a run. If first is true, this is the initial fault-free run; see
// firstrun.go.
func (b *testBinary) start(r lab.Replay, first bool) *process {
	p := &process{ended: make(chan struct{})}
	if named := len(b.cluster.layout); named > 0 && r.Servers != named { // the shrinker tries to remove servers
		p.failed = fmt.Errorf("the run has %d servers, but Programs defines %d", r.Servers, named)
		return p
	}
	p.failed = p.start(b, r, first)
	if p.failed != nil {
		p.close()
	}
	return p
}

func (p *process) start(b *testBinary, r lab.Replay, first bool) (err error) {
	if p.dir, err = os.MkdirTemp("", "quorumlab-"); err != nil {
		return err
	}
	text, err := json.Marshal(r)
	if err != nil {
		return err
	}
	o := b.options
	o.First = first
	if !first {
		b.started.Add(1)
	}
	if b.started.Load() > 1 {
		o.Debug = breakpoint{} // stop only in the first process, because reporting a failure repeats the run
	}
	more, _ := json.Marshal(o) // cannot fail: Test has validated the date
	if err := errors.Join(os.WriteFile(filepath.Join(p.dir, runFile), text, 0o644), os.WriteFile(filepath.Join(p.dir, optionsFile), more, 0o644)); err != nil {
		return err
	}
	if err := os.Symlink(packageDir, filepath.Join(p.dir, filepath.Base(packageLink))); err != nil {
		return err
	}
	out, in, err := reportPipe()
	if err != nil {
		return err
	}
	defer in.Close()
	p.pipe, p.out = out, bufio.NewReaderSize(out, 1<<16)
	c := exec.Command(b.path, "-test.run="+runPattern(b.test), "-test.timeout=0", "-test.count=1")
	c.Dir = p.dir
	c.Env = append(append(os.Environ(), environment...), dateVariable(o.Date), fmt.Sprintf("%s=%d", inProcess, b.call))
	c.ExtraFiles = []*os.File{in}
	c.Stdout, c.Stderr = &p.printed, &p.printed
	if o.Debug.Machine != 0 {
		c.Stdout = io.MultiWriter(&p.printed, os.Stderr)
		c.Stderr = c.Stdout
	}
	if err := c.Start(); err != nil {
		return err
	}
	p.command = c
	p.pair = b.join(string(text))
	p.leave = func() { b.pairs.leave(string(text), p.pair) }
	if o.Debug.Machine == 0 {
		go p.watch(p.ended, &b.stuck)
	}
	return nil
}

// environment lists the only environment variables that programs inherit. The test function also
// sees the user's real environment, because it may read variables before it calls Test.
var environment = []string{
	"GOMAXPROCS=1", "GOGC=off", "GODEBUG=multipathtcp=0,invalidptr=0", "GOTRACEBACK=single", "TZ=UTC", "LANG=C",
	"HOME=/nonexistent", "TMPDIR=" + processDir, "PATH=/usr/bin:/bin",
}

// advance implements source by returning the program actions that the run's subprocess has reported
// for the current simulator event, if there are any.
func (p *process) advance(turn uint64, _, until time.Duration, _ []record) (batch, error) {
	if p.failed != nil {
		return batch{}, p.failed
	}
	if !p.read && !p.over {
		p.next, p.failed = p.receive()
		if p.failed != nil {
			return batch{}, p.failed
		}
		p.read = !p.over
	}
	switch {
	case p.over || p.next.Turn > turn || p.next.Turn == turn && p.next.At > until:
		return batch{}, nil
	case p.next.Turn < turn:
		return batch{}, fmt.Errorf("the process that runs the programs diverged from the test process after event %d", p.next.Turn)
	}
	p.read = false
	return p.next, nil
}

func (p *process) receive() (batch, error) {
	p.waiting.Store(true)
	d, err := receive(p.out)
	p.waiting.Store(false)
	p.received.Add(1)
	if err == nil {
		p.over = len(d.All) == 0 // an empty batch marks the end of the run
		return d, p.pair.compare(p, d)
	}
	if !errors.Is(err, io.EOF) {
		return d, err
	}
	ended := p.command.Wait()
	return d, p.pair.explain(newEarlyExit(p.printed.String(), ended))
}

// earlyExit is the error for a process that exited in the middle of a run, usually because of a
// panic.
type earlyExit struct {
	incarnation int32 // incarnation whose program caused the exit, or zero if unknown
	text        string
	stuck       bool // the process was terminated by watch
}

var panics = regexp.MustCompile(`(?m)^life (\d+) panics\n`)

// sharedStatePanic matches the panics that packages raise when a program registers the same global
// state twice in one process.
var sharedStatePanic = regexp.MustCompile(`panic: (pattern .* conflicts with pattern|http: multiple registrations|duplicate metrics collector|Reuse of exported var name|.*flag redefined)`)

func newEarlyExit(printed string, ended error) *earlyExit {
	e := &earlyExit{}
	if found := panics.FindStringSubmatch(printed); found != nil {
		incarnation, _ := strconv.Atoi(found[1])
		e.incarnation = int32(incarnation)
		printed = panics.ReplaceAllString(printed, "")
	}
	e.text, e.stuck = explainStuck(printed)
	if e.stuck {
		return e
	}
	if strings.HasSuffix(strings.TrimSpace(printed), "PASS") {
		e.text = "the test did not call programs.Test when it was rerun in a subprocess. The code before that call must not depend on flags or on other tests."
		return e
	}
	if at := strings.Index(printed, "panic: "); at > 0 {
		printed = printed[at:]
	}
	e.text = fmt.Sprintf("%s\n(%v)", firstLines(string(withoutAddresses([]byte(printed))), 40), ended) + sharedStateAdvice(printed)
	return e
}

// sharedStateAdvice returns a hint to append to a panic message if the panic was probably caused by
// shared package variables, and "" otherwise.
func sharedStateAdvice(panicked string) string {
	if !sharedStatePanic.MatchString(panicked) {
		return ""
	}
	return "\nPackage variables are shared between the servers of a run, and survive restarts. Give each server separate state, such as a flag.FlagSet instead of flag.CommandLine, or use programs.Command."
}

func (e *earlyExit) Error() string { return e.text }

// close terminates the process and removes its temporary directory.
func (p *process) close() {
	p.once.Do(func() {
		if p.pipe != nil {
			p.pipe.Close()
		}
		if p.leave != nil {
			p.leave()
			close(p.ended)
		}
		if p.command != nil && p.command.ProcessState == nil {
			// Once the pipe is closed, the process terminates its children and exits. If we have to
			// kill it, Linux kills the children too. They inherit its standard output, so Wait also
			// waits for them.
			kill := time.AfterFunc(5*time.Second, func() { _ = p.command.Process.Kill() })
			_ = p.command.Wait()
			kill.Stop()
		}
		if p.command != nil && p.command.ProcessState != nil {
			cputime.AddChild(p.command.ProcessState.UserTime() + p.command.ProcessState.SystemTime())
		}
		if target := coverTarget(); target != "" && p.command != nil {
			if err := collectCoverage(p.dir, target); err != nil {
				fmt.Fprintln(os.Stderr, "-cover:", err)
			}
		}
		_ = os.RemoveAll(p.dir)
	})
}

func firstLines(text string, count int) string {
	lines := strings.Split(strings.TrimRight(text, "\n"), "\n")
	return strings.Join(lines[:min(count, len(lines))], "\n")
}

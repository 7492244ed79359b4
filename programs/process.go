package programs

import (
	"bufio"
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math"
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
	"quorumlab/node"
)

// inProcess is the environment variable that tells a test binary to run programs. Its value is the
// number of the call of Test in its test, counted from 1.
const inProcess = "QUORUMLAB_PROGRAMS"

// processDir is the folder of a process, under the same name in all processes.
const processDir = "/proc/self/cwd"

// packageLink leads to the folder of the package under test.
const packageLink = processDir + "/package"

// testBinary is how to start a test binary for one call of Test.
type testBinary struct {
	path    string
	test    string // name of the test that calls Test
	call    int
	cluster Cluster
	options options

	oldTimers []string // packages of commands, see builtCommand

	pairs
	started atomic.Int64 // processes, without those of the first run
	stuck   atomic.Bool  // a run was stuck
}

// process runs the programs of one run: the test binary, built with the overlay. It sends what they
// do.
type process struct {
	command *exec.Cmd
	pipe    io.Closer
	out     *bufio.Reader
	printed bytes.Buffer
	dir     string
	once    sync.Once
	failed  error // why it could not be started

	next batch // read, but not yet due
	read bool
	over bool

	binaryOf func(node.ID) string // that has the program of a machine

	pair     *pair
	leave    func()
	received atomic.Uint64 // messages
	waiting  atomic.Bool   // for the next one
	ended    chan struct{}
}

// start starts the process of a run. The first run of a test has no faults, see firstrun.go.
func (b *testBinary) start(r lab.Replay, first bool) *process {
	p := &process{ended: make(chan struct{}), binaryOf: b.binaryOf}
	if named := len(b.cluster.layout); named > 0 && r.Servers != named { // shrinking tries that
		p.failed = fmt.Errorf("the run has %d servers, but Programs names %d", r.Servers, named)
		return p
	}
	p.failed = p.start(b, r, first)
	if p.failed != nil {
		p.close()
	}
	return p
}

// binaryOf returns the path of a machine's program, or "" if it has several.
func (b *testBinary) binaryOf(id node.ID) string {
	switch first := b.cluster.version(id, 0).pkg; first {
	case "":
		return b.path
	case b.cluster.version(id, math.MaxInt).pkg:
		return b.options.Binaries[first]
	}
	return ""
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
		o.Debug = breakpoint{} // the report repeats the run
	}
	more, _ := json.Marshal(o) // Test has checked the date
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

// environment is all that programs see. The test itself also has the usual variables, because it may
// look at them before it calls Test.
var environment = []string{
	"GOMAXPROCS=1", "GOGC=off", "GODEBUG=multipathtcp=0,invalidptr=0,asynctimerchan=0", "GOTRACEBACK=single", "TZ=UTC", "LANG=C",
	"HOME=/nonexistent", "TMPDIR=" + processDir, "PATH=/usr/bin:/bin",
}

// advance implements source. It returns what the process has sent for this turn.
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
		return batch{}, fmt.Errorf("the run in the process of the programs went another way after event %d", p.next.Turn)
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
		p.over = len(d.All) == 0 // the last message
		return d, p.pair.compare(p, d)
	}
	if !errors.Is(err, io.EOF) {
		return d, err
	}
	ended := p.command.Wait()
	return d, p.pair.explain(newEarlyExit(p.printed.String(), ended))
}

// earlyExit is the end of the process in the middle of a run, usually by a panic.
type earlyExit struct {
	incarnation int32 // of the machine whose program is to blame, or zero
	text        string
	stuck       bool // see watch
}

var panics = regexp.MustCompile(`(?m)^life (\d+) panics\n`)

// sharedStatePanic matches panics of packages that don't expect the same program to start twice.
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
		e.text = "the test calls programs.Test, but did not do so in the process of the programs. Up to this call, it must not depend on flags or on other tests."
		return e
	}
	if at := strings.Index(printed, "panic: "); at > 0 {
		printed = printed[at:]
	}
	e.text = fmt.Sprintf("%s\n(%v)", firstLines(string(withoutAddresses([]byte(printed))), 40), ended) + sharedStateAdvice(printed)
	return e
}

// sharedStateAdvice returns a line to add to a panic, or nothing.
func sharedStateAdvice(panicked string) string {
	if !sharedStatePanic.MatchString(panicked) {
		return ""
	}
	return "\nThe servers of a run share the variables of packages, and so do their restarts. Give each server its own, such as a flag.FlagSet instead of flag.CommandLine, or use programs.Command."
}

func (e *earlyExit) Error() string { return e.text }

// close ends the process and removes its files.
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
			// Without the pipe, the process ends its children and then itself. If it is killed, Linux kills
			// them. They have its output, so Wait waits for them too.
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

package hunt

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"sync"
	"time"

	"quorumlab/internal/system/cputime"
	"quorumlab/internal/tools/lookup"
	"quorumlab/internal/tools/patched"
	"quorumlab/lab"
)

// controlVariable is the environment variable that contains the path of the bug-free program. A
// build with a planted bug runs that program to verify that its failing runs pass without the bug.
const controlVariable = "QUORUMLAB_CONTROL"

// controlResponse reports whether the bug-free build passed a run that a build with a planted bug
// asked it to replay.
type controlResponse struct {
	Passes bool
	CPU    time.Duration // CPU time of the run, which is charged to the shrinking budget
}

// ServeControl lets a build with a planted bug check its failing runs against this bug-free build.
// It reads replays from in until EOF, runs each replay, and writes to out whether it passed.
func ServeControl(in io.Reader, out io.Writer) error {
	replays, responses := json.NewDecoder(in), json.NewEncoder(out)
	for {
		var text json.RawMessage
		if err := replays.Decode(&text); errors.Is(err, io.EOF) {
			return nil // the requesting process has exited
		} else if err != nil {
			return err
		}
		f, err := lab.ReadReplay(bytes.NewReader(text))
		if err != nil {
			return err
		}
		before := cputime.Total()
		passes, err := passesReplay(f)
		if err != nil {
			return err
		}
		if err := responses.Encode(controlResponse{passes, cputime.Total() - before}); err != nil {
			return err
		}
	}
}

// passesReplay reports whether the replay f passes in this build.
func passesReplay(f lab.Replay) (bool, error) {
	s, p, err := lookup.Replay(f)
	return err == nil && f.Passes(s, p), err
}

// WithControl returns s configured to replay its failing runs in the bug-free program, which
// confirms that the planted bug caused the failure. It returns s unchanged if this build has no
// planted bug, or if the path of the bug-free program is unknown.
func WithControl(s lab.Scenario, plantedBug string) lab.Scenario {
	path := os.Getenv(controlVariable)
	if plantedBug == "" || path == "" {
		return s
	}
	return s.WithControl((&cleanProgram{path: path}).passes)
}

// cleanProgram sends runs to a subprocess that was built without the planted bug, to find out
// whether they pass there. The subprocess starts on first use and exits when this process exits.
type cleanProgram struct {
	path      string
	mu        sync.Mutex // guards the fields below
	replays   *json.Encoder
	responses *json.Decoder
}

func (c *cleanProgram) passes(f lab.Replay) (passes bool, err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.replays == nil {
		if err := c.start(); err != nil {
			return false, fmt.Errorf("%s: %w", c.path, err)
		}
	}
	if err := c.replays.Encode(f); err != nil {
		return false, err
	}
	var a controlResponse
	err = c.responses.Decode(&a)
	cputime.AddChild(a.CPU)
	return a.Passes, err
}

func (c *cleanProgram) start() error {
	program := exec.Command(c.path, "control")
	program.Stderr = os.Stderr
	in, err := program.StdinPipe()
	if err != nil {
		return err
	}
	out, err := program.StdoutPipe()
	if err != nil {
		return err
	}
	c.replays, c.responses = json.NewEncoder(in), json.NewDecoder(out)
	return program.Start()
}

// Command returns a command that runs program, a build with a planted bug. It passes the path of
// the current, bug-free executable in the environment, so that program can check that its failing
// runs pass without the bug.
func Command(ctx context.Context, program string, arguments ...string) *exec.Cmd {
	c := patched.Command(ctx, program, arguments...)
	// on error, the child reports that it has no bug-free build to compare with
	if self, err := os.Executable(); err == nil {
		c.Env = append(os.Environ(), controlVariable+"="+self)
	}
	return c
}

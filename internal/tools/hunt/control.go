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

// controlVariable is the environment variable with the path of the program without the planted
// bug. A program with a planted bug uses it to check that its failing runs pass without the bug.
const controlVariable = "QUORUMLAB_CONTROL"

// controlResponse is what the control says about a run.
type controlResponse struct {
	Passes bool
	CPU    time.Duration // that it took, which counts for the budget of shrinking
}

// ServeControl reads replays, and writes for each whether this program passes the run.
func ServeControl(in io.Reader, out io.Writer) error {
	replays, responses := json.NewDecoder(in), json.NewEncoder(out)
	for {
		var text json.RawMessage
		if err := replays.Decode(&text); errors.Is(err, io.EOF) {
			return nil // the program that asked has ended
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

// passesReplay reports whether this program passes a run.
func passesReplay(f lab.Replay) (bool, error) {
	s, p, err := lookup.Replay(f)
	return err == nil && f.Passes(s, p), err
}

// WithControl adds the program without the bug as a control to the scenario, if this program has a
// planted bug.
func WithControl(s lab.Scenario, plantedBug string) lab.Scenario {
	path := os.Getenv(controlVariable)
	if plantedBug == "" || path == "" {
		return s
	}
	return s.WithControl((&cleanProgram{path: path}).passes)
}

// cleanProgram is the program without the bug. It starts on the first call and ends with this
// program.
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

// Command returns the command that runs a program with a planted bug. This program is its control.
func Command(ctx context.Context, program string, arguments ...string) *exec.Cmd {
	c := patched.Command(ctx, program, arguments...)
	if self, err := os.Executable(); err == nil { // otherwise that program reports that it has no control
		c.Env = append(os.Environ(), controlVariable+"="+self)
	}
	return c
}

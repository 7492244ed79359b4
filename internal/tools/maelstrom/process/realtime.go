package process

import (
	"fmt"
	"os/exec"
	"sync"
	"time"
)

// realTime is a Runner that paces the simulation so that it never runs faster than real time.
type realTime struct {
	Command
	origin time.Time // wall-clock time that corresponds to virtual time zero
}

// NewRealTime returns a Runner whose programs use the real clock, as they do in Maelstrom.
func NewRealTime(c Command) Runner { return &realTime{Command: c, origin: time.Now()} }

func (r *realTime) Start(uint64) Process { return &child{realTime: r, ended: make(chan struct{})} }
func (r *realTime) Close()               {}

// reach sleeps until the wall clock catches up with the virtual time now. If the simulation has
// fallen behind, reach moves the origin instead of letting the simulation speed up, which would
// make clients time out before a program had a chance to reply.
func (r *realTime) reach(now time.Duration) {
	const slack = 5 * time.Millisecond
	if early := now - time.Since(r.origin); early > 0 {
		time.Sleep(early)
	} else if early < -slack {
		r.origin = r.origin.Add(-early - slack)
	}
}

// child is a Process that runs freely in real time. Each step collects the output printed since the
// previous step.
type child struct {
	*realTime
	cmd            *exec.Cmd
	kill           func()
	input          chan []byte
	stdout, stderr buffer
	pause          time.Duration // current interval between polls of the output
	ended          chan struct{}
}

const (
	minPause = 250 * time.Microsecond
	maxPause = 4 * time.Millisecond
	// startLimit is the maximum time for which the simulation pauses to wait for a program's first
	// output.
	startLimit = 10 * time.Second
)

func (c *child) Step(now time.Duration, input []byte) (s Step) {
	c.reach(now)
	first := c.cmd == nil
	if first {
		if err := c.start(); err != nil {
			return Step{Err: err}
		}
	}
	if len(input) > 0 {
		select {
		case c.input <- input:
		default:
			return Step{Err: Stuck(fmt.Sprintf("has not read its last %d messages", cap(c.input)))}
		}
	}
	for began := time.Now(); first && c.stdout.size() == 0 && c.err() == nil && time.Since(began) < startLimit; {
		time.Sleep(maxPause)
	}
	s.Err = c.err()
	s.Stdout, s.Stderr = c.stdout.take(), c.stderr.take()
	c.pause = min(2*c.pause, maxPause)
	if len(input)+len(s.Stdout) > 0 {
		c.pause = minPause
	}
	s.Next = now + c.pause
	return s
}

func (c *child) start() error {
	cmd := exec.Command(c.Path, c.Args...)
	cmd.Dir = c.Dir
	cmd.Env = c.Env
	cmd.Stdout = &c.stdout
	cmd.Stderr = &c.stderr
	stdin, err := cmd.StdinPipe()
	if err == nil {
		c.kill, err = startGroup(cmd)
	}
	if err != nil {
		return fmt.Errorf("cannot start %s: %w", c.Path, err)
	}
	c.cmd, c.input = cmd, make(chan []byte, 1<<16)
	go func() {
		for line := range c.input {
			_, _ = stdin.Write(line) // if the program has exited, Step reports that
		}
	}()
	go func() {
		_ = cmd.Wait() // the err method reads the exit status
		close(c.ended)
	}()
	return nil
}

func (c *child) err() error {
	select {
	case <-c.ended:
		if state := c.cmd.ProcessState; state.ExitCode() < 0 {
			return Ended(fmt.Sprintf("was terminated (%v)", state))
		}
		return exited(c.cmd.ProcessState.ExitCode())
	default:
	}
	if c.stdout.size()+c.stderr.size() > maxOutput {
		return errFlood
	}
	return c.Context.Err()
}

func (c *child) Close() {
	if c.cmd == nil {
		return
	}
	c.kill()
	close(c.input)
	select {
	case <-c.ended:
	case <-time.After(time.Second): // a process that has left the group may be holding the pipes open
	}
}

// buffer is a concurrency-safe buffer for a program's output.
type buffer struct {
	mu   sync.Mutex
	data []byte
}

func (b *buffer) Write(p []byte) (int, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if len(b.data) > maxOutput {
		return 0, errFlood
	}
	b.data = append(b.data, p...)
	return len(p), nil
}

func (b *buffer) size() int {
	b.mu.Lock()
	defer b.mu.Unlock()
	return len(b.data)
}

func (b *buffer) take() (data []byte) {
	b.mu.Lock()
	defer b.mu.Unlock()
	data, b.data = b.data, nil
	return data
}

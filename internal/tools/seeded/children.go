package seeded

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"strings"
	"sync"
	"sync/atomic"
	"time"
)

// childServer answers requests from a test process that is about to start another program, by
// telling it which instrumented binary to execute instead. See added/kernel/start.go.txt.
type childServer struct {
	requests, responses *os.File
	inherited           []*os.File
	used                atomic.Bool
	serving             sync.WaitGroup
	err                 error
}

// serveChildren lets a run's process start child processes. The caller must call stop after the
// process has exited.
func (t *test) serveChildren(ctx context.Context, c *exec.Cmd, limit *realLimit) (stop func() error, err error) {
	if t.children == nil {
		return func() error { return nil }, nil
	}
	s := &childServer{inherited: make([]*os.File, 2)}
	s.requests, s.inherited[0], err = os.Pipe()
	if err == nil {
		s.inherited[1], s.responses, err = os.Pipe()
	}
	if err != nil {
		return nil, errors.Join(err, s.stop())
	}
	c.ExtraFiles = s.inherited
	quit := c.Cancel
	c.Cancel = func() error {
		if s.used.Load() && ctx.Err() == nil {
			s.responses.Close() // this makes the kernel print the stack traces of a stuck child
			time.Sleep(time.Second)
		}
		return quit()
	}
	s.serving.Go(func() { s.serve(ctx, t.children, limit) })
	return s.stop, nil
}

func (s *childServer) serve(ctx context.Context, children *childBuilder, limit *realLimit) {
	for requests := bufio.NewReader(s.requests); ; {
		path, err := requests.ReadString(0)
		if err != nil { // the run has ended
			return
		}
		s.used.Store(true)
		path = strings.TrimSuffix(path, "\x00")
		resume := limit.pause()
		built, err := children.binaryFor(ctx, path)
		resume()
		reason, refused := errors.AsType[unsupportedProgram](err)
		switch {
		case err == nil:
			s.respond("built", built)
		case err == fs.ErrNotExist:
			s.respond("missing", "")
		case refused:
			s.respond("refused", fmt.Sprintf("starts the program %s, which %s", path, reason))
		default:
			s.err = err
			s.respond("refused", "")
		}
	}
}

// respond sends a response to the kernel. It ignores errors, which occur only when the run is
// ending.
func (s *childServer) respond(kind, text string) { fmt.Fprintf(s.responses, "%s\t%s\x00", kind, text) }

// stop shuts down the server. It returns an error if a requested program failed to build.
func (s *childServer) stop() error {
	for _, file := range append(s.inherited, s.requests, s.responses) {
		file.Close()
	}
	s.serving.Wait()
	return s.err
}

// realLimit enforces a run's real-time limit. It can be paused, so that the time spent building
// child programs is excluded.
type realLimit struct {
	timer *time.Timer
	end   time.Time
}

func withRealLimit(ctx context.Context, d time.Duration) (context.Context, *realLimit, context.CancelFunc) {
	ctx, cancel := context.WithCancel(ctx)
	limit := &realLimit{timer: time.AfterFunc(d, cancel), end: time.Now().Add(d)}
	return ctx, limit, func() {
		limit.timer.Stop()
		cancel()
	}
}

func (l *realLimit) pause() (resume func()) {
	left := time.Until(l.end)
	l.timer.Stop()
	return func() {
		l.end = time.Now().Add(left)
		l.timer.Reset(left)
	}
}

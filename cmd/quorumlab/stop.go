package main

import (
	"context"
	"os"
	"os/signal"
	"syscall"
	"time"

	"quorumlab/internal/tools/cli"

	"github.com/spf13/cobra"
)

// secondSignalDelay is the time after the first signal during which further signals are ignored. A
// terminal signals a program and its child together, so two signals in quick succession may come
// from one key press.
const secondSignalDelay = time.Second

// untilStopped returns a context that is cancelled when the program receives SIGINT or SIGTERM. A
// second signal terminates the program immediately.
func untilStopped() (context.Context, context.CancelFunc) {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	context.AfterFunc(ctx, func() { time.AfterFunc(secondSignalDelay, stop) })
	return ctx, stop
}

// interruptible wraps c so that it returns immediately when the program is interrupted. Use it for
// commands that have no partial results to report.
func interruptible(c *cobra.Command) *cobra.Command {
	run := c.RunE
	c.RunE = func(c *cobra.Command, arguments []string) error {
		ctx, stop := untilStopped()
		defer stop()
		ended := make(chan error, 1)
		go func() { ended <- run(c, arguments) }()
		select {
		case err := <-ended:
			return err
		case <-ctx.Done():
			return cli.ErrInterrupted
		}
	}
	return c
}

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

// secondSignalDelay is the time after which another signal ends the program at once. A terminal signals
// a program and its child together, so an earlier one can be the same key press.
const secondSignalDelay = time.Second

// untilStopped returns a context that is done when the program is interrupted by Ctrl+C, kill or
// timeout. A second interrupt ends the program at once.
func untilStopped() (context.Context, context.CancelFunc) {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	context.AfterFunc(ctx, func() { time.AfterFunc(secondSignalDelay, stop) })
	return ctx, stop
}

// interruptible makes an interrupt end a command at once. It is for commands without partial
// results.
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

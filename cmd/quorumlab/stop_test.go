package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"runtime"
	"strings"
	"syscall"
	"testing"
	"time"

	"quorumlab/internal/tools/cli"
	"quorumlab/lab"

	"github.com/spf13/cobra"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// SIGTERM, which the kill and timeout commands send, interrupts a command just like Ctrl+C.
func TestSignalsCancelContext(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("a process cannot send itself a signal")
	}
	for _, signal := range []os.Signal{os.Interrupt, syscall.SIGTERM} {
		ctx, stop := untilStopped()
		self, err := os.FindProcess(os.Getpid())
		require.NoError(t, err)
		require.NoError(t, self.Signal(signal))
		<-ctx.Done()
		stop()
	}
}

// An interrupted command exits with the code for an unknown verdict, not the code for bad input.
func TestInterruptExitsWithUnknownVerdict(t *testing.T) {
	for _, err := range []error{context.Canceled, fmt.Errorf("%w: one of two", cli.ErrInterrupted)} {
		var complaint strings.Builder
		assert.Equal(t, exitUnknown, exitCode(err, &complaint))
		assert.Contains(t, complaint.String(), "quorumlab: interrupted")
	}
	assert.Equal(t, exitUsage, exitCode(errors.New("--seed: wrong"), io.Discard))
}

// A command that has no partial results to report returns immediately when interrupted.
func TestInterruptibleCommandReturnsOnSignal(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("a process cannot send itself a signal")
	}
	never := make(chan error)
	defer close(never)
	c := interruptible(&cobra.Command{RunE: func(*cobra.Command, []string) error {
		self, err := os.FindProcess(os.Getpid())
		require.NoError(t, err)
		require.NoError(t, self.Signal(syscall.SIGTERM))
		return <-never
	}})
	assert.ErrorIs(t, c.RunE(c, nil), cli.ErrInterrupted)
}

// An interrupted sweep has no verdict unless it found a violation, and explains how to resume.
func TestInterruptedSweep(t *testing.T) {
	part := partialSweep{Sweep: &lab.Sweep{Seeds: 3, OK: 3}, Left: 7}
	assert.Equal(t, verdictError(exitUnknown), part.outcome())
	assert.Equal(t, "7 of 10 seeds remaining; to make a sweep resumable, run it with --results FILE", part.text(""))
	assert.Equal(t, "7 of 10 seeds remaining; run the same command again to resume", part.text("sweep.jsonl"))
	part.Violations = 1
	assert.Equal(t, verdictError(exitViolation), part.outcome())
	part = partialSweep{Sweep: &lab.Sweep{Seeds: 3, OK: 3}, time: 90 * time.Second}
	assert.Equal(t, verdictError(exitUnknown), part.outcome())
	assert.Equal(t, "1m30s remaining; run the same command again to resume", part.text("sweep.jsonl"))
	part.Sweep, part.time = &lab.Sweep{Seeds: 10, OK: 10}, 0
	assert.NoError(t, part.outcome())
}

package patched

import (
	"context"
	"os"
	"os/exec"
	"time"
)

// stopTimeout is how long a program may take to stop after an interrupt.
const stopTimeout = 5 * time.Second

// Command returns a program that is interrupted when the context is done, so that it
// can stop its own processes and remove its files. If it doesn't stop in time, it is
// killed.
func Command(ctx context.Context, program string, arguments ...string) *exec.Cmd {
	c := exec.CommandContext(ctx, program, arguments...)
	c.Cancel = func() error { return c.Process.Signal(os.Interrupt) }
	c.WaitDelay = stopTimeout
	return c
}

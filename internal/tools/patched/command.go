package patched

import (
	"context"
	"os"
	"os/exec"
	"time"
)

// stopTimeout is how long a process may take to exit after an interrupt before it is killed.
const stopTimeout = 5 * time.Second

// Command is like exec.CommandContext, but interrupts the process when ctx is done, so that the
// process can stop its children and remove its files. If the process does not exit within
// stopTimeout, it is killed.
func Command(ctx context.Context, program string, arguments ...string) *exec.Cmd {
	c := exec.CommandContext(ctx, program, arguments...)
	c.Cancel = func() error { return c.Process.Signal(os.Interrupt) }
	c.WaitDelay = stopTimeout
	return c
}

package planted_test

import (
	"context"
	"os"
	"os/signal"
	"path/filepath"
	"runtime"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/scenarios/planted"
)

// Cancelling the context interrupts the program instead of killing it, so that it can clean up.
func TestCancelInterruptsCommand(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("requires Unix signals")
	}
	// A shell starts background processes with interrupts ignored, and their children
	// inherit this unless a process in between handles the signal.
	interrupts := make(chan os.Signal, 1)
	signal.Notify(interrupts, os.Interrupt)
	defer signal.Stop(interrupts)
	ctx, stop := context.WithCancel(t.Context())
	here := filepath.Join(t.TempDir(), "here")
	c := planted.Command(ctx, "sh", "-c", `trap 'rm "$1"; exit 3' INT; : > "$1"; echo ready; while :; do sleep 0.01; done`, "sh", here)
	out, err := c.StdoutPipe()
	require.NoError(t, err)
	require.NoError(t, c.Start())
	_, err = out.Read(make([]byte, 1))
	require.NoError(t, err)
	stop()
	assert.Error(t, c.Wait())
	assert.Equal(t, 3, c.ProcessState.ExitCode())
	assert.NoFileExists(t, here)
}

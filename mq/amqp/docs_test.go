package amqp_test

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"quorumlab/internal/testing/docs"
	"quorumlab/internal/testing/testflags"
)

// The first program in docs/server/amqp.md must print the output shown on that page.
func TestDocumentedProgram(t *testing.T) {
	testflags.OnlySlow(t)
	const address = "amqp://guest:guest@localhost:5672/"
	text, err := os.ReadFile("../../docs/server/amqp.md")
	require.NoError(t, err)
	page := docs.Page{Lines: strings.Split(strings.ReplaceAll(string(text), "\r\n", "\n"), "\n")}
	program := page.Code("go")[0].Text
	require.Contains(t, program, address)
	file := filepath.Join(t.TempDir(), "main.go")
	require.NoError(t, os.WriteFile(file, []byte(strings.ReplaceAll(program, address, serve(t))), 0o644))

	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Minute)
	defer cancel()
	var complaints strings.Builder
	testflags.NeverCache()
	run := exec.CommandContext(ctx, "go", "run", "-ldflags=-w", file)
	run.Stderr = &complaints
	run.WaitDelay = time.Second
	output, err := run.Output()
	require.NoError(t, err, complaints.String())
	require.Equal(t, page.Code("text")[0].Text, string(output))
}

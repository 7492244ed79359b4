package main

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/testing/testflags"
)

// The in-sync replicas wrap each message to route it to a partition. A figure that named only the
// wrapper would hide that the followers fetch from the leader.
func TestFiguresNameWrappedMessages(t *testing.T) {
	testflags.OnlySlow(t) // renders every figure of a run
	dir := t.TempDir()
	mustCall(t, exitOK, "run insync-simple --out "+dir)
	for _, figure := range []string{"sequence", "messages", "spacetime"} {
		svg, err := os.ReadFile(filepath.Join(dir, "insync-simple-insync-1-"+figure+".svg"))
		require.NoError(t, err)
		assert.Contains(t, string(svg), ">Fetch</text>", figure)
		assert.NotContains(t, string(svg), "envelope", figure)
	}
}

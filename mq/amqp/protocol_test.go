package amqp_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"quorumlab/internal/testing/testflags"
)

// The generated protocol.go must match the module version that go.mod specifies.
func TestGeneratedProtocolIsUpToDate(t *testing.T) {
	testflags.OnlySlow(t) // compiles the generator
	path := filepath.Join(t.TempDir(), "protocol.go")
	testflags.NeverCache()
	out, err := exec.Command("go", "run", "./generate", path).CombinedOutput()
	require.NoError(t, err, "%s", out)
	want, err := os.ReadFile(path)
	require.NoError(t, err)
	got, err := os.ReadFile("protocol.go")
	require.NoError(t, err)
	require.Equal(t, string(want), string(got), "run: go generate ./mq/amqp")
}

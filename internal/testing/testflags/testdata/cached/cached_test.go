package cached

import (
	"os"
	"strings"
	"testing"

	"quorumlab/internal/testing/testflags"
)

// TestMain runs the tests twice, which reopens the log of their inputs.
func TestMain(m *testing.M) {
	m.Run()
	m.Run()
}

func TestOrdinary(*testing.T) {}

func TestNever(*testing.T) { testflags.NeverCache() }

func TestNeverWithManyInputs(*testing.T) {
	os.Getenv(strings.Repeat("A", 1<<16))
	testflags.NeverCache()
	os.Getenv(strings.Repeat("B", 1<<16))
}

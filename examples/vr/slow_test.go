package vr_test

import (
	"os"
	"testing"
)

// runsSlowTests reports whether slow tests are enabled.
func runsSlowTests() bool { return os.Getenv("QUORUMLAB_SLOW") != "" }

func onlySlow(t *testing.T) {
	t.Helper()
	if !runsSlowTests() {
		t.Skip("requires QUORUMLAB_SLOW=1")
	}
}

func seeds(normal, slow int) int {
	if runsSlowTests() {
		return slow
	}
	return normal
}

package scenarios_test

// The plots and the gallery obey the flags -seed and -seeds of package lab.

import (
	"testing"

	"quorumlab/internal/testing/testflags"
	_ "quorumlab/internal/testing/testgc"
)

func firstSeed() uint64 {
	if testflags.Given("seed") {
		return testflags.Seed
	}
	return 1
}

// parallel uses all cores, except with -v, where the output would be mixed.
func parallel(t *testing.T) {
	if !testing.Verbose() {
		t.Parallel()
	}
}

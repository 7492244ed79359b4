package scenarios_test

import (
	"testing"

	"quorumlab/internal/testing/testflags"
	_ "quorumlab/internal/testing/testgc"
)

// firstSeed returns the value of the -seed flag, or 1 if the flag is not set.
func firstSeed() uint64 {
	if testflags.Given("seed") {
		return testflags.Seed
	}
	return 1
}

// parallel marks t as parallel unless -v is set, in which case the output of different tests would
// be interleaved.
func parallel(t *testing.T) {
	if !testing.Verbose() {
		t.Parallel()
	}
}

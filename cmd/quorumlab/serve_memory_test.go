package main

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"quorumlab/internal/testing/testflags"
)

// Large messages leave large buffers behind in each of the three servers. Even with the minimum
// --memory, these buffers must not keep publishers blocked after the queue has been emptied.
func TestLargeMessageBuffersDoNotBlockPublishers(t *testing.T) {
	testflags.OnlyExhaustive(t)
	server := startServe(t, currentProgram(t), "--dir", t.TempDir(), "--memory", "64MiB")
	consumer := server.dial()
	consumer.declare("q", nil)
	for _, kib := range []int{1400, 3500, 7000, 1} {
		server.dial().publish("", "q", strings.Repeat("x", kib<<10), nil)
		require.Len(t, consumer.drain("q"), 1)
	}
}

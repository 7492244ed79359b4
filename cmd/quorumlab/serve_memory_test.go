package main

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"quorumlab/internal/testing/testflags"
)

// Long messages leave long buffers in each of the three servers. Together, these must not use so much of
// the smallest --memory that publishers stay blocked although the queue is empty.
func TestLongMessagesLeaveNoMemoryBehind(t *testing.T) {
	testflags.OnlyExhaustive(t)
	server := startServe(t, currentProgram(t), "--dir", t.TempDir(), "--memory", "64MiB")
	consumer := server.dial()
	consumer.declare("q", nil)
	for _, kib := range []int{1400, 3500, 7000, 1} {
		server.dial().publish("", "q", strings.Repeat("x", kib<<10), nil)
		require.Len(t, consumer.drain("q"), 1)
	}
}

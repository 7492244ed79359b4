package trace_test

import (
	"testing"

	"quorumlab/trace"
	"quorumlab/trace/tracetest"
)

// TestTraces runs the examples in each protocol's testdata/traces directory. To add a trace, save it from the
// player, or write its commands and run this test with -rewrite. The test lives here because placing it in the
// protocols' packages would make Go compile this package three more times.
func TestTraces(t *testing.T) {
	t.Run("raft", func(t *testing.T) { tracetest.Run(t, trace.Raft, "../raft/testdata/traces") })
	t.Run("paxos", func(t *testing.T) { tracetest.Run(t, trace.Paxos, "../paxos/testdata/traces") })
	t.Run("synod", func(t *testing.T) { tracetest.Run(t, trace.Synod, "../paxos/synod/testdata/traces") })
}

package trace_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"quorumlab/trace"
)

// Traces saved by release 0.5 expect the leader to step down after exactly 7, and then 13, unanswered heartbeats.
func TestPaxosStepsDownAfterUnansweredHeartbeats(t *testing.T) {
	w := trace.New(trace.Paxos)
	do := func(command string) string {
		results, err := w.Do(command)
		require.NoError(t, err)
		return results
	}
	do("cluster n=3 checkquorum")
	for _, heartbeats := range []int{7, 13} {
		do("timeout server=1")
		require.Contains(t, do("deliver"), "became leader")
		for range heartbeats - 1 {
			require.NotContains(t, do("heartbeat server=1"), "stepped down")
		}
		require.Contains(t, do("heartbeat server=1"), "stepped down")
		do("drop")
	}
}

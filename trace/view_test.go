package trace_test

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/node"
	"quorumlab/trace"
)

// Step mode ticks every invariant in the view.
func TestViewListsOnlyCheckedInvariants(t *testing.T) {
	for _, c := range []struct {
		protocol           trace.Protocol
		setting, invariant string
	}{
		{trace.Raft, "checkquorum", "Leaders That Hear No Majority Resign"},
		{trace.Raft, "checkquorum", "Servers Stick to Their Leader"},
		{trace.Paxos, "keepleader", "Acceptors Stand by Their Leader"},
	} {
		for _, setting := range []string{"", c.setting} {
			w := trace.New(c.protocol)
			_, err := w.Do("cluster n=3 " + setting)
			require.NoError(t, err)
			isListed := slices.ContainsFunc(w.View().Invariants, func(i node.Invariant) bool { return i.Name == c.invariant })
			assert.Equal(t, setting != "", isListed, "%s with %q", c.invariant, setting)
		}
	}
}

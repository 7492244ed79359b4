package explore_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"quorumlab/node"
	"quorumlab/scenarios/explore"
)

// With Exchanges, a proposer's entire attempt counts as one step.
func TestExchanges(t *testing.T) {
	s := amnesia()
	s.Exchanges = true
	r := explore.Search(s, explore.Bounds{Depth: 3})
	require.ErrorContains(t, r.Failure, "Acceptance Stands")
	require.Len(t, r.Schedule, 2, "%v", r)

	connected := s
	connected.Crashes = 0
	r = explore.Search(connected, explore.Bounds{Depth: 3})
	require.NoError(t, r.Failure, "%v", r)
	require.Equal(t, 3, r.Depth)
}

// A heartbeat does not produce a new state, so an idle cluster has few states.
func TestIdleClusterHasFewStates(t *testing.T) {
	s := explore.Raft(3, 0, 0, 0)
	s.Exchanges, s.Connected, s.Punctual = true, true, true
	s.Judge = func() explore.Judge { return anything{} }
	r := explore.Search(s, explore.Bounds{Depth: 50})
	require.True(t, r.Exhausted, "%v", r)
	require.Less(t, r.States, 10)
}

// anything is a checker that accepts everything.
type anything struct{}

func (anything) Sent(explore.Letter) error          { return nil }
func (anything) Called(node.ID, node.Handler) error { return nil }

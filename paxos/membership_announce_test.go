package paxos

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"quorumlab/node"
	"quorumlab/rsm"
)

// New members that have learned nothing never ask, so only the removed servers can tell them to take
// over. One informed member is not enough, because it may fail, and other removed servers do not count.
func TestRemovedServerAnnouncesUntilMajorityOfMembersKnows(t *testing.T) {
	for _, reconfiguration := range []Reconfiguration{ByWindow, ByStop} {
		config := DefaultConfig([]node.ID{1, 2, 3})
		config.Reconfiguration = reconfiguration
		l := newFixture(t, 1, config)
		l.start()
		values := append([]rsm.Request{membershipRequest(9, []node.ID{4, 5, 6})}, noOps(int(config.lead())-1)...)
		chosen := Slot(len(values))
		l.receive(2, CatchUp{1, values, chosen})
		announcesAfter := func(responders ...node.ID) bool {
			for _, id := range responders {
				l.receive(id, Known{Chosen: chosen, Answered: true})
			}
			l.outbox = nil
			l.expire(LeaderTimer)
			return slices.Contains(l.outbox, envelope{6, Known{Chosen: chosen}})
		}
		require.True(t, announcesAfter(2, 3), "only removed servers know of the change")
		require.True(t, announcesAfter(4, 4), "only one member knows of the change")
		require.False(t, announcesAfter(5), "a majority of the members knows of the change")

		chosen++
		l.receive(4, CatchUp{chosen, noOps(1), chosen})
		require.True(t, announcesAfter(), "the responses concern fewer slots")
		require.True(t, announcesAfter(4), "only one member knows the new slot")
	}
}

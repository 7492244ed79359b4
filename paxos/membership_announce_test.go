package paxos

import (
	"slices"
	"strings"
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

// A removed server counts the sender of any Known as informed, so a member must not report a change
// that a crash could make it forget.
func TestKnownWaitsUntilChangeIsDurable(t *testing.T) {
	for name, stale := range map[string]node.Message{
		"announcement": Known{Chosen: 1},
		"Prepare":      Prepare{Ballot: b(3, 2), First: 1},
		"Accept":       Accept{Ballot: b(3, 2), First: 1, Requests: requests(5), Since: 1},
	} {
		t.Run(name, func(t *testing.T) {
			l := bootByStop(t, 4)
			l.receive(1, Heartbeat{Ballot: b(1, 1)}) // so that the server rejects other proposers
			l.server.Receive(1, CatchUp{1, []rsm.Request{membershipRequest(9, []node.ID{4, 5, 6})}, 1})
			l.server.Receive(2, stale)
			isKnown := func(e envelope) bool {
				_, ok := e.message.(Known)
				return ok
			}
			require.False(t, slices.ContainsFunc(l.outbox, isKnown), "the change is not durable yet")
			l.sync()
			require.True(t, slices.ContainsFunc(l.outbox, isKnown))
		})
	}
}

// Corruption can make a server forget that it is no longer the only member. It ignores the other
// member's Prepare until it is repaired, so it can catch up only by announcing.
func TestSoleMemberUnderRepairAnnounces(t *testing.T) {
	config := DefaultConfig([]node.ID{1})
	config.Window, config.LearningRounds = 4, 0
	g := newGroup(t, config, 1, 2)
	l := g.servers[1]
	g.elect(1)
	l.receive(1001, rsm.ChangeMembership{ID: 9, Servers: []node.ID{1, 2}})
	g.flush(1, 2)
	g.beat(1, 2)
	g.serve(1, request(5), 2)
	g.beat(1, 2)

	files, err := l.disk.List()
	require.NoError(t, err)
	isSegment := func(name string) bool { return strings.HasPrefix(name, logName+".") }
	l.disk.Damage(files[slices.IndexFunc(files, isSegment)], 110)
	l.restart()
	require.True(t, l.server.damaged)
	require.Equal(t, []node.ID{1}, l.server.memberships[0].Servers)

	l.outbox = nil
	l.expire(LeaderTimer)
	for range 2 {
		g.exchange(1, 2)
	}
	require.False(t, l.server.damaged)
}

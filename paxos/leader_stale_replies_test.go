package paxos

import (
	"testing"

	"github.com/stretchr/testify/require"

	"quorumlab/node"
)

// A server may be re-elected while responses to its previous ballot are still in flight. With three
// servers, a single stale response would complete a quorum, so the leader must neither count it nor
// step down because of it.
func TestReelectedLeaderIgnoresRepliesToOldBallot(t *testing.T) {
	for name, late := range map[string]node.Message{
		"accepted":         Accepted{Ballot: b(1, 1), First: 1, Last: 1, Round: 9},
		"promise":          Promise{Ballot: b(1, 1), Accepted: []Proposal{{1, b(1, 3), request(9)}}},
		"pre-vote":         Promise{Ballot: b(1, 1), Trial: true},
		"heartbeat":        HeartbeatReply{Ballot: b(1, 1), Round: 9, Chosen: 1},
		"nack":             Nack{Ballot: b(1, 1), Promised: b(2, 2)},
		"missing":          Missing{Ballot: b(1, 1), First: 1, Last: 1},
		"nack to pre-vote": Nack{Ballot: b(1, 1), Promised: b(9, 2), Trial: true},
		"higher promise":   Nack{Ballot: b(1, 1), Promised: b(9, 2)},
	} {
		t.Run(name, func(t *testing.T) {
			l := boot(t, 1, 3)
			l.lead(2)
			l.receive(1001, request(7))
			l.expire(FlushTimer)
			l.receive(2, Heartbeat{Ballot: b(2, 2)})
			require.Equal(t, follower, l.server.role)

			l.lead(3)
			require.Equal(t, b(3, 1), l.server.ballot)
			l.receive(1001, request(8))
			l.expire(FlushTimer)
			l.sent = nil
			answered := append([]uint64(nil), l.server.heartbeats.answered...)
			l.receive(2, late)
			l.expect()
			require.Equal(t, leading, l.server.role)
			require.Zero(t, l.server.Chosen())
			require.Equal(t, request(7), l.server.At(1).Request, "the leader must propose its previously accepted value again")
			require.Equal(t, answered, l.server.heartbeats.answered)

			l.receive(2, Accepted{Ballot: b(3, 1), First: 1, Last: 2})
			require.Equal(t, Slot(2), l.server.Chosen())
		})
	}
}

// A Nack with Trial set names a ballot that nobody has promised, so it must not depose the leader.
func TestLeaderIgnoresCompetingPreVote(t *testing.T) {
	for trial, want := range map[bool]role{true: leading, false: follower} {
		l := boot(t, 1, 3)
		l.lead(2)
		l.receive(3, Nack{Ballot: b(1, 1), Promised: b(2, 3), Trial: trial})
		require.Equal(t, want, l.server.role)
	}
}

package paxos

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"quorumlab/node"
	"quorumlab/rsm"
)

// Each election has its own range of ballots. Competing proposers choose from the same range, even if
// they last saw different ballots in the previous election, and TieOrder determines whose ballot is
// higher.
func TestCompetingProposersAreRankedByTieOrder(t *testing.T) {
	rapid.Check(t, func(r *rapid.T) {
		order := rapid.Permutation([]node.ID{1, 2, 3, 4, 5}).Draw(r, "order")
		anyServer := rapid.SampledFrom(order)
		var ballots [2]Ballot
		for election := range uint64(4) {
			rivals := [2]node.ID{anyServer.Draw(r, "one"), anyServer.Draw(r, "other")}
			highest := max(ballots[0], ballots[1])
			for i, id := range rivals {
				s := boot(t, id, 5).server
				s.config.TieOrder = order
				s.highest = ballots[i]
				s.prepare()
				require.Greater(r, s.ballot, highest)
				require.Equal(r, id, s.ballot.Server())
				require.Equal(r, election+1, s.electionOf(s.ballot))
				ballots[i] = s.ballot
			}
			require.Equal(r, slices.Index(order, rivals[0]) > slices.Index(order, rivals[1]), ballots[0] > ballots[1])
		}
	})
}

func TestPreVoteIsDeniedOnceElectionHasStarted(t *testing.T) {
	l := boot(t, 2, 3)
	l.server.config.TieOrder = []node.ID{3, 2, 1}
	l.receive(3, Prepare{Ballot: b(1, 3), First: 1})
	l.sent = nil
	l.receive(1, Prepare{Ballot: b(3, 1), First: 1, Trial: true})
	l.expect("1 " + Nack{Ballot: b(3, 1), Promised: b(1, 3)}.String())
	l.receive(1, Prepare{Ballot: b(3, 1), First: 1})
	require.Equal(t, 1, l.server.backoff.attempts, "both ballots must belong to the first election")
}

func TestTieOrderChoosesTransferTarget(t *testing.T) {
	for want, order := range map[string][]node.ID{"2": {3, 2}, "3": {2, 3}} {
		l := boot(t, 1, 3)
		l.lead(2)
		l.server.config.TieOrder = order
		l.receive(1001, rsm.TransferLeadership{})
		l.expect(want + " HandOver(1.1)")
	}
}

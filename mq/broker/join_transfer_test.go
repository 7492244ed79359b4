package broker

import (
	"testing"

	"github.com/stretchr/testify/require"

	"quorumlab/node"
	"quorumlab/rsm"
)

func TestJoinReportsLeaderThatDoesNotTransferLeadership(t *testing.T) {
	w := transferWatch{servers: map[node.ID]string{1: ":7001", 2: ":7002", 4: ":7004"}, responses: make(map[node.ID]int)}
	const patientRounds = int(transferTimeout/adminRetryInterval) - 1
	follow := func(leader node.ID, rounds int) {
		for range rounds {
			require.NoError(t, w.check(1, rsm.AdminReply{Status: rsm.NotLeader, Leader: leader}))
			require.NoError(t, w.check(4, rsm.AdminReply{Status: rsm.NotLeader}), "a response without a leader must not be an error")
		}
	}
	follow(3, patientRounds)
	follow(0, 2*patientRounds) // no leader, because there is no majority
	follow(3, patientRounds)
	follow(2, 2*patientRounds) // the new server is catching up
	follow(3, patientRounds)
	require.ErrorContains(t, w.check(1, rsm.AdminReply{Status: rsm.NotLeader, Leader: 3}), "stop server 3")
}

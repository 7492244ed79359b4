package paxos

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"quorumlab/node"
	"quorumlab/rsm"
)

// epochRecorder is a state machine that records the epoch in the latest timestamp.
type epochRecorder struct {
	*rsm.Counter
	epoch uint64
}

func (r *epochRecorder) Stamp(command []byte, epoch uint64, _ time.Duration) []byte {
	r.epoch = epoch
	return command
}

// stampAsLeader starts server id, delivers m, elects the server with a promise from voter, and lets it
// propose a request. It returns the leader's ballot and the epoch with which it stamped the request.
func stampAsLeader(t *testing.T, config Config, id, voter node.ID, m node.Message) (Ballot, uint64) {
	l := newFixture(t, id, config)
	l.start()
	machine := &epochRecorder{Counter: l.counter}
	l.server = New(l, config, machine)
	l.server.Start()
	l.sync()

	l.receive(3, m)
	l.expire(LeaderTimer)
	l.receive(voter, Promise{Ballot: l.server.ballot, Since: l.server.since()})
	require.Equal(t, leading, l.server.role)
	l.receive(1001, request(8))
	l.expire(FlushTimer)
	require.Positive(t, machine.epoch)
	return l.server.ballot, machine.epoch
}

// The leader of a new membership can have a lower ballot than its predecessor, because its acceptors
// may never have seen that ballot. Its timestamps must still have a higher epoch. Otherwise, the queue
// would ignore its clock as stale, and no lease would expire.
func TestEpochIncreasesAcrossMemberships(t *testing.T) {
	for _, method := range []Reconfiguration{ByWindow, ByStop} {
		config := DefaultConfig([]node.ID{1, 2, 3})
		config.AskFirst = false
		config.Reconfiguration = method
		config.Window = 1
		oldBallot, oldEpoch := stampAsLeader(t, config, 1, 2, Prepare{Ballot: b(8, 3), First: 1})

		chosen := append(requests(7), membershipRequest(1, []node.ID{4, 5, 6}))
		newBallot, newEpoch := stampAsLeader(t, config, 4, 5, CatchUp{First: 1, Requests: chosen, Chosen: 2})
		require.Less(t, newBallot, oldBallot)
		require.Greater(t, newEpoch, oldEpoch)
	}
}

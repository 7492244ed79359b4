package known

import (
	"math"
	"testing"

	"github.com/stretchr/testify/assert"

	"quorumlab/examples/textbookpaxos"
	"quorumlab/examples/textbookraft"
	"quorumlab/lab"
	"quorumlab/scenarios/comparison"
)

// A follower is absent for one second, while a client writes at a nearly constant rate.
const (
	missedWrites       = 1 / (0.042 + roundTrips)
	followerBandwidth  = 1e6 // bytes per second
	missedTransferTime = (missedWrites - 1) * 16384 / followerBandwidth
	// catchUpDelay allows for a heartbeat, a few round trips, and two more writes that share the link.
	catchUpDelay = 0.05 + 2*roundTrips + 3*16384/followerBandwidth
)

func writesEvery50ms() setup {
	return builtIn("steady").withConstantDelays().with("leader=S1 read-share=0 clients=1 think=42ms").lasting(3)
}

// slowFollower makes S3 absent from 1 s to 2 s, and limits its bandwidth from then on.
func slowFollower(kind string) setup {
	return writesEvery50ms().with("value-size=16384 faults=%s;bandwidth,start=2s,target=S3,bytesPerSecond=%.0f", fault(kind, 1, 2), followerBandwidth)
}

func catchUpOf(t *testing.T, s setup) result {
	t.Helper()
	return study(t, s, comparison.Study{Seeds: 3}, comparison.CatchUp)
}

func TestCatchUpIsMissingBytesOverBandwidth(t *testing.T) {
	for _, p := range []lab.Protocol{lab.Raft, lab.Paxos} {
		for _, kind := range []string{"crash,target=S3", "partition,side=S3", "partition,side=S1,other=S3"} {
			t.Run(p.Name+"/"+kind, func(t *testing.T) {
				r := catchUpOf(t, slowFollower(kind).on(p))
				r.exactly(comparison.CatchUp, 1000*missedTransferTime, 1000*(missedTransferTime+catchUpDelay))
				assert.False(t, r.at(comparison.CatchUp).AtLeast)
			})
		}
	}
}

// The entries that arrive during a pause are delivered when it ends, but the follower may have to wait
// for the next heartbeat to learn that the last entry is committed.
func TestCatchUpAfterPause(t *testing.T) {
	r := catchUpOf(t, writesEvery50ms().with("faults=%s", fault("pause,target=S3", 1, 2)))
	r.exactly(comparison.CatchUp, 0, 1000*(0.05+latency))
}

// Without a bandwidth limit, the follower needs at least one message, and at most a heartbeat and a
// round trip for each missed write.
func TestCatchUpOfCustomProtocols(t *testing.T) {
	for _, p := range []lab.Protocol{textbookraft.Protocol, textbookpaxos.Protocol} {
		r := catchUpOf(t, writesEvery50ms().with("faults=%s", fault("crash,target=S3", 1, 1.1)).on(p))
		r.exactly(comparison.CatchUp, 1000*latency/10, 1000*(0.05+3*roundTrips))
	}
}

func TestCatchUpExcludesSecondAbsence(t *testing.T) {
	const absence = 0.6
	s := writesEvery50ms().lasting(4).with("value-size=16384 faults=%s;%s;bandwidth,start=2s,target=S3,bytesPerSecond=%.0f",
		fault("crash,target=S3", 1, 2), fault("crash,target=S3", 2.1, 2.1+absence), followerBandwidth)
	// The follower also misses the writes until its second restart, and may lose the first 100 ms of transfer.
	transfer := missedTransferTime * (1.1 + absence)
	catchUpOf(t, s).exactly(comparison.CatchUp, 1000*transfer, 1000*(transfer+0.1+catchUpDelay))
}

// The cluster has removed S3 by the time it restarts, so S3 never receives the entries that it missed.
func TestRemovedServerNeedNotCatchUp(t *testing.T) {
	s := writesEvery50ms().with("faults=%s;membership,at=1200ms,members=S1+S2", fault("crash,target=S3", 1, 2))
	assert.Equal(t, "no server returned", catchUpOf(t, s).at(comparison.CatchUp).String())
}

func TestUnfinishedCatchUpIsLowerBound(t *testing.T) {
	e := catchUpOf(t, slowFollower("crash,target=S3").lasting(2.1)).at(comparison.CatchUp)
	assert.True(t, e.AtLeast)
	assert.Equal(t, "≥ 100", e.String())
}

func TestCatchUpIsWithheldWithReason(t *testing.T) {
	for _, c := range []struct {
		setup          setup
		reason, remedy string
	}{
		{writesEvery50ms(), "no server returned", "faults=crash"},
		{writesEvery50ms().with("faults=%s", fault("crash,target=S3", 1, 0)), "no server returned", "faults=crash"},
		{register(20).lasting(3).with("faults=%s", fault("crash,target=S3", 1, 2)), "no applied index", "node.StatusReporter"},
	} {
		r := catchUpOf(t, c.setup)
		assert.True(t, math.IsNaN(r.at(comparison.CatchUp).Value), c.setup)
		assert.Equal(t, c.reason, r.at(comparison.CatchUp).String(), c.setup)
		assert.Contains(t, r.String(), c.remedy)
	}
}

package paxos

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestGapReportsAreDelayedAndRateLimited(t *testing.T) {
	l := boot(t, 1, 3)
	accept := func(slot Slot) {
		l.receive(3, Accept{Ballot: b(1, 3), First: slot, Requests: requests(7)})
	}
	accept(1)
	l.expect("3 Accepted(1.3 1)")
	accept(3)
	accept(5)
	l.expect("3 Accepted(1.3 3)", "3 Accepted(1.3 5)") // the first gap may be due to reordering
	l.clock += l.config.HeartbeatInterval
	accept(6)
	l.expect("3 Missing(1.3 2)", "3 Missing(1.3 4)", "3 Accepted(1.3 6)")
	l.clock += l.config.HeartbeatInterval / 10
	accept(6)
	l.expect("3 Accepted(1.3 6)") // a burst of messages causes only one report
	l.clock += l.config.HeartbeatInterval / 2
	accept(6)
	l.expect("3 Missing(1.3 2)", "3 Missing(1.3 4)", "3 Accepted(1.3 6)")

	l.restart()
	accept(7)
	l.expect("3 Missing(1.3 2)", "3 Missing(1.3 4)", "3 Accepted(1.3 7)")
}

// A gap report or the retransmission may be lost, so the acceptor repeats the report until the gap
// is filled. Like a Raft follower, it allows time for reordering only before the first report.
func TestGapIsReportedUntilItIsFilled(t *testing.T) {
	l := boot(t, 1, 3)
	accept := func(slot Slot) {
		l.sent = nil
		l.clock += l.config.HeartbeatInterval/10 + 1
		l.receive(3, Accept{Ballot: b(1, 3), First: slot, Requests: requests(7)})
	}
	accept(1)
	accept(4)
	l.clock += l.config.HeartbeatInterval
	accept(5)
	l.expect("3 Missing(1.3 2-3)", "3 Accepted(1.3 5)")
	accept(6)
	l.expect("3 Missing(1.3 2-3)", "3 Accepted(1.3 6)")
	accept(3)
	l.expect("3 Missing(1.3 2)", "3 Accepted(1.3 3)")
	accept(2)
	accept(7)
	l.expect("3 Accepted(1.3 1-7)")
}

func TestGapIsReportedImmediatelyAfterRecentLoss(t *testing.T) {
	l := boot(t, 1, 3)
	l.receive(3, Accept{Ballot: b(1, 3), First: 1, Requests: requests(7)})
	l.receive(3, Accept{Ballot: b(1, 3), First: 3, Requests: requests(7), Chosen: 2})
	l.sent = nil
	l.receive(3, Accept{Ballot: b(1, 3), First: 5, Requests: requests(7)})
	l.expect("3 Missing(1.3 4)", "3 Accepted(1.3 5)")
}

// Under constant reordering, there is always a gap, but no single slot is missing for long
// enough to be reported as lost.
func TestReorderingIsNotReportedAsLoss(t *testing.T) {
	l := boot(t, 1, 3)
	for _, slot := range []Slot{1, 3, 5, 2, 7, 4, 9, 6, 11, 8, 13, 10} {
		l.clock += l.config.HeartbeatInterval / 5
		l.receive(3, Accept{Ballot: b(1, 3), First: slot, Requests: requests(7)})
	}
	require.NotContains(t, fmt.Sprint(l.sent), "Missing")
}

func TestChosenValuesAreSentOncePerBallot(t *testing.T) {
	l := boot(t, 1, 3)
	l.receive(2, Accept{Ballot: b(1, 2), First: 1, Requests: requests(7)})
	l.receive(2, Heartbeat{Ballot: b(1, 2), Chosen: 1})
	l.clock += l.config.LeaderTimeoutMax
	l.sent = nil
	for range 3 {
		l.receive(3, Prepare{Ballot: b(3, 3), First: 1})
	}
	require.Equal(t, 3, strings.Count(fmt.Sprint(l.sent), "Promise"))
	require.Equal(t, 1, strings.Count(fmt.Sprint(l.sent), "CatchUp"))
}

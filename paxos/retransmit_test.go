package paxos

import "testing"

// An acceptor reports a gap at the same messages as a Raft follower with a reorder buffer does.
func TestWhenAGapIsReported(t *testing.T) {
	l := boot(t, 1, 3)
	accept := func(slot Slot) {
		l.receive(3, Accept{Ballot: b(1, 3), First: slot, Requests: requests(7)})
	}
	accept(1)
	l.expect("3 Accepted(1.3 1)")
	accept(3)
	accept(5)
	l.expect("3 Accepted(1.3 3)", "3 Accepted(1.3 5)") // the first gap may be due to reordering
	l.clock += l.config.HeartbeatInterval / 5
	accept(6)
	l.expect("3 Missing(1.3 2)", "3 Missing(1.3 4)", "3 Accepted(1.3 3)", "3 Accepted(1.3 5)", "3 Accepted(1.3 6)")

	l.restart()
	accept(7)
	l.expect("3 Missing(1.3 2)", "3 Missing(1.3 4)", "3 Accepted(1.3 3)", "3 Accepted(1.3 5-6)", "3 Accepted(1.3 7)")
}

func TestGapIsReportedImmediatelyAfterALoss(t *testing.T) {
	l := boot(t, 1, 3)
	l.receive(3, Accept{Ballot: b(1, 3), First: 1, Requests: requests(7)})
	l.receive(3, Accept{Ballot: b(1, 3), First: 3, Requests: requests(7), Chosen: 2})
	l.sent = nil
	l.receive(3, Accept{Ballot: b(1, 3), First: 5, Requests: requests(7)})
	l.expect("3 Missing(1.3 4)", "3 Accepted(1.3 5)")
}

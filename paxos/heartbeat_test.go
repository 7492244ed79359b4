package paxos

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
)

// As in Raft, a proposal restarts the heartbeat timer, unless the timer has other work to do.
func TestProposalPostponesHeartbeat(t *testing.T) {
	for _, test := range []struct {
		name      string
		change    func(l *lone)
		postponed bool
	}{
		{"by default", func(*lone) {}, true},
		{"without FastRetransmit", func(l *lone) { l.server.config.FastRetransmit = false }, false},
		{"without ParallelWrite", func(l *lone) { l.server.config.ParallelWrite = false }, false},
		{"during a transfer", func(l *lone) { l.server.transfer.to = 2 }, false},
		{"during a membership change", func(l *lone) { l.server.change.from = 100 }, false},
		{"while new members have not promised", func(l *lone) { l.server.preparedTo = 10 }, false},
		{"after skipping a lagging server", func(l *lone) { l.server.withheld = true }, false},
		{"without progress", func(l *lone) { l.clock += l.config.LeaderTimeoutMax }, false},
	} {
		l := boot(t, 1, 3)
		l.lead(2)
		l.server.propose(requests(7))
		test.change(l)
		l.timers[HeartbeatTimer] = time.Millisecond
		l.server.propose(requests(8))
		assert.Equal(t, test.postponed, l.timers[HeartbeatTimer] == l.config.HeartbeatInterval, test.name)
	}
}

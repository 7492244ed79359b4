package broker

import (
	"log/slog"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/host"
	"quorumlab/internal/wal"
	"quorumlab/node"
	"quorumlab/paxos"
	"quorumlab/raft"
)

// A server with an empty directory receives simulated recovery responses from its two peers. It
// must wait for usable responses from both, and then adopt the highest values that they report.
func TestRecoveryAdoptsHighestReportedValues(t *testing.T) {
	for _, protocol := range Protocols() {
		peers := make(map[node.ID]string)
		for id := node.ID(1); id <= 3; id++ {
			l, err := host.Listen("")
			require.NoError(t, err)
			defer l.Close()
			peers[id] = l.Addr().String()
		}
		config := Config{ID: 1, Dir: t.TempDir(), Peers: peers, Protocol: protocol, Log: slog.New(slog.DiscardHandler)}
		var s *Server
		restart := func() {
			if s != nil {
				require.NoError(t, s.Stop())
			}
			var err error
			config.Listener, err = host.Listen("")
			require.NoError(t, err)
			s, err = Start(config)
			require.NoError(t, err)
		}
		waitsAfter := func(from node.ID, said *testimony) (waits bool) {
			if said != nil {
				said.Members = []node.ID{1, 2, 3}
			}
			require.True(t, s.host.Do(func(node.Handler) {
				s.member.Receive(from, identity{Protocol: protocol, Testimony: said})
				waits = s.member.lost()
			}))
			return waits
		}
		restart()
		s.host.Do(func(node.Handler) {
			s.member.Receive(2, raft.AppendEntries{Term: 1})
			s.member.Receive(2, paxos.Heartbeat{Ballot: 1002})
			assert.Zero(t, s.member.Leader(), "the server must not follow server 2 before receiving its recovery information")
		})
		assert.True(t, waitsAfter(2, &testimony{Loss: wal.Loss{Records: 9}}))
		restart()
		assert.True(t, waitsAfter(3, nil), "the server must remember its data loss after a restart")
		assert.True(t, waitsAfter(2, &testimony{Loss: wal.Loss{Round: 7002, Slot: 5, Records: 9}}), "the server must keep waiting, because server 3 runs an old release")
		assert.True(t, waitsAfter(3, &testimony{Lost: true}))
		assert.False(t, waitsAfter(3, &testimony{Loss: wal.Loss{Round: 3002, Slot: 50}}))
		restart()
		assert.False(t, waitsAfter(2, &testimony{Loss: wal.Loss{Records: 9}}), "the new log must continue after the end of the lost log")
		s.host.Do(func(node.Handler) {
			assert.True(t, s.member.Damaged())
			switch p := s.member.protocol.(type) {
			case *raft.Server:
				assert.Contains(t, p.String(), "term=7002 vote=1")
			case *paxos.Server:
				assert.EqualValues(t, 7002, p.Promised())
				assert.EqualValues(t, 50, p.State().RepairThrough)
			}
		})
		require.NoError(t, s.Stop())
	}
}

package broker

import (
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/host"
	"quorumlab/internal/wal"
	"quorumlab/node"
	"quorumlab/paxos"
	"quorumlab/raft"
)

// configWithSilentPeers configures server 1 of three. Its peers send only the messages that the test
// passes to the member.
func configWithSilentPeers(t *testing.T, protocol string) Config {
	peers := make(map[node.ID]string)
	for id := node.ID(1); id <= 3; id++ {
		l, err := host.Listen("")
		require.NoError(t, err)
		t.Cleanup(func() { l.Close() })
		peers[id] = l.Addr().String()
	}
	return Config{ID: 1, Dir: t.TempDir(), Peers: peers, Protocol: protocol, Log: slog.New(slog.DiscardHandler)}
}

// timeoutCounter is a protocol that only counts its timeouts.
type timeoutCounter struct {
	suspended
	timeouts int
}

func (c *timeoutCounter) Timeout(node.Timer) { c.timeouts++ }

// Server 2 responds first and reports no loss, but server 3 may remember a longer log. If server 3
// is connected, server 1 must not form a majority with server 2 before server 3 has responded.
func TestStartingServerWaitsForConnectedWitnesses(t *testing.T) {
	connect := func(m *member) { m.Admits(3, m.greetingText, identify{}) }
	respond := func(m *member, from node.ID) { m.Receive(from, identity{Testimony: new(testimony)}) }
	for name, check := range map[string]func(t *testing.T, m *member){
		"witness responds": func(t *testing.T, m *member) {
			connect(m)
			assert.False(t, m.trusts(2))
			respond(m, 3)
			assert.True(t, m.trusts(2))
		},
		"witness stays silent": func(t *testing.T, m *member) {
			connect(m)
			assert.False(t, m.trusts(2))
			m.witnessDeadline = m.env.Now()
			assert.True(t, m.trusts(2))
		},
		"election is postponed": func(t *testing.T, m *member) {
			// with a backup from when it was the only member, server 1 would need no other vote
			counter := new(timeoutCounter)
			m.protocol = counter
			connect(m)
			m.Timeout(electionTimer)
			assert.Zero(t, counter.timeouts)
			respond(m, 3)
			m.Timeout(electionTimer)
			assert.Equal(t, 1, counter.timeouts)
		},
		"witness connects later": func(t *testing.T, m *member) {
			assert.True(t, m.trusts(2))
			connect(m)
			assert.True(t, m.trusts(2))
		},
	} {
		t.Run(name, func(t *testing.T) {
			config := configWithSilentPeers(t, "raft")
			var err error
			config.Listener, err = host.Listen("")
			require.NoError(t, err)
			s, err := Start(config)
			require.NoError(t, err)
			require.True(t, s.host.Do(func(node.Handler) {
				assert.GreaterOrEqual(t, s.member.witnessDeadline, witnessTimeout)
				s.member.witnessDeadline += time.Hour // so that the machine's speed does not matter
				s.member.records = 1                  // a server with an empty log waits for every peer
				respond(s.member, 2)
				check(t, s.member)
			}))
			require.NoError(t, s.Stop())
		})
	}
}

// A server with an empty directory receives simulated recovery responses from its two peers. It
// must wait for usable responses from both, and then adopt the highest values that they report.
func TestRecoveryAdoptsHighestReportedValues(t *testing.T) {
	for _, protocol := range Protocols() {
		config := configWithSilentPeers(t, protocol)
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
		assert.True(t, waitsAfter(2, &testimony{Loss: wal.Loss{Round: 7002, Slot: 5, Records: 9}}), "the server must keep waiting, because server 3 has sent no recovery information")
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
				assert.EqualValues(t, 50+paxos.DefaultConfig(nil).Window, p.State().RepairThrough,
					"the server may have accepted values up to a window beyond the reported slots")
			}
		})
		require.NoError(t, s.Stop())
	}
}

// The cluster has grown from this server alone, so its peers cannot repair it, even if they list no
// other server. The server must exit, and must neither claim a repair nor advise another one.
func TestFailedStartAfterRecoveryIsReported(t *testing.T) {
	for _, protocol := range Protocols() {
		t.Run(protocol, func(t *testing.T) {
			var log strings.Builder
			config := configWithSilentPeers(t, protocol)
			config.Members = []node.ID{1}
			config.Log = slog.New(slog.NewTextHandler(&log, nil))
			require.NoError(t, os.WriteFile(filepath.Join(config.Dir, wal.LostFile), nil, 0o600))
			var err error
			config.Listener, err = host.Listen("")
			require.NoError(t, err)
			s, err := Start(config)
			require.NoError(t, err)
			s.host.Do(func(node.Handler) {
				for _, id := range []node.ID{2, 3} {
					s.member.Receive(id, identity{Protocol: protocol, Testimony: &testimony{Members: []node.ID{1, 2, 3}}})
				}
			})
			err = s.Stop()
			require.ErrorContains(t, err, "this server has lost its data")
			require.ErrorContains(t, err, replaceAdvice)
			require.NotContains(t, err.Error(), "aside")
			require.NotContains(t, log.String(), "repair complete")
		})
	}
}

package broker

import (
	"encoding/json"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/host"
	"quorumlab/internal/server/upgrade"
	"quorumlab/internal/wal"
	"quorumlab/mq"
	"quorumlab/node"
)

// writeIdentity stores credentials in a server's directory, as a release with their format would.
func writeIdentity(t *testing.T, dir string, c credentials) {
	content, err := json.Marshal(savedIdentity{credentials: c})
	require.NoError(t, err)
	for _, file := range identityFiles {
		require.NoError(t, os.WriteFile(filepath.Join(dir, file), wal.WithChecksum(content), 0o600))
	}
}

// startAtLevel starts server 1 of three in a cluster that has reached the given level. Its peers
// send only the messages that the test passes to the member.
func startAtLevel(t *testing.T, level upgrade.Level) *Server {
	return startWithCredentials(t, credentials{ID: "cluster", Format: level, Level: level})
}

func startWithCredentials(t *testing.T, c credentials) *Server {
	config := configWithSilentPeers(t, "raft")
	writeIdentity(t, config.Dir, c)
	var err error
	config.Listener, err = host.Listen("")
	require.NoError(t, err)
	s, err := Start(config)
	require.NoError(t, err)
	t.Cleanup(func() { assert.NoError(t, s.Stop()) })
	return s
}

// peerVersion is the part of a peer's greeting that concerns upgrades.
type peerVersion struct{ release, format upgrade.Level }

// connect presents a peer's greeting to m, and reports whether m accepts it.
func (v peerVersion) connect(m *member, id node.ID) bool {
	if v.release <= upgrade.Release03 {
		return m.Admits(id, "", identify{})
	}
	g := m.greeting
	g.Release, g.Format, g.Level = v.release, v.format, min(v.format, m.credentials.Level)
	return m.Admits(id, g.String(), identify{})
}

func TestUpgradeWaitsForEveryReleaseAndThenEveryFormat(t *testing.T) {
	const old, current = upgrade.Release05, upgrade.Current
	var (
		absent     = peerVersion{}
		waiting    = peerVersion{old, old}
		restarted  = peerVersion{current, old}
		converted  = peerVersion{current, current}
		downgraded = peerVersion{old, current}
	)
	versions := []peerVersion{absent, waiting, restarted, converted, downgraded}
	for i, second := range versions {
		for _, third := range versions[i:] {
			t.Run(fmt.Sprint(second, third), func(t *testing.T) {
				want := credentials{ID: "cluster", Format: old, Level: old}
				if second.release == current && third.release == current {
					want.Format = current
				}
				if second == converted && third == converted {
					want.Level = current
				}
				s := startAtLevel(t, old)
				require.True(t, s.host.Do(func(node.Handler) {
					for id, v := range map[node.ID]peerVersion{2: second, 3: third} {
						assert.True(t, v == absent || v.connect(s.member, id))
					}
					s.member.checkUpgrade()
					assert.Equal(t, want, s.member.credentials)
				}))
				assert.Equal(t, want.Level == current, s.Reached(current))
			})
		}
	}
}

// This server may already have raised its format when a peer that has done the same is downgraded.
func TestDowngradedPeerPreventsUpgrade(t *testing.T) {
	const old, current = upgrade.Release05, upgrade.Current
	s := startWithCredentials(t, credentials{ID: "cluster", Format: current, Level: old})
	require.True(t, s.host.Do(func(node.Handler) {
		assert.True(t, peerVersion{current, current}.connect(s.member, 2))
		assert.True(t, peerVersion{old, current}.connect(s.member, 3))
		s.member.checkUpgrade()
	}))
	assert.False(t, s.Reached(current))
}

func TestUpgradedClusterRejectsOlderReleasesAndFormats(t *testing.T) {
	const old, current = upgrade.Release05, upgrade.Current
	s := startAtLevel(t, current)
	require.True(t, s.host.Do(func(node.Handler) {
		for v, want := range map[peerVersion]string{
			{old, old}:     "it runs an older release",
			{old, current}: "it runs an older release",
			{current, old}: "predates this cluster's upgrade",
		} {
			if assert.False(t, v.connect(s.member, 2), v) {
				assert.Contains(t, s.member.incompatible[2].mismatch, want, v)
			}
		}
		assert.True(t, peerVersion{current, current}.connect(s.member, 2))
	}))
}

// A cluster that has yet to reach upgrade.Oldest must reject a peer for its release, and not for its
// format, because the upgraded servers still have the old format.
func TestPeerFromBeforeOldestIsRejected(t *testing.T) {
	for _, format := range []upgrade.Level{upgrade.Release03, upgrade.Release04} {
		for release := format; release <= upgrade.Current; release++ {
			t.Run(fmt.Sprint(peerVersion{release, format}), func(t *testing.T) {
				s := startAtLevel(t, format)
				require.True(t, s.host.Do(func(node.Handler) {
					m, isSupported := s.member, release >= upgrade.Release05
					for id := node.ID(2); id <= 3; id++ {
						assert.Equal(t, isSupported, peerVersion{release, format}.connect(m, id))
					}
					if isSupported {
						return
					}
					problem, servers := m.findStall()
					assert.Contains(t, problem, "stop all servers, install this release on each of them")
					assert.Equal(t, []node.ID{2, 3}, servers)
					for _, p := range m.incompatible {
						p.since -= mismatchGracePeriod
					}
					m.checkIncompatiblePeers() // the cleanup checks that the server has not exited
				}))
			})
		}
	}
}

// An old peer cannot act as a witness, but may have the only copy of the data.
func TestNewServerDoesNotCreateClusterBesideOldPeer(t *testing.T) {
	s := startWithCredentials(t, credentials{Format: upgrade.Current})
	require.True(t, s.host.Do(func(node.Handler) {
		assert.False(t, peerVersion{release: upgrade.Release03}.connect(s.member, 3))
		assert.Equal(t, []node.ID{3}, s.member.foreignPeers())
	}))
}

func TestCommandsWaitForOldestLevel(t *testing.T) {
	for level := upgrade.Release03; level <= upgrade.Current; level++ {
		s := startAtLevel(t, level)
		s.Do(mq.DescribeProducer{}, ignore)
		require.True(t, s.host.Do(func(node.Handler) {
			m := s.member
			assert.Equal(t, level >= upgrade.Release05, m.batch != nil, "level %d", level)
			for id := node.ID(2); id <= 3; id++ {
				assert.True(t, peerVersion{upgrade.Current, upgrade.Current}.connect(m, id))
			}
			m.checkUpgrade()
			assert.NotNil(t, m.batch, "the upgrade must release the command")
		}))
	}
}

// An operator may start an empty server with the previous release, and upgrade it only after the
// cluster has rejected it.
func TestUnusedDirectoryTakesCurrentFormat(t *testing.T) {
	for before, want := range map[credentials]upgrade.Level{
		{Format: upgrade.Release05}:                upgrade.Current,
		{Format: upgrade.Release05, ID: "cluster"}: upgrade.Release05,
		{Format: upgrade.Release03, Legacy: true}:  upgrade.Release03,
	} {
		s := startWithCredentials(t, before)
		require.True(t, s.host.Do(func(node.Handler) { assert.Equal(t, want, s.member.credentials.Format, before) }))
	}
}

// A program that calls Start has no manifest, so only the identity files can stop a downgrade.
func TestNewerFormatIsRejected(t *testing.T) {
	listener, err := host.Listen("")
	require.NoError(t, err)
	config := Config{ID: 1, Dir: t.TempDir(), Listener: listener, Peers: map[node.ID]string{1: ""}, Protocol: "raft", Log: slog.New(slog.DiscardHandler)}
	writeIdentity(t, config.Dir, credentials{ID: "cluster", Format: upgrade.Current + 1, Level: upgrade.Current})
	s, err := Start(config)
	if err == nil {
		s.host.Do(func(node.Handler) {}) // waits until the member has started or exited
		err = s.Stop()
	}
	want := fmt.Sprintf("it uses format %d, but this release supports formats up to %d; install a newer release", upgrade.Current+1, upgrade.Current)
	assert.ErrorContains(t, err, want)
}

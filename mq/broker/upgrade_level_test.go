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
	config := configWithSilentPeers(t, "raft")
	writeIdentity(t, config.Dir, credentials{ID: "cluster", Format: level, Level: level})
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

package main

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"quorumlab/internal/testing/testflags"
)

// A cluster from before release 0.5 serves no clients until every member has been upgraded. If a
// member is dead, both remedies that the log names must make the data available again.
func TestReleasedClusterWithDeadMember(t *testing.T) {
	testflags.OnlySlow(t)
	remedies := map[string]func(c *upgradedCluster){
		"start": func(c *upgradedCluster) { c.start(3, currentProgram(c.t), c.relays) },
		"replace": func(c *upgradedCluster) {
			peers := maps.Clone(c.relays)
			delete(peers, 3)
			c.start(4, currentProgram(c.t), peers, "--join")
		},
	}
	for _, release := range []struct {
		number, files string
		format        int
		check         func(*testing.T, *serveProcess)
	}{
		{"0.2", released, 1, checkContentsOf02},
		{"0.3", release03, 1, checkContentsOf03},
		{"0.4", release04, 2, checkContentsOf04},
	} {
		for _, protocol := range []string{"raft", "paxos"} {
			for name, remedy := range remedies {
				t.Run(fmt.Sprint(release.number, "/", protocol, "/", name), func(t *testing.T) {
					t.Parallel()
					c := startWithDeadMember(t, release.files, protocol)
					for id, p := range c.running {
						p.await(fmt.Sprintf("omit the lost server from its --peers machine=%d servers=[3]", id))
						require.NotContains(t, p.output(), "The queue is ready")
						var manifest dataManifest
						readJSON(t, filepath.Join(c.dir, fmt.Sprint(id), dataFile), &manifest)
						require.Equal(t, release.format, manifest.Format, "the old release must still open the directory")
					}
					remedy(c)
					c.checkIdentity(currentFormat)
					c.lead(1)
					release.check(t, c.running[1])
				})
			}
		}
	}
}

// A later cluster needs only a majority, and keeps its format until the last member is upgraded.
func TestReleasedClusterInRollingUpgradeNeedsOnlyMajority(t *testing.T) {
	testflags.OnlySlow(t)
	for _, protocol := range []string{"raft", "paxos"} {
		t.Run(protocol, func(t *testing.T) {
			t.Parallel()
			c := startWithDeadMember(t, release015, protocol)
			c.lead(1)
			checkContentsOf04(t, c.running[1])
			c.checkIdentity(3)
			c.start(3, currentProgram(t), c.relays)
			c.checkIdentity(currentFormat)
		})
	}
}

// startWithDeadMember gives each server in a release's stored directory a separate data directory,
// and starts servers 1 and 2. It reserves an address for a fourth server.
func startWithDeadMember(t *testing.T, files, protocol string) *upgradedCluster {
	var stored string
	if files == released { // release 0.2 has no clock files
		stored = unpack(t, filepath.Join(files, protocol+"-data.tar.gz"))
	} else {
		stored = unpackDataDir(t, files, protocol, 0)
	}
	manifest, err := os.ReadFile(filepath.Join(stored, protocol, dataFile))
	require.NoError(t, err)
	c := &upgradedCluster{t: t, dir: t.TempDir(), protocol: protocol, running: make(map[int]*serveProcess), addresses: freeAddresses(t, 4)}
	c.relays = maps.Clone(c.addresses)
	delete(c.relays, 4)
	for _, id := range []string{"1", "2", "3"} {
		dir := filepath.Join(c.dir, id)
		require.NoError(t, os.Mkdir(dir, 0o700))
		require.NoError(t, os.Rename(filepath.Join(stored, protocol, id), filepath.Join(dir, id)))
		require.NoError(t, os.WriteFile(filepath.Join(dir, dataFile), manifest, 0o600))
	}
	c.start(1, currentProgram(t), c.relays)
	c.start(2, currentProgram(t), c.relays)
	return c
}

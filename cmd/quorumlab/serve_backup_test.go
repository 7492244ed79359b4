package main

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"quorumlab/internal/testing/testflags"
)

// TestDocumentedBackup runs the manual's backup and restore commands in each server's directory.
// The restored cluster uses new addresses.
func TestDocumentedBackup(t *testing.T) {
	testflags.OnlySlow(t)
	page, err := os.ReadFile("../../docs/server/serve.md")
	require.NoError(t, err)
	blocks := regexp.MustCompile("(?s)\n## Backups\n.*?```(.*?)```.*?```(.*?)```").FindStringSubmatch(string(page))
	require.NotNil(t, blocks)
	backUp, restore := blocks[1], blocks[2]

	for _, protocol := range []string{"raft", "paxos"} {
		t.Run(protocol, func(t *testing.T) {
			machines := []string{t.TempDir(), t.TempDir(), t.TempDir()}
			running := make([]*serveProcess, len(machines))
			start := func(peers string) amqpClient {
				for i, dir := range machines {
					running[i] = startServe(t, currentProgram(t), "--protocol", protocol, "--dir", filepath.Join(dir, "data"), "--id", fmt.Sprint(i+1), "--peers", peers)
				}
				for _, p := range running {
					p.await("The queue is ready")
				}
				return running[0].dial()
			}
			stopAndRun := func(commands string) {
				for _, p := range running {
					p.stop()
				}
				for _, dir := range machines {
					shell := exec.Command("sh", "-ec", commands)
					shell.Dir = dir
					out, err := shell.CombinedOutput()
					require.NoError(t, err, "%s", out)
				}
			}

			peers := peersFlag(freeAddresses(t, 3))
			client := start(peers)
			client.declare("orders", nil)
			client.publish("", "orders", "saved", nil)
			stopAndRun(backUp)

			client = start(peers)
			require.Equal(t, []string{"saved"}, client.bodies("orders"))
			client.publish("", "orders", "later", nil)
			stopAndRun(strings.Repeat(restore, 3)) // each restore leaves another old data directory behind
			again := exec.Command("sh", "-c", backUp)
			again.Dir = machines[0]
			require.Error(t, again.Run(), "a second backup must not end up inside the first")

			client = start(peersFlag(freeAddresses(t, 3)))
			require.Equal(t, []string{"saved"}, client.bodies("orders"))
		})
	}
}

// A backup copied over an upgraded data directory must be rejected, even though a backup from
// before the upgrade has no file labels, and one from release 0.3 has no identity files either.
func TestReleasedBackupCopiedOverNewerDataIsRejected(t *testing.T) {
	testflags.OnlySlow(t)
	for _, release := range []string{release03, release04} {
		dir := filepath.Join(unpackDataDir(t, release, "raft", 0), "raft")
		p := startServe(t, currentProgram(t), "--dir", dir)
		for id := 1; id <= 3; id++ {
			p.await(fmt.Sprint("the upgrade is complete machine=", id))
		}
		p.dial().declare("later", nil)
		p.stop()

		out, err := exec.Command("cp", "-r", unpackDataDir(t, release, "raft", 0)+"/raft/.", dir).CombinedOutput()
		require.NoError(t, err, "%s", out)
		startServe(t, currentProgram(t), "--dir", dir).await("move the entire --dir aside")
	}
}

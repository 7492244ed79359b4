package paxos

import (
	"testing"

	"github.com/stretchr/testify/require"

	"quorumlab/internal/simulation/fakedisk"
	"quorumlab/node"
)

// bootInCluster starts a server of the named cluster on the given disk.
func bootInCluster(t testing.TB, cluster string, disk fakedisk.Disk) *fixture {
	l := boot(t, 1, 3)
	l.kill()
	l.config.Cluster, l.disk = cluster, disk
	l.start()
	l.sync()
	return l
}

// contents returns the contents of every file on a disk, keyed by file name.
func contents(t *testing.T, d *fakedisk.Disk) map[string]string {
	t.Helper()
	all := make(map[string]string)
	names, err := d.List()
	require.NoError(t, err)
	for _, name := range names {
		content, err := d.Read(name)
		require.NoError(t, err)
		all[name] = string(content)
	}
	return all
}

// A server that starts on another cluster's disk exits without modifying the disk, whether or not
// the disk is corrupt.
func TestServerExitsOnForeignDisk(t *testing.T) {
	for _, harm := range []bool{false, true} {
		north := bootInCluster(t, "north", fakedisk.Disk{})
		for slot := range Slot(3) {
			north.receive(2, Accept{b(1, 2), slot + 1, requests(5), 0, 0, 0})
		}
		if harm {
			north.disk.Damage(logName+".000001", 50)
		}
		before := contents(t, &north.disk)
		for _, name := range []string{"south", ""} {
			foreign := bootInCluster(t, name, north.disk)
			var wrong *ClusterError
			require.ErrorAs(t, foreign.exited, &wrong)
			require.Equal(t, ClusterError{What: "the disk", Server: name, Other: "north"}, *wrong)
			require.Equal(t, before, contents(t, &foreign.disk), "the server must not modify the disk")
		}
		north.restart()
		require.NoError(t, north.exited)
		require.Equal(t, harm, north.server.Damaged())
	}
}

// A server exits if it receives another cluster's snapshot, which means that the addresses of the
// two clusters were mixed up.
func TestServerExitsOnForeignSnapshot(t *testing.T) {
	north, south := bootInCluster(t, "north", fakedisk.Disk{}), bootInCluster(t, "south", fakedisk.Disk{})
	north.receive(2, CatchUp{1, requests(5, 6), 2})
	north.server.takeSnapshot()
	at, snapshot := north.server.Snapshot()
	south.receive(2, SnapshotChunk{At: at, Data: snapshot, Total: len(snapshot)})
	var wrong *ClusterError
	require.ErrorAs(t, south.exited, &wrong)
	require.Equal(t, ClusterError{What: "the snapshot", Server: "south", Other: "north"}, *wrong)
	require.Zero(t, south.server.Chosen())
}

// If both copies of the promise are malformed, the server exits with an error that identifies them.
func TestServerExitsOnMalformedPromiseFiles(t *testing.T) {
	whole := bootInCluster(t, "", fakedisk.Disk{})
	whole.receive(2, CatchUp{1, requests(5, 6), 2})
	whole.receive(2, Prepare{Ballot: b(1, 2), First: 3})
	whole.server.takeSnapshot()
	whole.sync()
	for _, file := range []string{"paxos-promise-1", "paxos-promise-2"} {
		_, err := whole.disk.Read(file)
		require.NoError(t, err)
		require.NoError(t, whole.disk.Replace(file, []byte("nonsense")))
	}
	l := bootInCluster(t, "", whole.disk)
	require.ErrorIs(t, l.exited, ErrCorrupt)
	require.ErrorContains(t, l.exited, "promised")
}

// A server with no peers cannot repair a corrupt log, so it exits with an error instead of waiting
// forever.
func TestCorruptedServerWithoutPeersExits(t *testing.T) {
	l := boot(t, 2, 3)
	for slot := range Slot(3) {
		l.receive(1, Accept{b(1, 1), slot + 1, requests(5), 0, 0, 0})
	}
	l.disk.Damage(logName+".000001", 50)
	l.config.Servers = []node.ID{2}
	l.restart()
	require.ErrorIs(t, l.exited, ErrCorrupt)
	require.ErrorContains(t, l.exited, "no other server")
}

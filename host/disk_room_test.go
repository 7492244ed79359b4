package host

import (
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"quorumlab/internal/system/resources"
	"quorumlab/node"
	"quorumlab/paxos"
	"quorumlab/raft"
	"quorumlab/rsm"
)

// A server skips a snapshot that would fill its disk, and takes it once there is enough space.
func TestSnapshotsWaitForDiskSpace(t *testing.T) {
	var free atomic.Int64
	diskSpace = func(string) (int64, int64) { return free.Load(), 1 << 30 }
	defer func() { diskSpace = resources.DiskSpace }()
	type snapshotter interface {
		TakeSnapshot()
		SnapshotState() (length, received int)
	}
	alone := []node.ID{1}
	for name, factory := range map[string]node.Factory{
		"raft": func(env node.Env) node.Handler {
			c := raft.DefaultConfig(alone)
			c.SnapshotFileBytes = 1 << 10
			return raft.New(env, c, rsm.NewKeyValue())
		},
		"paxos": func(env node.Env) node.Handler {
			c := paxos.DefaultConfig(alone)
			c.SnapshotFileBytes = 1 << 10
			return paxos.New(env, c, rsm.NewKeyValue())
		},
	} {
		s, err := Start(Config{ID: 1, Dir: t.TempDir(), Handler: factory, Log: testLog(t)})
		require.NoError(t, err)
		var length int
		await := func(lacksRoom bool) {
			require.Eventually(t, func() (done bool) {
				s.Do(func(h node.Handler) {
					h.(node.DisconnectHandler).Disconnected(0) // triggers an early election
					h.Receive(2, rsm.Request{Client: 1, Sequence: 1, Command: []byte("any")})
					h.(snapshotter).TakeSnapshot()
					length, _ = h.(snapshotter).SnapshotState()
					done = s.machine.disk.LacksRoom() == lacksRoom && (lacksRoom || length > 0)
				})
				return done
			}, waitTimeout, 5*time.Millisecond, name)
		}
		free.Store(1)
		await(true)
		require.NoError(t, s.Stop())
		require.NoFileExists(t, s.machine.disk.dir+"/"+name+"-snapshot")
		s, err = Start(Config{ID: 1, Dir: s.machine.disk.dir, Handler: factory, Log: testLog(t)})
		require.NoError(t, err)
		free.Store(1 << 20)
		await(false)
		require.NoError(t, s.Stop())
	}
}

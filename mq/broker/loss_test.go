package broker_test

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"quorumlab/host"
	"quorumlab/internal/testflags"
	"quorumlab/mq"
	"quorumlab/mq/broker"
	"quorumlab/node"
)

// TestLostLog: server 3 is behind, and server 1 has lost what only server 2 still has. Servers 1
// and 3 must not serve alone.
func TestLostLog(t *testing.T) {
	testflags.Long(t)
	for _, protocol := range broker.Protocols() {
		for name, damage := range map[string]func(string) error{
			"removed":   os.Remove,
			"truncated": func(file string) error { return os.Truncate(file, 20) },
		} {
			t.Run(protocol+"/"+name, func(t *testing.T) {
				t.Parallel()
				c := newCluster(t, protocol, false)
				restart := func(id node.ID) {
					l, err := host.Listen(c.peers[id])
					require.NoError(t, err)
					c.start(id, l)
				}
				c.do(3, mq.DescribeProducer{})
				c.stop(3)
				set := mq.SetValue{Name: "a", Value: []byte("confirmed")}
				require.NoError(t, set.Result(c.do(2, set)))
				c.stop(2)
				c.stop(1)
				files, err := filepath.Glob(filepath.Join(c.config.Dir, "1", protocol+".*"))
				require.NoError(t, err)
				require.NotEmpty(t, files)
				for _, file := range files {
					require.NoError(t, damage(file))
				}
				restart(1)
				restart(3)
				time.Sleep(2500 * time.Millisecond) // enough for an election
				restart(2)
				find := mq.FindValues{Filter: "a"}
				found, err := find.Result(c.do(3, find))
				require.NoError(t, err)
				require.Len(t, found.Values, 1)
			})
		}
	}
}

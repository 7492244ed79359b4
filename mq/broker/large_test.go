package broker_test

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"quorumlab/internal/testing/testflags"
	"quorumlab/mq"
	"quorumlab/mq/broker"
	"quorumlab/node"
)

// Maximum-size messages must pass unchanged through a follower and through snapshot files.
func TestMaximumSizeMessages(t *testing.T) {
	testflags.OnlySlow(t)
	for _, protocol := range broker.Protocols() {
		t.Run(protocol, func(t *testing.T) {
			c := newCluster(t, protocol, false)
			c.do(1, mq.DeclareQueue{Queue: "q"})
			body := func(i byte) []byte { return bytes.Repeat([]byte{i, 1, 2, 3}, mq.MaxMessageBytes/4) }
			// Each server publishes and receives one message, so the followers must forward theirs.
			for i := range byte(3) {
				c.do(node.ID(i+1), mq.Publish{Key: "q", Messages: [][]byte{body(i)}})
			}
			for id := range c.servers {
				require.Eventually(t, func() bool { return c.snapshotFileBytes(id) >= mq.MaxMessageBytes }, time.Minute, 10*time.Millisecond,
					"server %d must write at least one message to its snapshot files", id)
			}
			receive := mq.Receive{Queue: "q", Max: 1, Remove: true}
			for i := range byte(3) {
				received, err := receive.Result(c.do(node.ID(i+1), receive))
				require.NoError(t, err)
				require.True(t, bytes.Equal(body(i), received.Deliveries[0].Body))
			}
		})
	}
}

// snapshotFileBytes returns the total size of the files that hold a server's snapshot data.
func (c *cluster) snapshotFileBytes(id node.ID) (total int64) {
	files, _ := filepath.Glob(filepath.Join(c.config.Dir, fmt.Sprint(id), c.config.Protocol+"-snapshot~*"))
	for _, file := range files {
		if info, err := os.Stat(file); err == nil { // a newer snapshot may have removed the file
			total += info.Size()
		}
	}
	return total
}

package broker_test

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"quorumlab/internal/server/upgrade"
	"quorumlab/internal/testing/testflags"
	"quorumlab/mq"
	"quorumlab/mq/broker"
)

// A member that doesn't answer may have an older release. Once all have answered, the level stays.
func TestUpgradedNeedsEveryMember(t *testing.T) {
	testflags.OnlySlow(t)
	for _, protocol := range broker.Protocols() {
		c := newCluster(t, protocol, false)
		for id := range c.peers {
			c.do(id, mq.DescribeProducer{})
			require.True(t, c.servers[id].Reached(upgrade.Current), "a new cluster has the level of its founders")
		}
		for id := range c.peers { // as release 0.2 leaves them
			c.stop(id)
			for _, name := range []string{"identity-1", "identity-2", "clock"} {
				require.NoError(t, os.RemoveAll(filepath.Join(c.config.Dir, fmt.Sprint(id), name)))
			}
		}
		c.restartLogged(1)
		c.restartLogged(2)
		c.do(1, mq.DescribeProducer{})
		require.False(t, c.servers[1].Upgraded())
		select {
		case <-c.servers[1].WhenUpgraded():
			t.Fatal("the channel is closed too early")
		default:
		}

		await := c.restartLogged(3)
		<-c.servers[1].WhenUpgraded()
		require.Eventually(t, func() bool { return c.servers[1].Reached(upgrade.Current) }, time.Minute, time.Millisecond)
		await("the upgrade is complete")
		c.stop(1)
		c.stop(3)
		c.restartLogged(1)
		c.do(1, mq.DescribeProducer{})
		require.True(t, c.servers[1].Reached(upgrade.Current))
	}
}

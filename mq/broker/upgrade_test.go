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

// A member that does not respond may be running an older release, so an upgrade requires a
// response from every member, and commands wait for the upgrade. Once reached, the level is permanent.
func TestOldDataWaitsForEveryMember(t *testing.T) {
	testflags.OnlySlow(t)
	for _, protocol := range broker.Protocols() {
		c := newCluster(t, protocol, false)
		for id := range c.peers {
			c.do(id, mq.DescribeProducer{})
			require.True(t, c.servers[id].Reached(upgrade.Current), "a new cluster must start at the level of its initial members")
		}
		for id := range c.peers { // remove the files that release 0.2 did not write
			c.stop(id)
			for _, name := range []string{"identity-1", "identity-2", "clock"} {
				require.NoError(t, os.RemoveAll(filepath.Join(c.config.Dir, fmt.Sprint(id), name)))
			}
		}
		awaitFirst := c.restartLogged(1)
		c.restartLogged(2)
		first, responded := c.servers[1], make(chan bool, 1)
		first.Do(mq.DescribeProducer{}, func(_ []byte, err error) { responded <- err == nil && first.Reached(upgrade.Oldest) })
		awaitFirst(`omit the lost server from its --peers" machine=1 servers=[3]`)
		require.Empty(t, responded, "the command must wait while a member is down")

		await := c.restartLogged(3)
		require.True(t, <-responded)
		require.Eventually(t, func() bool { return c.servers[1].Reached(upgrade.Current) }, time.Minute, time.Millisecond)
		await("the upgrade is complete")
		c.stop(1)
		c.stop(3)
		c.restartLogged(1)
		c.do(1, mq.DescribeProducer{})
		require.True(t, c.servers[1].Reached(upgrade.Current))
	}
}

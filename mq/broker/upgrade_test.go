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
// response from every member. Once reached, the upgrade level is permanent.
func TestUpgradedNeedsEveryMember(t *testing.T) {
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
		c.restartLogged(1)
		c.restartLogged(2)
		c.do(1, mq.DescribeProducer{})
		require.False(t, c.servers[1].Upgraded())
		select {
		case <-c.servers[1].WhenUpgraded():
			t.Fatal("WhenUpgraded must not fire while a member is down")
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

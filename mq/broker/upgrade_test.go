package broker_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"quorumlab/host"
	"quorumlab/mq"
	"quorumlab/mq/broker"
)

// A member that doesn't answer may have an older release.
func TestUpgradedNeedsEveryMember(t *testing.T) {
	for _, protocol := range broker.Protocols() {
		c := newCluster(t, protocol, false)
		require.Eventually(t, c.servers[1].Upgraded, time.Minute, 10*time.Millisecond)
		c.stop(1)
		c.stop(3)
		l, err := host.Listen(c.peers[1])
		require.NoError(t, err)
		c.start(1, l)
		c.do(1, mq.DescribeProducer{})
		require.False(t, c.servers[1].Upgraded())
	}
}

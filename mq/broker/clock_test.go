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
	"quorumlab/node"
)

// A message's TTL keeps running while all servers are down, but one server's incorrect clock
// must not cause the message to expire.
func TestMessageTTLElapsesWhileClusterIsDown(t *testing.T) {
	testflags.OnlySlow(t)
	for _, protocol := range broker.Protocols() {
		c := newCluster(t, protocol, false)
		// stopForTwoHours stops the servers, and edits their clock files as if two hours had passed.
		stopForTwoHours := func(ids ...node.ID) {
			for _, id := range ids {
				require.Eventually(t, func() bool {
					c.do(id, mq.DescribeProducer{})
					_, err := os.Stat(c.clockPath(id))
					return err == nil
				}, time.Minute, 10*time.Millisecond)
			}
			for _, id := range ids {
				c.stop(id)
			}
			c.setClocksForward(2*time.Hour, ids...)
		}
		start := func(ids ...node.ID) {
			for _, id := range ids {
				c.restartLogged(id)
			}
		}
		ready := func(id node.ID) uint64 {
			q, err := mq.Statistics{}.Result(c.do(id, mq.Statistics{Queue: "q"}))
			require.NoError(t, err)
			return q.Ready
		}
		c.do(1, mq.DeclareQueue{Queue: "q"})
		c.do(1, mq.Publish{Key: "q", TTL: time.Hour, Messages: [][]byte{{1}}})
		c.do(1, mq.Publish{Key: "q", TTL: 3 * time.Hour, Messages: [][]byte{{2}}})

		stopForTwoHours(1)
		require.Equal(t, uint64(2), ready(2)) // the query also waits for another server to become leader
		start(1)
		require.Equal(t, uint64(2), ready(1))

		require.Eventually(t, func() bool { // wait for server 1 to correct its clock file
			c.do(1, mq.DescribeProducer{})
			return time.Since(c.clockFile(1)) < time.Hour
		}, time.Minute, 10*time.Millisecond)
		stopForTwoHours(1, 2, 3)
		start(1, 2)
		require.Equal(t, uint64(1), ready(1))
		require.True(t, c.servers[1].Reached(upgrade.Current), "the upgrade level must be known while the third server is down")
		require.True(t, c.servers[1].ExitedWithin(time.Hour))
	}
}

// clockFile reads a server's clock file, which holds the wall-clock time at which queue time was zero.
func (c *cluster) clockFile(id node.ID) time.Time {
	text, err := os.ReadFile(c.clockPath(id))
	require.NoError(c.t, err)
	var zero int64
	_, err = fmt.Sscan(string(text), &zero)
	require.NoError(c.t, err)
	return time.Unix(0, zero)
}

// setClocksForward edits the clock files of stopped servers as if their clocks had advanced by d.
func (c *cluster) setClocksForward(d time.Duration, ids ...node.ID) {
	for _, id := range ids {
		text := fmt.Appendln(nil, c.clockFile(id).Add(-d).UnixNano())
		require.NoError(c.t, os.WriteFile(c.clockPath(id), text, 0o600))
	}
}

func (c *cluster) clockPath(id node.ID) string {
	return filepath.Join(c.config.Dir, fmt.Sprint(id), "clock")
}

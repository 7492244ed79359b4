package server

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"testing"

	"github.com/stretchr/testify/require"

	"quorumlab/internal/testing/testport"
	"quorumlab/node"
)

// Each test in this file provokes an error from a join, and then follows the error's advice.

// suggestedID returns the ID that an error advises.
func suggestedID(t *testing.T, err error) node.ID {
	t.Helper()
	found := regexp.MustCompile(`such as --id (\d+)`).FindStringSubmatch(err.Error())
	require.NotNil(t, found, err)
	id, err := strconv.Atoi(found[1])
	require.NoError(t, err)
	return node.ID(id)
}

// createWithDeadServer creates a cluster of three that contains messages, and stops server 3.
func (c *cluster) createWithDeadServer() {
	c.create(1, 2, 3)
	c.publish(1, 5, 0)
	c.stop(3)
}

// elsewhere returns the flags of a second process with the same server ID.
func (c *cluster) elsewhere(config Config) Config {
	config.Dir = filepath.Join(c.t.TempDir(), "data")
	config.Peers = append([]string{fmt.Sprintf("%d=%s", config.ID, testport.Address(c.t))}, config.Peers[1:]...)
	return config
}

func TestSecondJoinWithSameIDIsRejected(t *testing.T) {
	t.Parallel()
	for _, isCopy := range []bool{false, true} {
		withEachProtocol(t, fmt.Sprint("copied directory ", isCopy), func(t *testing.T, c *cluster) {
			c.createWithDeadServer()
			first := c.joinFlags(4, 1, 2)
			second := c.elsewhere(first)
			c.interruptJoin(first, idClaimed)
			if isCopy {
				require.NoError(t, os.CopyFS(second.Dir, os.DirFS(first.Dir)))
			}
			id := suggestedID(t, c.awaitExit(second))
			require.Empty(t, second.serverDirs(), "the second server must never start")
			c.join(id, 1, 2)
			c.requireWhole(1, 2, id)
			require.Greater(t, suggestedID(t, c.awaitExit(first)), id)
		})
	}
}

func TestConcurrentJoinsWithOneID(t *testing.T) {
	t.Parallel()
	withEachProtocol(t, "", func(t *testing.T, c *cluster) {
		c.createWithDeadServer()
		first := c.joinFlags(4, 1, 2)
		results := make(chan error)
		for _, config := range []Config{first, c.elsewhere(first)} {
			go func() {
				s, err := Start(t.Context(), config)
				if err == nil {
					err = c.outcome(s)
					_ = s.Stop() // returns the same error
				}
				results <- err
			}()
		}
		rejections := 0
		for _, err := range []error{<-results, <-results} {
			if err != nil {
				rejections++
				require.EqualValues(t, 5, suggestedID(t, err))
			}
		}
		require.NotZero(t, rejections)
		c.join(5, 1, 2)
		c.requireWhole(1, 2, 5)
	})
}

func TestJoinRejectsRemovedServer(t *testing.T) {
	t.Parallel()
	withEachProtocol(t, "", func(t *testing.T, c *cluster) {
		c.create(1, 2, 3)
		c.publish(1, 5, 0)
		c.join(4, 1, 2)
		c.awaitLog(3, "this server was removed")
		require.ErrorContains(t, c.awaitExit(c.joinFlags(5, 1, 2, 3, 4)), "remove it from")
		c.join(5, 1, 2, 4)
		c.requireWhole(1, 2, 4, 5)
	})
}

func TestJoinRejectsDeadServer(t *testing.T) {
	t.Parallel()
	const advice = "servers [3] are down, are not ready or run an older release; start or upgrade them, or omit them from --peers"
	withEachProtocol(t, "started", func(t *testing.T, c *cluster) {
		c.createWithDeadServer()
		require.ErrorContains(t, c.awaitExit(c.joinFlags(4, 1, 2, 3)), advice)
		c.start(c.flags(3, 1, 2, 3))
		c.join(4, 1, 2, 3)
		c.requireWhole(1, 2, 3, 4)
	})
	for _, steps := range []int{0, idClaimed, startRecorded} {
		withEachProtocol(t, fmt.Sprintf("omitted after %d steps", steps), func(t *testing.T, c *cluster) {
			c.create(1, 2, 3)
			c.publish(1, 5, 0)
			c.interruptJoin(c.joinFlags(4, 1, 2, 3), steps)
			c.stop(3)
			require.ErrorContains(t, c.awaitExit(c.joinFlags(4, 1, 2, 3)), advice)
			c.join(4, 1, 2)
			c.requireWhole(1, 2, 4)
		})
	}
}

func TestJoinRejectsServerThatHasNotJoined(t *testing.T) {
	t.Parallel()
	withEachProtocol(t, "", func(t *testing.T, c *cluster) {
		c.createWithDeadServer()
		require.ErrorContains(t, c.awaitExit(c.joinFlags(4, 1, 2, 5)), "server 5 is not a member of the cluster; remove it from the list")
		c.join(4, 1, 2)
		c.requireWhole(1, 2, 4)
	})
}

// A rejected join must neither use up its ID nor end automatic repairs.
func TestRejectedJoinLeavesNoClaim(t *testing.T) {
	t.Parallel()
	withEachProtocol(t, "", func(t *testing.T, c *cluster) {
		c.create(1, 2, 3)
		c.publish(1, 5, 0)
		require.ErrorContains(t, c.awaitExit(c.joinFlags(4, 1)), "would remove servers [2 3] from the membership [1 2 3]; add any that still exist to --peers")
		c.awaitWitnesses(2, 1, 3)
		c.stop(2)
		c.wipe(2)
		c.start(c.flags(2, 1, 2, 3))
		c.awaitLog(2, "repair complete")

		require.ErrorContains(t, c.awaitExit(c.flags(4, 1, 2, 3, 4)), "unfinished join with different --peers; add --join")
		c.join(4, 1, 2, 3)
		c.requireWhole(1, 2, 3, 4)
	})
}

func TestJoinNeedsRunningCluster(t *testing.T) {
	t.Parallel()
	withEachProtocol(t, "new", func(t *testing.T, c *cluster) {
		c.createWithDeadServer()
		c.stopAll()
		require.ErrorContains(t, c.awaitExit(c.joinFlags(4, 1, 2)), "no server in the cluster responded; start the other servers")
		c.create(1, 2)
		c.join(4, 1, 2)
		c.requireWhole(1, 2, 4)
	})
	withEachProtocol(t, "restarted without --join", func(t *testing.T, c *cluster) {
		c.createWithDeadServer()
		c.interruptJoin(c.joinFlags(4, 1, 2), manifestWritten)
		c.stopAll()
		config := c.flags(4, 1, 2, 4)
		require.ErrorContains(t, c.awaitExit(config), "unfinished join, and no server in the cluster responded; start the other servers")
		c.create(1, 2)
		c.start(config)
		c.requireWhole(1, 2, 4)
	})
}

func TestJoinRepeatedAfterUnusableDirectory(t *testing.T) {
	t.Parallel()
	withEachProtocol(t, "", func(t *testing.T, c *cluster) {
		c.createWithDeadServer()
		config, obstacle := c.joinFlags(4, 1, 2), filepath.Join(c.dir, "volume")
		config.Dir = filepath.Join(obstacle, "data")
		require.NoError(t, os.WriteFile(obstacle, nil, 0o600))
		require.ErrorContains(t, c.awaitExit(config), "--dir")
		require.NoError(t, os.Remove(obstacle))
		c.start(config)
		c.requireWhole(1, 2, 4)
	})
}

func TestOvertakenJoinNeedsHigherID(t *testing.T) {
	t.Parallel()
	withEachProtocol(t, "", func(t *testing.T, c *cluster) {
		c.createWithDeadServer()
		c.interruptJoin(c.joinFlags(4, 1, 2), startRecorded)
		c.join(5, 1, 2)
		require.ErrorContains(t, c.awaitExit(c.joinFlags(4, 1, 2)), "use a still higher ID and an empty --dir")
		c.join(6, 1, 2, 5)
		c.requireWhole(1, 2, 5, 6)
	})
}

func TestReplacingOneOfTwoServers(t *testing.T) {
	t.Parallel()
	withEachProtocol(t, "", func(t *testing.T, c *cluster) {
		c.create(1, 2)
		c.publish(1, 5, 0)
		require.ErrorContains(t, c.awaitExit(c.joinFlags(3, 1)), "add any that still exist to --peers")
		c.join(3, 1, 2)
		c.requireWhole(1, 2, 3)
	})
}

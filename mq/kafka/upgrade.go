package kafka

import (
	"time"

	"quorumlab/internal/queue/topics"
)

// upgradeTopics makes sure that the queue has applied topics.Upgrade, on which every request handler
// relies. Even a new queue starts with the rules of release 0.3, so that an old log replays to the
// same state. It returns false if the connection closes first.
func (c *connection) upgradeTopics() bool {
	g := c.gateway
	if !g.topicsUpgraded.Load() {
		execute(c, topics.Upgrade{Time: time.Now().UnixMilli()})
		if c.closed.Err() == nil {
			g.topicsUpgraded.Store(true)
		}
	}
	return g.topicsUpgraded.Load()
}

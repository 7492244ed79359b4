package kafka

import (
	"time"

	"quorumlab/internal/queue/topics"
	"quorumlab/internal/server/upgrade"
)

// upgradeTimeout is how long a client waits to hear that all servers know Kafka's commands.
const upgradeTimeout = 3 * time.Second

// awaitUpgrade reports whether all servers know the commands for topics.
func (g *gateway) awaitUpgrade() bool {
	if q, ok := g.Queue.(interface{ WhenUpgraded() <-chan struct{} }); ok {
		select {
		case <-q.WhenUpgraded():
		case <-time.After(upgradeTimeout):
		}
	}
	if !g.Upgraded() {
		g.Refusals.Warn(g.Log, "Kafka: closing a connection: a server has never been running, or has release 0.2; start or upgrade it")
		return false
	}
	g.firstClient.Do(g.awaitCurrent)
	return true
}

// awaitCurrent gives a new cluster the moment that it needs to learn that no server has release 0.3. Otherwise,
// its first client might be refused a compacted topic.
func (g *gateway) awaitCurrent() {
	const pause = 10 * time.Millisecond
	for range upgradeTimeout / pause {
		if g.Reached(upgrade.Release04) || !g.pause(pause) {
			return
		}
	}
}

// current reports whether the topics follow the current rules, and so may get the commands and fields that
// release 0.3 doesn't know. It switches to these rules as soon as no server has that release.
func (c *connection) current() bool {
	g := c.gateway
	if !g.topicsUpgraded.Load() && g.Reached(upgrade.Release04) {
		execute(c, topics.Upgrade{Time: time.Now().UnixMilli()})
		if c.closed.Err() == nil {
			g.topicsUpgraded.Store(true)
		}
	}
	return g.topicsUpgraded.Load()
}

// needsUpgrade refuses what can't be done while a server has release 0.3.
var needsUpgrade = topics.Refuse(topics.UnsupportedVersion, "this needs release 0.4 on every server; upgrade the others")

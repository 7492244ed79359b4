package kafka

import (
	"time"

	"quorumlab/internal/queue/topics"
	"quorumlab/internal/server/upgrade"
)

// upgradeTimeout is how long a new connection waits for confirmation that all servers support the
// Kafka commands.
const upgradeTimeout = 3 * time.Second

// awaitUpgrade waits up to upgradeTimeout for all servers to support the Kafka commands, and
// reports whether they do.
func (g *gateway) awaitUpgrade() bool {
	if q, ok := g.Queue.(interface{ WhenUpgraded() <-chan struct{} }); ok {
		select {
		case <-q.WhenUpgraded():
		case <-time.After(upgradeTimeout):
		}
	}
	if !g.Upgraded() {
		g.Refusals.Warn(g.Log, "Kafka: closing a connection: a server has never been started or still runs release 0.2; start or upgrade that server")
		return false
	}
	g.firstClient.Do(g.awaitCurrent)
	return true
}

// awaitCurrent gives a new cluster time to establish that no server runs release 0.3. Otherwise,
// the first client's request to create a compacted topic might be rejected.
func (g *gateway) awaitCurrent() {
	const pause = 10 * time.Millisecond
	for range upgradeTimeout / pause {
		if g.Reached(upgrade.Release04) || !g.pause(pause) {
			return
		}
	}
}

// current reports whether the topic state machine has been upgraded, so that it accepts the
// commands and fields added after release 0.3. It performs the upgrade as soon as no server runs
// that release.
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

// needsUpgrade is the error for operations that are unavailable while any server runs release 0.3.
var needsUpgrade = topics.Refuse(topics.UnsupportedVersion, "this needs release 0.4 on every server; upgrade the others")

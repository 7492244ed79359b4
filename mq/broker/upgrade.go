package broker

import (
	"maps"
	"slices"
	"sync/atomic"
	"time"

	"quorumlab/internal/server/upgrade"
	"quorumlab/node"
)

// A cluster moves to a new upgrade level in two steps, and must tolerate a crash between any two
// writes:
//
//  1. Once all members run a release that supports the level, each member raises its directory's
//     format. Older releases refuse to open the directory from then on.
//  2. Once all members have raised their format, the cluster has reached the level. Servers persist
//     the level and announce it to their peers.
//
// An older release therefore never receives a command that it does not support, even if it is
// restarted by mistake. Greetings carry each server's release, format and level (see peers.go).
//
// Callers of Do use the commands of upgrade.Oldest without checking the level, so a member holds
// every command in its outbox until the cluster has reached that level. Rejecting the older peers
// would not be enough: until step 2, an operator may return any server to its old release, which
// would then replay the log. The wait cannot block the upgrade itself, because the two steps,
// elections, repairs and joins do not use the outbox. In particular, a join can replace a member
// that will never take step 1.

// upgradeInterval is how often a member checks its upgrade level, cluster ID, history and peers.
const upgradeInterval = time.Second

// upgrades tracks the cluster's upgrade level for a member.
type upgrades struct {
	level     atomic.Uint32 // copy of credentials.Level that other goroutines may read
	upgrading bool          // the server started with data written before the cluster was fully upgraded
}

// Reached exists for Quorumlab's own packages. It reports whether every member of the cluster has
// reached the given upgrade level.
func (s *Server) Reached(level upgrade.Level) bool {
	return upgrade.Level(s.member.level.Load()) >= level
}

// holdsCommands reports whether the commands in the outbox must wait for an upgrade, or for a new
// server to learn its cluster's level.
func (m *member) holdsCommands() bool { return m.credentials.Level < upgrade.Oldest }

// checkUpgrade raises this server's on-disk format and the cluster's feature level as far as the
// other members' releases and formats allow.
func (m *member) checkUpgrade() {
	members := m.members()
	// a joining server may not know the membership yet
	if m.credentials.Level == upgrade.Current || !slices.Contains(members, m.env.ID()) {
		return
	}
	release, format := upgrade.Current, upgrade.Current // minimum over the other members
	for _, id := range members {
		switch p := m.peers[id]; {
		case id == m.env.ID():
		case p == nil:
			return // a member that is down may run any release
		default:
			release, format = min(release, p.Release), min(format, p.supportedLevel())
		}
	}
	c := m.credentials
	c.Format = max(c.Format, release)
	c.Level = max(c.Level, min(format, c.Format))
	if c.Format > m.credentials.Format {
		m.log.Info("all servers have been upgraded; older releases can no longer open this data directory")
	}
	m.updateCredentials(c)
}

// supportedLevel returns the highest level that the sender's release and directory both support. The
// format can exceed the release after a downgrade, because releases up to 0.15 check only the
// manifest, and a program that calls Start has none.
func (g greeting) supportedLevel() upgrade.Level { return min(g.Release, g.Format) }

// The texts for a peer whose release precedes upgrade.Oldest.
const (
	tooOldRemedy   = "a rolling upgrade is not possible, so stop all servers, install this release on each of them, and start them again"
	tooOldMismatch = "it runs release 0.4 or older; " + tooOldRemedy
)

// findUpgradeStall is like findStall, but reports only the servers that keep the cluster below
// upgrade.Oldest.
func (m *member) findUpgradeStall() (problem string, servers []node.ID) {
	if !m.holdsCommands() {
		return "", nil
	}
	for _, id := range slices.Sorted(maps.Keys(m.incompatible)) {
		if p := m.incompatible[id]; p.mismatch == tooOldMismatch && m.env.Now()-p.lastSeen < peerTimeout {
			servers = append(servers, id)
		}
	}
	if len(servers) > 0 {
		return "the listed servers run release 0.4 or older; " + tooOldRemedy, servers
	}
	// A low level does not prove that the data is old if the cluster is still being created, or if
	// this server has yet to adopt a peer's level.
	isCreated := m.credentials.ID != "" || m.credentials.Legacy
	hasAdopted := len(m.responses) > 0 && !m.lost()
	if !isCreated || !hasAdopted {
		return "", nil
	}
	servers = slices.DeleteFunc(m.expectedMembers(), func(id node.ID) bool { return id == m.env.ID() || m.isRunning(id) })
	if len(servers) == 0 {
		return "", nil
	}
	return "the data is from release 0.4 or older, so the queue cannot serve clients until every member has been upgraded; " +
		"start the listed servers with this release. If one of them is lost, start a server with --join, a new ID and an empty --dir, " +
		"and omit the lost server from its --peers", servers
}

// upgradedDuringJoin returns the peers that reject this server because they reached a new level
// before it became a member. An upgrade waits only for members.
func (m *member) upgradedDuringJoin() (servers []node.ID) {
	if m.lost() || m.env.ID() <= highestID(m.members()) {
		return nil
	}
	for _, id := range slices.Sorted(maps.Keys(m.incompatible)) {
		if p := m.incompatible[id]; p.ID == m.credentials.ID && p.Level > m.credentials.Format {
			servers = append(servers, id)
		}
	}
	return servers
}

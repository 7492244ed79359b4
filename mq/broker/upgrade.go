package broker

import (
	"slices"
	"sync"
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

// Releases 0.2 and 0.3 send no greeting, so we distinguish them with a probe. Release 0.2 closes
// the connection if it receives an unknown message type. The probe and its reply are therefore
// encoded as requests to stop watching queues with impossible names, which release 0.2 ignores.
const (
	upgradeProbe      = "\xffupgraded?"
	upgradeProbeReply = "\xffupgraded"
	upgradeInterval   = time.Second // interval between rounds of probes
)

// upgrades tracks the cluster's upgrade level for a member.
type upgrades struct {
	newer   []node.ID     // servers known to be newer than release 0.2
	level   atomic.Uint32 // copy of credentials.Level that other goroutines may read
	reached chan struct{} // closed when the cluster reaches upgrade.Release03
	closing sync.Once

	upgrading bool // the server started with data written before the cluster was fully upgraded
}

// Upgraded reports whether every member of the cluster is known to be newer than release 0.2. Until
// then, callers must not use commands that release 0.2 does not support, such as [mq.Fenced].
func (s *Server) Upgraded() bool { return s.Reached(upgrade.Release03) }

// WhenUpgraded returns a channel that is closed when Upgraded first becomes true.
func (s *Server) WhenUpgraded() <-chan struct{} { return s.member.reached }

// Reached exists for Quorumlab's own packages. It reports whether every member of the cluster has
// reached the given upgrade level.
func (s *Server) Reached(level upgrade.Level) bool {
	return upgrade.Level(s.member.level.Load()) >= level
}

func (m *member) publishLevel(level upgrade.Level) {
	m.level.Store(uint32(level))
	if level >= upgrade.Release03 {
		m.closing.Do(func() { close(m.reached) })
	}
}

// checkUpgrade raises this server's on-disk format and the cluster's feature level as far as the
// other members' releases and formats allow. It returns the members that may still be running
// release 0.2.
func (m *member) checkUpgrade() (unknown []node.ID) {
	members := m.members()
	// a joining server may not know the membership yet
	if m.credentials.Level == upgrade.Current || !slices.Contains(members, m.env.ID()) {
		return nil
	}
	release, format := upgrade.Current, upgrade.Current // minimum over the other members
	for _, id := range members {
		switch p := m.peers[id]; {
		case id == m.env.ID():
		case p != nil && p.Release > 0:
			// A member's format can exceed its release if the member was downgraded, because a
			// program that calls Start has no manifest to stop it.
			release, format = min(release, p.Release), min(format, p.Format, p.Release)
		case slices.Contains(m.newer, id):
			release, format = min(release, upgrade.Release03), min(format, upgrade.Release03)
		default:
			release, format = upgrade.Release02, upgrade.Release02
			unknown = append(unknown, id)
		}
	}
	c := m.credentials
	c.Format = max(c.Format, release)
	c.Level = max(c.Level, min(format, c.Format))
	if c.Format > m.credentials.Format {
		m.log.Info("all servers have been upgraded; older releases can no longer open this data directory")
	}
	m.updateCredentials(c)
	return unknown
}

func (m *member) probeUpgrade() {
	for _, id := range m.checkUpgrade() {
		m.env.Send(id, watching{Queues: []string{upgradeProbe}})
	}
	m.env.SetTimer(upgradeTimer, upgradeInterval)
}

func (m *member) receiveUpgrade(from node.ID, w watching) {
	isProbe := slices.Contains(w.Queues, upgradeProbe)
	if w.On || !isProbe && !slices.Contains(w.Queues, upgradeProbeReply) {
		return
	}
	if isProbe {
		m.env.Send(from, watching{Queues: []string{upgradeProbeReply}})
	}
	if !slices.Contains(m.newer, from) {
		m.newer = append(m.newer, from)
	}
	m.checkUpgrade()
}

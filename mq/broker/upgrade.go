package broker

import (
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"quorumlab/internal/server/upgrade"
	"quorumlab/node"
)

// A cluster reaches a level in two steps, and a crash may come between any two writes:
//
//  1. When all members run a release with that level, each raises the format of its folder. Older
//     releases refuse it from then on.
//  2. When all members have done that, the level is reached. Servers store it, and tell each other.
//
// So no older release ever gets a command that it lacks, not even if it is started again by mistake.
// Greetings carry the release, the format and the level (peers.go).

// Releases 0.2 and 0.3 send no greeting, so a question tells them apart. Release 0.2 closes the
// connection after an unknown message. The question and the answer are therefore requests to stop
// watching queues that can't exist, which it ignores.
const (
	upgradeProbe      = "\xffupgraded?"
	upgradeProbeReply = "\xffupgraded"
	upgradeInterval   = time.Second // between two rounds of questions
)

// upgrades is the part of a member that knows the level of the cluster.
type upgrades struct {
	newer   []node.ID     // the servers that are newer than release 0.2
	level   atomic.Uint32 // of the credentials, for other goroutines
	reached chan struct{} // closed at upgrade.Release03
	closing sync.Once

	upgrading bool // the server has started with data of a lower level
}

// Upgraded reports whether every member of the cluster is known to be newer than release 0.2.
// Until then, no command that this release lacks may be used, such as [mq.Fenced].
func (s *Server) Upgraded() bool { return s.Reached(upgrade.Release03) }

// WhenUpgraded returns a channel that is closed when Upgraded first becomes true.
func (s *Server) WhenUpgraded() <-chan struct{} { return s.member.reached }

// Reached reports whether every member of the cluster has reached a level. It is for the packages of
// this module.
func (s *Server) Reached(level upgrade.Level) bool {
	return upgrade.Level(s.member.level.Load()) >= level
}

func (m *member) publishLevel(level upgrade.Level) {
	m.level.Store(uint32(level))
	if level >= upgrade.Release03 {
		m.closing.Do(func() { close(m.reached) })
	}
}

// checkUpgrade takes the steps that are possible. It returns the members that may have release 0.2.
func (m *member) checkUpgrade() (unknown []node.ID) {
	members := m.members()
	if m.credentials.Level == upgrade.Current || !slices.Contains(members, m.env.ID()) { // a server that joins may not know the members yet
		return nil
	}
	release, format := upgrade.Current, upgrade.Current // the lowest of the others
	for _, id := range members {
		switch p := m.peers[id]; {
		case id == m.env.ID():
		case p != nil && p.Release > 0:
			release, format = min(release, p.Release), min(format, p.Format)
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
		m.log.Info("all servers are upgraded; older releases no longer open this folder")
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

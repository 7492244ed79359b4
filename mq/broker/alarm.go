package broker

import (
	"maps"
	"math"
	"slices"
	"sync/atomic"
	"time"

	"quorumlab/mq"
	"quorumlab/node"
)

// Every server stores every message, so when any server runs low on memory or disk space,
// publishers are blocked on all servers, as with RabbitMQ's resource alarms. Servers broadcast
// their alarm state periodically, and an alarm expires if the server that raised it stops.

// Pressure describes a shortage of memory or disk space on a server's machine.
type Pressure struct {
	// High causes the server to take snapshots more often. A snapshot moves messages from memory to
	// disk, and frees the space used by deleted messages.
	High bool
	// Block is the reason for blocking publishers, such as "low on memory". If it is empty, this
	// server does not ask for publishers to be blocked.
	Block string
}

// SetPressure informs the server of the current memory and disk pressure on its machine.
func (s *Server) SetPressure(p Pressure) {
	s.host.Post(func(node.Handler) {
		s.member.pressure = p
		s.member.checkAlarms()
	})
}

// Blocked returns the reason why publishers are blocked, and a channel that is closed when the
// reason changes. The channel is nil if publishers are not blocked. The caller must enforce the
// block, because Do accepts all commands regardless.
func (s *Server) Blocked() (reason string, changed <-chan struct{}) {
	if b := s.member.blocked.Load(); b != nil {
		return b.reason, b.changed
	}
	return "", nil
}

// alarm tells another server why publishers must be blocked. An empty Reason clears the sender's
// alarm.
type alarm struct{ Reason string }

const (
	alarmInterval = 500 * time.Millisecond // how often a server broadcasts its alarm state
	alarmLifetime = 5 * time.Second        // how long an alarm lasts unless it is renewed
	// reclaimInterval is the maximum interval between snapshots while there is a backlog. Commands
	// that remove messages are so small that they rarely trigger a snapshot, so the disk space
	// would otherwise not be reclaimed.
	reclaimInterval = 30 * time.Second
)

// alarms holds the state that a member uses to decide whether publishers are blocked.
type alarms struct {
	pressure     Pressure
	knownServers map[node.ID]receivedAlarm // latest alarm from each server, including this one
	blocked      atomic.Pointer[block]     // nil unless publishers are blocked

	snapshotAt       time.Duration // when the member last requested a snapshot
	received         int           // bytes of an incoming snapshot received as of the last check
	length           int           // size of this server's own snapshot when the incoming snapshot transfer began
	receivedAt       time.Duration // when the received field last changed
	repeatedTransfer bool          // the previous snapshot transfer was not enough to catch up
}

type receivedAlarm struct {
	reason string
	at     time.Duration
}

type block struct {
	reason  string
	changed chan struct{}
}

// checkAlarms takes a snapshot if that would relieve resource pressure, and broadcasts this
// server's alarm state.
func (m *member) checkAlarms() {
	now := m.env.Now()
	if m.wantsSnapshot(now - m.snapshotAt) {
		m.snapshotAt = now
		m.TakeSnapshot()
	}
	own := alarm{m.localAlarm()}
	for _, id := range slices.Sorted(maps.Keys(m.knownServers)) {
		if id != m.env.ID() {
			m.env.Send(id, watching{Alarm: &own, Records: m.reportFor(id), Clock: m.machine.read(), Damaged: m.damaged})
		}
	}
	m.receiveAlarm(m.env.ID(), own)
	m.env.SetTimer(alarmTimer, alarmInterval)
}

// wantsSnapshot reports whether to take a snapshot in order to free memory or disk space, given the
// time since the last snapshot.
func (m *member) wantsSnapshot(since time.Duration) bool {
	if !m.pressure.High && !m.snapshotNeedsSpace() {
		length, _ := m.SnapshotState()
		return length > snapshotBytes && since >= reclaimInterval
	}
	// The replicated state caches each session's last response until its next request. That
	// response is large, and a snapshot would create two more copies of it, so take snapshots less
	// often.
	if m.machine.responseBytes > 2*mq.MaxBatchAnswer {
		return since >= reclaimInterval
	}
	return since >= alarmInterval
}

// snapshotNeedsSpace reports whether a snapshot has been postponed because it would fill the disk.
func (m *member) snapshotNeedsSpace() bool {
	return m.env.Disk().(interface{ LacksRoom() bool }).LacksRoom()
}

// localAlarm returns this server's reason for blocking publishers, or "" if there is none.
func (m *member) localAlarm() string {
	length, received := m.SnapshotState()
	now := m.env.Now()
	if received != m.received {
		if m.received == 0 || received > 0 && length != m.length {
			m.repeatedTransfer, m.length = m.receivedAt > 0 && now-m.receivedAt < alarmLifetime, length
		}
		m.received, m.receivedAt = received, now
	}
	switch catchingUp := received > 0 && now-m.receivedAt < alarmLifetime; {
	case m.pressure.Block != "":
		return m.pressure.Block
	case m.snapshotNeedsSpace():
		return "low on disk space"
	case catchingUp && (m.repeatedTransfer || m.pressure.High):
		// Block publishers so that this server can catch up. Either the leader's log moved on
		// during the previous snapshot transfer, or this server is short of memory or disk space.
		return "a server is catching up"
	case length > math.MaxInt/4*3: // possible only on 32-bit systems
		return "the backlog is too long for a 32-bit system"
	}
	return ""
}

func (m *member) receiveAlarm(from node.ID, a alarm) {
	now := m.env.Now()
	m.knownServers[from] = receivedAlarm{a.Reason, now}
	var reason string
	var server node.ID
	for _, id := range slices.Sorted(maps.Keys(m.knownServers)) {
		if heard := m.knownServers[id]; reason == "" && now-heard.at < alarmLifetime {
			reason, server = heard.reason, id
		}
	}
	before := m.blocked.Load()
	switch {
	case before == nil && reason == "", before != nil && before.reason == reason:
		return
	case reason == "":
		m.log.Info("publishers are no longer blocked")
		m.blocked.Store(nil)
	default:
		m.log.Warn("publishers are blocked", "reason", reason, "server", server)
		m.blocked.Store(&block{reason, make(chan struct{})})
	}
	if before != nil {
		close(before.changed)
	}
}

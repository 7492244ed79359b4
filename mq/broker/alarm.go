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

// Every server stores every message. So if one is short of memory or disk space, the publishers of
// all are blocked, as with RabbitMQ's alarms. Servers tell each other regularly. The alarm of a
// server that has stopped ends by itself.

// Pressure is how short of memory or disk space a server's machine is.
type Pressure struct {
	// High makes the server take snapshots more often. They move messages from memory to the disk,
	// and free the space of those that are gone.
	High bool
	// Block is why publishers have to wait, such as "low on memory". It is empty if they don't.
	Block string
}

// SetPressure tells the server how short its machine is of memory or disk space.
func (s *Server) SetPressure(p Pressure) {
	s.host.Post(func(node.Handler) {
		s.member.pressure = p
		s.member.checkAlarms()
	})
}

// Blocked returns why publishers have to wait, and a channel that is closed when this changes. The
// channel is nil if they don't have to. Do itself accepts all commands.
func (s *Server) Blocked() (reason string, changed <-chan struct{}) {
	if b := s.member.blocked.Load(); b != nil {
		return b.reason, b.changed
	}
	return "", nil
}

// alarm tells another server why publishers have to wait. The reason is empty if they don't.
type alarm struct{ Reason string }

const (
	alarmInterval = 500 * time.Millisecond // between two messages
	alarmLifetime = 5 * time.Second        // without another message
	// reclaimInterval is the longest time between snapshots of a backlog. The commands that remove
	// messages are short, so they would hardly cause one, and the files would stay.
	reclaimInterval = 30 * time.Second
)

// alarms is the part of a member that decides whether publishers are blocked.
type alarms struct {
	pressure     Pressure
	knownServers map[node.ID]receivedAlarm // of all servers that it knows
	blocked      atomic.Pointer[block]     // nil if publishers are not

	snapshotAt       time.Duration // when the member last asked for a snapshot
	received         int           // of a snapshot from another server, at the last check
	length           int           // of the server's snapshot when that began
	receivedAt       time.Duration // when received last changed
	repeatedTransfer bool          // it has just received another snapshot, which was not enough
}

type receivedAlarm struct {
	reason string
	at     time.Duration
}

type block struct {
	reason  string
	changed chan struct{}
}

// checkAlarms relieves the pressure, and tells the others about it.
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

// wantsSnapshot reports whether a snapshot would free memory or disk space, so long after the last one.
func (m *member) wantsSnapshot(since time.Duration) bool {
	if !m.pressure.High && !m.snapshotNeedsSpace() {
		length, _ := m.SnapshotState()
		return length > snapshotBytes && since >= reclaimInterval
	}
	// The session keeps its answer until its next request. A snapshot would make two more copies of it.
	if m.machine.responseBytes > 2*mq.MaxBatchAnswer {
		return since >= reclaimInterval
	}
	return since >= alarmInterval
}

// snapshotNeedsSpace reports whether a snapshot waits because it would fill the disk.
func (m *member) snapshotNeedsSpace() bool {
	return m.env.Disk().(interface{ LacksRoom() bool }).LacksRoom()
}

// localAlarm returns why this server needs publishers to wait.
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
		// Publishers write more during a transfer than the leader's log, or this server, can hold.
		return "a server is catching up"
	case length > math.MaxInt/4*3: // only with 32 bits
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

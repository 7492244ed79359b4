package broker

import (
	"cmp"
	"sync/atomic"

	"quorumlab/internal/blob"
)

// Messages stay in memory until the next snapshot, and can fill it before any alarm. A few long ones are
// enough, or a few hundred that go to thousands of queues. So a member proposes only a share of copies
// at a time, and lets commands wait while its snapshot is late.

const (
	copyBytes = 160 // the memory of a message in a queue, without its content
	sharePart = 32  // a share is one part in so many of the memory
	// A snapshot is due after one share, and late after these.
	lateShares = 3
	// leasedShares is how much unacknowledged messages may take before consumers get only a few.
	leasedShares = 4
)

// pace is the part of a member that keeps messages from filling the memory.
type pace struct {
	paused     bool // the next batch waits for a snapshot
	manyLeases atomic.Bool
}

// ManyLeases reports whether the unacknowledged messages of all servers' consumers take too much memory.
func (s *Server) ManyLeases() bool { return s.member.manyLeases.Load() }

// shareCopies returns the number of copies in a share.
func (m *member) shareCopies() int {
	return int(cmp.Or(m.config.Memory, defaultMemory)/sharePart/copyBytes) + 1
}

// unsavedShares returns how much memory the next snapshot would free.
func (m *member) unsavedShares() int {
	byCopies := m.machine.Unsaved() / m.shareCopies()
	byBytes := m.machine.unsavedBytes / max(m.shareCopies()*copyBytes, snapshotBytes)
	return max(byCopies, byBytes)
}

// SnapshotBlobs implements queueMachine.
func (m *timedMachine) SnapshotBlobs() blob.List {
	m.unsavedBytes = 0
	return m.Machine.SnapshotBlobs()
}

// RestoreBlobs implements queueMachine.
func (m *timedMachine) RestoreBlobs(snapshot blob.List) error {
	m.unsavedBytes = 0
	return m.Machine.RestoreBlobs(snapshot)
}

func (m *member) snapshotIsLate() bool { return m.unsavedShares() >= lateShares }

// saveMessages starts a snapshot if one is due. The protocol ignores that while it writes another, so
// call it again after each sync.
func (m *member) saveMessages() {
	if m.machine.Unsaved() >= m.shareCopies() || m.snapshotIsLate() { // the protocol counts the bytes itself
		m.countLeases()
		m.TakeSnapshot()
	}
}

func (m *member) countLeases() {
	leased := m.machine.Leased()
	many := leased > leasedShares*m.shareCopies()
	if was := m.manyLeases.Swap(many); many && !was {
		m.log.Warn("consumers get fewer messages until they acknowledge some; lower their prefetch, or raise --memory", "unacknowledged", leased)
	}
}

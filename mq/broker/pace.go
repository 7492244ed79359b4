package broker

import (
	"cmp"
	"sync/atomic"

	"quorumlab/internal/blob"
	"quorumlab/internal/system/resources"
)

// Messages stay in memory until the next snapshot, and can fill it before any alarm. A few long ones are
// enough, or a few hundred that go to thousands of queues. So a member proposes only a share of copies
// at a time, and lets commands wait while its snapshot is late.

const (
	copyBytes    = 160 // the memory of a message in a queue, without its content
	shareDivisor = 32  // a share is one part in so many of the memory
	// A snapshot is due after one share, and late after these.
	lateShares = 3
	// Unacknowledged messages are many, or too many, if they take more than these.
	manyLeasedShares    = 4
	tooManyLeasedShares = 8
)

// pace is the part of a member that keeps messages from filling the memory.
type pace struct {
	paused        bool // the next batch waits for a snapshot
	manyLeases    atomic.Bool
	tooManyLeases atomic.Bool
}

// LeasePressure reports whether the unacknowledged messages of all servers' consumers take much memory, or
// too much. Do itself accepts all commands.
func (s *Server) LeasePressure() (many, tooMany bool) {
	return s.member.manyLeases.Load(), s.member.tooManyLeases.Load()
}

// shareCopies returns the number of copies in a share.
func (c *Config) shareCopies() int {
	return int(cmp.Or(c.Memory, defaultMemory)/shareDivisor/copyBytes) + 1
}

// unsavedShares returns how much memory the next snapshot would free.
func (m *member) unsavedShares() int {
	byCopies := m.machine.Unsaved() / m.config.shareCopies()
	byBytes := m.machine.unsavedBytes / max(m.config.shareCopies()*copyBytes, snapshotBytes)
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
	if m.machine.Unsaved() >= m.config.shareCopies() || m.snapshotIsLate() { // the protocol counts the bytes itself
		m.countLeases()
		m.TakeSnapshot()
	}
}

func (m *member) countLeases() {
	leased := m.machine.Leased()
	m.tooManyLeases.Store(leased > tooManyLeasedShares*m.config.shareCopies())
	shares := manyLeasedShares
	if m.pressure.Block == resources.LowMemory {
		shares = 1
	}
	many := leased > shares*m.config.shareCopies()
	if was := m.manyLeases.Swap(many); many && !was {
		m.log.Warn("consumers get fewer messages until they acknowledge some; lower their prefetch, or raise --memory", "unacknowledged", leased)
	}
}

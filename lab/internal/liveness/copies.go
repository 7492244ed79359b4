package liveness

import "quorumlab/node"

// maxCopyRestarts is how often a copy may restart and still count as progress. A new leader, or one
// that has discarded the snapshot during an outage, must start again with another snapshot.
const maxCopyRestarts = 1

// Copies decides whether servers are making progress in copying snapshots. A copy can advance only a
// finite number of times, so a run that waits for progress always ends. The zero value is ready to use.
type Copies struct {
	// maxSize is the size of the largest snapshot so far. The current snapshots are no limit, because
	// a server may still be copying an older and larger one.
	maxSize int
	servers map[node.ID]snapshotCopy
}

type snapshotCopy struct {
	received int // maximum number of bytes since the last permitted restart
	limit    int // maxSize when the copy began or restarted, because snapshots may grow forever
	restarts int
}

// NoteSnapshot records that some server has a snapshot of the given size.
func (c *Copies) NoteSnapshot(size int) { c.maxSize = max(c.maxSize, size) }

// Advanced records how many bytes of a snapshot a server has received, and reports whether that is
// progress. A copy that keeps restarting makes no progress, and neither does one that has outgrown
// every snapshot that existed when it began.
func (c *Copies) Advanced(id node.ID, received int) bool {
	state := c.servers[id]
	if state.received == 0 {
		state.limit = c.maxSize
	}
	received = min(received, state.limit)
	advanced := received > state.received
	switch {
	case advanced:
	case received < state.received && state.restarts < maxCopyRestarts:
		state.restarts++
		state.limit = c.maxSize
	default:
		return false
	}
	state.received = received
	if c.servers == nil {
		c.servers = make(map[node.ID]snapshotCopy)
	}
	c.servers[id] = state
	return advanced
}

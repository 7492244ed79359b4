package sim

import (
	"quorumlab/node"
)

// diskCondition is the combined effect of all active faults on a machine's disk.
type diskCondition struct {
	syncTime    []slowSync // one entry for each active SlowDisk fault
	full        bool
	readError   float64
	writeError  float64
	syncError   float64 // probability that a sync fails and leaves its writes pending
	syncForgets bool    // syncs fail, and their writes are discarded
	syncLies    bool
	lostWrite   float64
	misdirected float64
	// probability of a lost write that takes effect only once later data is durable too; see
	// LostWrite.Settled
	lostWriteLater   float64
	misdirectedLater float64
	stale            []string // files that keep their old contents when they are replaced
	wiped            bool     // the disk will be erased when the fault ends
}

// slowSync is the effect of one fault on the duration of a sync.
type slowSync struct {
	extra  Distribution
	factor float64
	seed   uint64 // seeds the fault's random delays
}

// Stream purposes for disk faults, in addition to those in stream.go. Each random decision is
// derived from the index of the disk operation, so it doesn't depend on how many other random
// numbers were generated.
const (
	purposeReadError = iota + 100
	purposeWriteError
	purposeSyncError
	purposeSlowDisk
	purposeLostWrite
	purposeMisdirectedWrite
)

// draw returns the random stream for the given purpose and disk operation.
func (d *disk) draw(purpose, number, part uint64) stream {
	return streamOf(d.machine.world.config.Seed, purpose, uint64(d.machine.id), number, part)
}

// syncTime returns the duration of a sync, in nanoseconds.
func (d *disk) syncTime(sync *pendingSync) int64 {
	took := sync.baseline
	for _, slow := range sync.slowedBy {
		s := d.draw(purposeSlowDisk, uint64(sync.number), slow.seed)
		took = bounded(float64(float64(took)*slow.factor) + float64(slow.extra.sample(&s)))
	}
	return int64(took)
}

// readError counts a read operation, and returns an error if a fault causes it to fail.
func (d *disk) readError() error {
	d.reads++
	p := d.machine.condition.disk.readError
	if p == 0 {
		return nil
	}
	if s := d.draw(purposeReadError, d.reads, 0); !s.chance(p) {
		return nil
	}
	d.machine.world.stats.DiskErrors++
	d.blame(func(c *diskCondition) bool { return c.readError > 0 })
	return node.ErrIO
}

// effectOnSpace indicates whether a write needs free disk space.
type effectOnSpace bool

const (
	grows   effectOnSpace = true
	shrinks effectOnSpace = false
)

// outcome is the result of a write.
type outcome struct {
	err     error
	nothing bool // the write has no effect
	bytes   int  // number of bytes that an append actually writes; ignored if the write has no effect
}

// outcomeOf determines the result of writing size bytes. A write that fails with an I/O error may
// have no effect, may take full effect or, if it is an append, may be partially written.
func (d *disk) outcomeOf(size int, space effectOnSpace) outcome {
	if !d.machine.up {
		return outcome{err: node.ErrIO, nothing: true}
	}
	d.writes++
	c := &d.machine.condition.disk
	if c.full && space == grows {
		d.machine.world.stats.DiskErrors++
		d.blame(func(c *diskCondition) bool { return c.full })
		return outcome{err: node.ErrNoSpace, nothing: true}
	}
	if c.writeError > 0 {
		if s := d.draw(purposeWriteError, d.writes, 0); s.chance(c.writeError) {
			d.machine.world.stats.DiskErrors++
			d.blame(func(c *diskCondition) bool { return c.writeError > 0 })
			return outcome{err: node.ErrIO, nothing: s.chance(0.5), bytes: s.below(size + 1)}
		}
	}
	return outcome{bytes: size}
}

// syncOutcome describes what a sync reports and what happens to its writes.
type syncOutcome uint8

const (
	syncPersists syncOutcome = iota // reports success, and the writes become durable
	syncFails                       // reports an error, and the writes remain pending
	syncForgets                     // reports an error, and the writes are discarded
	syncLies                        // reports success, but the writes remain pending
	syncCorrupts                    // reports success, but sectors may be lost or misdirected
)

// syncOutcomeOf determines the outcome of a completing sync under the active faults.
func (d *disk) syncOutcomeOf(done pendingSync) syncOutcome {
	c := &d.machine.condition.disk
	stats := &d.machine.world.stats
	if c.syncForgets {
		stats.DiskErrors++
		d.blame(func(c *diskCondition) bool { return c.syncForgets })
		return syncForgets
	}
	if c.syncError > 0 {
		if s := d.draw(purposeSyncError, uint64(done.number), 0); s.chance(c.syncError) {
			stats.DiskErrors++
			d.blame(func(c *diskCondition) bool { return c.syncError > 0 })
			return syncFails
		}
	}
	switch {
	case c.syncLies:
		if done.covers > 0 {
			d.blame(func(c *diskCondition) bool { return c.syncLies })
			d.countCorruption()
		}
		return syncLies
	case c.lostWrite > 0 || c.misdirected > 0 || c.lostWriteLater > 0 || c.misdirectedLater > 0 || len(c.stale) > 0:
		return syncCorrupts
	}
	return syncPersists
}

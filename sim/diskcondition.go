package sim

import (
	"quorumlab/node"
)

// diskCondition is the current condition of a machine's disk, according to the active
// faults.
type diskCondition struct {
	syncTime         []slowSync // for each fault that slows syncs down
	full             bool
	readError        float64
	writeError       float64
	syncError        float64 // the covered writes stay pending
	syncForgets      bool    // fails, and treats the covered writes as written
	syncLies         bool
	lostWrite        float64
	misdirected      float64
	lostWriteLater   float64 // of settled data
	misdirectedLater float64
	stale            []string // files that keep their old version when they are replaced
	wiped            bool     // emptied when the fault ends
}

// slowSync is the effect of one fault on the duration of a sync.
type slowSync struct {
	extra  Distribution
	factor float64
	seed   uint64 // for the random numbers of the fault
}

// Purposes of random numbers for disk faults, in addition to those in stream.go. Each
// number is drawn by the index of the operation that it decides, so no number depends
// on whether another was drawn.
const (
	purposeReadError = iota + 100
	purposeWriteError
	purposeSyncError
	purposeSlowDisk
	purposeLostWrite
	purposeMisdirectedWrite
)

// draw returns the random numbers for one purpose and one operation.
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

// readError returns an error if the current read fails.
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
	return node.ErrIO
}

// effectOnSpace tells whether a write needs space.
type effectOnSpace bool

const (
	grows   effectOnSpace = true
	shrinks effectOnSpace = false
)

// outcome is the result of a write.
type outcome struct {
	err     error
	nothing bool // the write has no effect
	bytes   int  // otherwise: how many bytes of an append are written
}

// outcomeOf decides the result of a write of the given size. After a device error, the
// write has no effect, or part of an append is written, or the whole write takes
// effect.
func (d *disk) outcomeOf(size int, space effectOnSpace) outcome {
	if !d.machine.up {
		return outcome{err: node.ErrIO, nothing: true}
	}
	d.writes++
	c := &d.machine.condition.disk
	if c.full && space == grows {
		d.machine.world.stats.DiskErrors++
		return outcome{err: node.ErrNoSpace, nothing: true}
	}
	if c.writeError > 0 {
		if s := d.draw(purposeWriteError, d.writes, 0); s.chance(c.writeError) {
			d.machine.world.stats.DiskErrors++
			return outcome{err: node.ErrIO, nothing: s.chance(0.5), bytes: s.below(size + 1)}
		}
	}
	return outcome{bytes: size}
}

// syncOutcome is the result of a sync.
type syncOutcome uint8

const (
	syncPersists syncOutcome = iota // success
	syncFails                       // reports an error; the covered writes stay pending
	syncForgets                     // reports an error; the covered writes count as written
	syncLies                        // reports success; the covered writes stay pending
	syncCorrupts                    // reports success; some sectors are lost or in the wrong place
)

// syncOutcomeOf decides the result of a sync that completes.
func (d *disk) syncOutcomeOf(done pendingSync) syncOutcome {
	c := &d.machine.condition.disk
	stats := &d.machine.world.stats
	if c.syncForgets {
		stats.DiskErrors++
		return syncForgets
	}
	if c.syncError > 0 {
		if s := d.draw(purposeSyncError, uint64(done.number), 0); s.chance(c.syncError) {
			stats.DiskErrors++
			return syncFails
		}
	}
	switch {
	case c.syncLies:
		if done.covers > 0 {
			d.countCorruption()
		}
		return syncLies
	case c.lostWrite > 0 || c.misdirected > 0 || c.lostWriteLater > 0 || c.misdirectedLater > 0 || len(c.stale) > 0:
		return syncCorrupts
	}
	return syncPersists
}

package sim

import (
	"fmt"
	"io/fs"
	"maps"
	"slices"
	"time"

	"quorumlab/node"
)

// DiskTiming specifies the speed and sector size of the simulated disks. With the zero value, disk
// operations take no time, but a crash can still lose unsynced data.
type DiskTiming struct {
	// Sync is the duration of a single sync. Each disk performs its syncs sequentially.
	Sync Distribution
	// ReadRate is the number of bytes per second that a machine reads when it boots after a crash.
	// The handler starts only after all files have been read. If zero, reading takes no time.
	ReadRate int
	// SectorSize is the size of a sector in bytes. Sector writes are atomic. If zero, it defaults
	// to 512.
	SectorSize int
}

func (t DiskTiming) validate() error {
	switch {
	case t.ReadRate < 0:
		return fmt.Errorf("read rate: %d is negative", t.ReadRate)
	case t.SectorSize < 0:
		return fmt.Errorf("sector size: %d is negative", t.SectorSize)
	}
	return named("sync", t.Sync.Validate())
}

// disk models a machine's storage device together with the operating system's cache. A write
// updates the cache, which serves all reads, and is added to the list of pending writes. A sync
// makes all earlier pending writes durable by storing them on the device. After a crash, the cache
// is reloaded from the device. Corruption on the device therefore becomes visible only after a
// crash, and a process that merely exits and restarts sees everything that it wrote.
//
// Four rules determine which pending writes survive a crash:
//
//   - Creating, replacing, truncating and removing files are journalled operations. A prefix of
//     these operations survives, in their original order.
//   - Appended data is written one sector at a time, in any order. Within each sector, a prefix of
//     the appends survives.
//   - If the creation, replacement or removal of a file is lost, all data appended to that file
//     afterwards is lost too, because no directory entry refers to it.
//   - If bytes are lost but later bytes survive, the lost range keeps its previous contents, or
//     reads as zeros if it was beyond the end of the file. In particular, old data reappears if a
//     truncation is lost.
type disk struct {
	machine    *machine
	sectorSize int
	random     stream // source of random sync durations
	files      map[string]*file
	retired    map[string]bool // names of deleted files that are no longer in files
	recent     *file           // caches the most recently accessed file
	pending    []write
	lied       bool // some pending writes were falsely reported as synced
	syncs      []pendingSync
	last       node.Sync
	idleAt     int64  // time at which the device will have completed all requested syncs
	generation uint64 // incremented to invalidate the completion events that are already scheduled for syncs
	cold       bool   // the cache must be reloaded because the machine crashed
	mountedAt  int64  // last time that the cache was reloaded after a crash, or zero
	damaged    bool   // see World.DiskDamaged

	reads, writes uint64    // operation counts, which seed the random I/O errors
	reported      node.Sync // last sync whose success was reported to the process
}

// write is a file operation that is not yet durable.
type write struct {
	kind    writeKind
	file    *file
	offset  int       // offset of the appended data, or the new size for a truncation
	data    []byte    // immutable, because cached contents are never overwritten in place
	after   node.Sync // for appends: the last sync that the process knew to have succeeded when it made this write
	content content   // the file's content after the write
}

type writeKind uint8

const (
	appended writeKind = iota
	created
	replaced
	truncated
	removed
)

// pendingSync is a sync that has not completed yet. It covers a prefix of the disk's pending
// writes.
type pendingSync struct {
	number node.Sync
	covers int

	begins   int64         // start time, once the device has completed all earlier syncs
	baseline time.Duration // duration in the absence of faults
	slowedBy []slowSync
}

func newDisk(m *machine) disk {
	d := disk{
		machine:    m,
		sectorSize: m.world.config.Disk.SectorSize,
		random:     streamOf(m.world.config.Seed, purposeDisk, uint64(m.id)),
		files:      make(map[string]*file),
	}
	if d.sectorSize == 0 {
		d.sectorSize = 512
	}
	return d
}

// names returns the sorted names of all files, including some that have been deleted.
func (d *disk) names() []string { return slices.Sorted(maps.Keys(d.files)) }

// file returns the record for the named file, creating the record if necessary. The file itself may
// not exist.
func (d *disk) file(name string) *file {
	if d.recent != nil && d.recent.name == name {
		return d.recent
	}
	f := d.files[name]
	if f == nil {
		f = &file{name: name}
		d.files[name] = f
	}
	d.recent = f
	return f
}

// Read implements node.Disk.
func (d *disk) Read(name string) ([]byte, error) {
	if err := d.readError(); err != nil {
		return nil, err
	}
	f := d.files[name]
	if f == nil || !f.exists {
		return nil, fs.ErrNotExist
	}
	data := f.content.bytes()
	if w := d.machine.world; w.fileRead != nil {
		w.fileRead(d.machine.id, data)
	}
	return data, nil
}

// List implements node.Disk.
func (d *disk) List() ([]string, error) {
	if err := d.readError(); err != nil {
		return nil, err
	}
	var names []string
	for _, name := range d.names() {
		if d.files[name].exists {
			names = append(names, name)
		}
	}
	return names, nil
}

// Append implements node.Disk.
func (d *disk) Append(name string, data []byte) error {
	outcome := d.outcomeOf(len(data), grows)
	if outcome.nothing {
		return outcome.err
	}
	f := d.file(name)
	if !f.exists {
		f.exists = true
		f.content = content{}
		d.pending = append(d.pending, write{kind: created, file: f})
	}
	// Construct the write in place, because copying the struct would dominate the cost of Append.
	d.pending = append(d.pending, write{})
	p := &d.pending[len(d.pending)-1]
	p.kind = appended
	p.file = f
	p.offset = f.content.size
	p.after = d.reported
	p.data = f.content.append(data[:outcome.bytes])
	p.content.blocks, p.content.size = f.content.blocks, f.content.size
	return outcome.err
}

// Replace implements node.Disk.
func (d *disk) Replace(name string, data []byte) error {
	outcome := d.outcomeOf(len(data), grows)
	if outcome.nothing {
		return outcome.err
	}
	f := d.file(name)
	f.exists = true
	data = slices.Clone(data)
	f.content = contentOf(data)
	d.pending = append(d.pending, write{kind: replaced, file: f, data: data, content: f.content})
	return outcome.err
}

// Truncate implements node.Disk.
func (d *disk) Truncate(name string, size int) error {
	outcome := d.outcomeOf(0, shrinks)
	f := d.files[name]
	switch {
	case outcome.nothing:
		return outcome.err
	case f == nil || !f.exists:
		return fs.ErrNotExist
	case size >= f.content.size:
		return outcome.err
	}
	// cut limits the slice's capacity, so later appends can't overwrite data that pending writes
	// refer to
	f.content = f.content.cut(size)
	d.pending = append(d.pending, write{kind: truncated, file: f, offset: size})
	return outcome.err
}

// Remove implements node.Disk.
func (d *disk) Remove(name string) error {
	outcome := d.outcomeOf(0, shrinks)
	f := d.files[name]
	switch {
	case outcome.nothing:
		return outcome.err
	case f == nil || !f.exists:
		return fs.ErrNotExist
	}
	f.exists = false
	f.content = content{}
	d.pending = append(d.pending, write{kind: removed, file: f})
	return outcome.err
}

// Sync implements node.Disk.
func (d *disk) Sync() node.Sync {
	if !d.machine.up {
		return 0
	}
	w := d.machine.world
	d.last++
	if w.causes != nil {
		w.causes.SyncBegun(d.machine.id, d.last)
	}
	if len(d.machine.condition.disk.syncTime) > 0 {
		d.blame(func(c *diskCondition) bool { return len(c.syncTime) > 0 })
	}
	d.syncs = append(d.syncs, pendingSync{
		number:   d.last,
		covers:   len(d.pending),
		begins:   max(d.idleAt, w.now),
		baseline: w.config.Disk.Sync.sample(&d.random),
		slowedBy: d.machine.condition.disk.syncTime,
	})
	d.scheduleSync(&d.syncs[len(d.syncs)-1])
	return d.last
}

// scheduleSync schedules the completion of a sync, which becomes the last one in the device's
// queue.
func (d *disk) scheduleSync(sync *pendingSync) {
	d.idleAt = max(sync.begins+d.syncTime(sync), d.machine.world.now)
	d.machine.schedule(d.idleAt, syncDone).number = d.generation
}

// finish completes the oldest pending sync and, unless a fault prevents it, makes the writes that
// it covers durable. Syncs always complete in the order in which they were started. A syncDone
// event does not identify its sync, because events that occur at the same instant may be shuffled.
func (d *disk) finish() (node.Sync, error) {
	done := d.syncs[0]
	d.syncs = append(d.syncs[:0], d.syncs[1:]...)
	fate := d.syncOutcomeOf(done)
	switch fate {
	case syncFails: // the writes remain pending
	case syncLies: // the writes remain pending, although the sync reports success
		d.lied = d.lied || done.covers > 0
	default:
		d.lied = false
		for i := range d.pending[:done.covers] {
			p := &d.pending[i]
			switch fate {
			case syncForgets:
				p.file.forget(p)
			case syncCorrupts:
				d.persistWithFaults(*p, done.number, i)
			default:
				p.file.persist(p)
				d.settle(p, done.number)
			}
		}
		d.removePending(done.covers)
	}
	if fate == syncFails || fate == syncForgets {
		return done.number, node.ErrIO
	}
	return done.number, nil
}

// removePending removes the given number of writes from the front of the pending list. In the
// common case, this empties the list.
func (d *disk) removePending(writes int) {
	rest := copy(d.pending, d.pending[writes:])
	clear(d.pending[rest:])
	d.pending = d.pending[:rest]
	for i := range d.syncs {
		d.syncs[i].covers -= writes
	}
}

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

// apply returns the slowed duration of a sync, given a value from s.extra.
func (s slowSync) apply(took, extra time.Duration) time.Duration {
	return bounded(float64(float64(took)*s.factor) + float64(extra))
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
		took = slow.apply(took, slow.extra.sample(&s))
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

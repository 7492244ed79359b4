package sim

import (
	"fmt"
	"io/fs"
	"maps"
	"slices"
	"time"

	"quorumlab/node"
)

// DiskTiming describes the speed and the sector size of disks. The zero value is a disk
// that takes no time, but still loses unsynced data in a crash.
type DiskTiming struct {
	// Sync is the duration of one sync. A disk completes them one after the other.
	Sync Distribution
	// ReadRate is the number of bytes per second that a machine reads when it boots
	// after a crash. Its handler starts after all files have been read. Zero means that
	// reading takes no time.
	ReadRate int
	// SectorSize is the number of bytes in a sector. A sector is written completely or
	// not at all. Zero means 512.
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

// disk is a machine's disk, including the operating system's cache. A write changes the
// cache, from which the process reads, and is added to the pending writes. A sync makes
// all earlier pending writes durable, which means that they are on the device. The boot
// after a crash fills the cache from the device. Damage on the device is therefore
// visible only after a crash, and a process that exits without a crash of its machine
// finds everything that it had written.
//
// A crash keeps some of the pending writes, by four rules:
//
//   - Creating, replacing, truncating and removing files goes through the file system's
//     journal. A prefix of these operations survives, in their original order.
//   - Appended bytes are written sector by sector, in any order. For each sector, a
//     prefix of the appends survives.
//   - If the creation, replacement or removal of a file is lost, so is everything that
//     was appended afterwards, because no name refers to it.
//   - Lost bytes before surviving ones read as before the write, or as zeros if they
//     were beyond the end of the file. In particular, bytes reappear if a truncation is
//     lost.
type disk struct {
	machine    *machine
	sectorSize int
	random     stream // durations of syncs
	files      map[string]*file
	recent     *file // the file of the last access, which is usually the next one too
	pending    []write
	lied       bool // some of them were reported as synced
	syncs      []pendingSync
	last       node.Sync
	idleAt     int64  // when the device has completed all syncs requested so far
	generation uint64 // of the events that end syncs; earlier ones are ignored
	cold       bool   // the cache is empty after a crash
	damaged    bool   // by a current or earlier fault

	reads, writes uint64    // number so far, from which their errors are drawn
	reported      node.Sync // the last one that the process knows to have succeeded
}

// write is a change that is not yet durable.
type write struct {
	kind    writeKind
	file    *file
	offset  int       // of appended bytes; for a truncation, the new size
	data    []byte    // never changes, because contents are cut but not overwritten
	after   node.Sync // for an append: the last successful sync that the process knew of
	content content   // of the file after the write
}

type writeKind uint8

const (
	appended writeKind = iota
	created
	replaced
	truncated
	removed
)

// pendingSync is a sync in progress. It covers the oldest pending writes.
type pendingSync struct {
	number node.Sync
	covers int

	begins   int64         // when the device has completed the earlier ones
	baseline time.Duration // how long it takes without faults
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

// names returns the names of all files that have ever existed, sorted.
func (d *disk) names() []string { return slices.Sorted(maps.Keys(d.files)) }

// file returns the file with the given name, which need not exist on the disk.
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
	return f.content.bytes(), nil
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
	// The write is created in its place, because copying it would take longer than everything else here.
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
	f.content = f.content.cut(size) // later appends don't overwrite pending data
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

// scheduleSync schedules the end of the device's last sync.
func (d *disk) scheduleSync(sync *pendingSync) {
	d.idleAt = max(sync.begins+d.syncTime(sync), d.machine.world.now)
	d.machine.schedule(d.idleAt, syncDone).number = d.generation
}

// finish completes the oldest sync in progress. It makes the covered writes durable
// unless a fault prevents this. Syncs complete in the order in which they were started.
// If several complete at the same instant, their events may be shuffled, so the event
// doesn't say which sync it is.
func (d *disk) finish() (node.Sync, error) {
	done := d.syncs[0]
	d.syncs = append(d.syncs[:0], d.syncs[1:]...)
	fate := d.syncOutcomeOf(done)
	switch fate {
	case syncFails: // the covered writes stay pending
	case syncLies: // here too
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

// removePending removes the oldest pending writes, usually all.
func (d *disk) removePending(writes int) {
	rest := copy(d.pending, d.pending[writes:])
	clear(d.pending[rest:])
	d.pending = d.pending[:rest]
	for i := range d.syncs {
		d.syncs[i].covers -= writes
	}
}

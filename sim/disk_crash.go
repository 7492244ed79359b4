package sim

import (
	"encoding/binary"
	"fmt"
	"iter"
	"maps"
	"slices"

	"quorumlab/node"
)

// abandon cancels the pending syncs of a process that exits while its machine stays up. All written
// data remains in the operating system's cache.
func (d *disk) abandon() {
	d.syncs = d.syncs[:0]
}

// crash discards a random subset of the pending writes, following the rules documented on the disk
// type, and returns the number of bytes lost.
func (d *disk) crash(incarnation uint32) (lost int) {
	s := streamOf(d.machine.world.config.Seed, purposeCrash, uint64(d.machine.id), uint64(incarnation))
	keep := [...]float64{0, 0.5, 1}[s.below(3)] // probability that each write survives
	return d.lose(func() bool { return s.chance(keep) })
}

// lose simulates a crash and invalidates the cache. It calls survives to decide whether to keep
// each pending write that is eligible to survive, and returns the number of bytes lost.
func (d *disk) lose(survives func() bool) (lost int) {
	journal := true
	stuck := make(map[sector]bool)
	for i := range d.pending {
		p := &d.pending[i]
		if p.kind != appended {
			journal = journal && survives()
			if journal {
				p.file.persist(p)
			} else {
				p.file.forget(p)
				lost += len(p.data)
			}
			continue
		}
		for piece := range p.sectors(d.sectorSize) {
			at := sector{p.file, piece.offset / d.sectorSize}
			if p.file.orphaned || stuck[at] || !survives() {
				stuck[at] = true
				lost += len(piece.data)
				continue
			}
			p.file.overwrite(piece.offset, piece.data)
		}
	}
	d.pending, d.syncs = nil, nil
	d.idleAt = 0
	d.cold = true
	return lost
}

// mount reloads the cache from the device if the machine has crashed, and returns the time that
// this takes.
func (d *disk) mount() (nanoseconds int64) {
	if !d.cold {
		return 0
	}
	d.cold = false
	d.mountedAt = d.machine.world.now
	size := 0
	for _, name := range d.names() {
		f := d.files[name]
		f.exists, f.orphaned = f.onDisk, false
		f.content = contentOf(f.bytes())
		f.hold(f.content)
		size += f.content.size
		if f.isBlank() {
			d.retire(name)
		}
	}
	if rate := d.machine.world.config.Disk.ReadRate; rate > 0 {
		return int64(bounded(float64(size) / float64(rate) * 1e9))
	}
	return 0
}

// retire drops the record of a deleted file. A log creates a file on every boot, so the records would
// otherwise make each boot slower than the last.
func (d *disk) retire(name string) {
	if d.retired == nil {
		d.retired = make(map[string]bool)
	}
	d.retired[name] = true
	delete(d.files, name)
	d.recent = nil
}

// wipe erases the disk. The machine must be down.
func (d *disk) wipe() {
	d.files, d.retired, d.recent = make(map[string]*file), nil, nil
	d.pending, d.syncs = nil, nil
	d.damaged = true
}

// maxCrashStates is the maximum number of crash outcomes that CrashStates enumerates.
const maxCrashStates = 1 << 16

// CrashStates returns an iterator over every state in which a crash at the current time could leave
// a machine's disk. Each state maps file names to contents and is yielded once. The first state
// contains only the data that is already durable, and the last contains everything that was
// written. CrashStates does not modify the world, and the world must not be modified during
// iteration. The caller may retain the contents.
//
// The iterator panics if there are more than 65,536 combinations of surviving writes. If appended
// data is pending in n sectors, there are 2^n combinations, or more if a sector has multiple
// pending appends.
func (w *World) CrashStates(id node.ID) iter.Seq[map[string][]byte] {
	m := w.known(id)
	return func(yield func(map[string][]byte) bool) {
		seen := make(map[string]bool)
		tried := 0
		explore(func(choose func() bool) bool {
			tried++
			if tried > maxCrashStates {
				panic(fmt.Sprintf("sim: more than %d possible crash states for %s", maxCrashStates, Name(id)))
			}
			d := m.disk.clone()
			d.lose(choose)
			state := d.durableFiles()
			key := keyOf(state)
			if seen[key] {
				return true
			}
			seen[key] = true
			return yield(state)
		})
	}
}

// keyOf encodes a set of files as a string. Two sets have the same key if and only if they are
// equal.
func keyOf(files map[string][]byte) string {
	var key []byte
	for _, name := range slices.Sorted(maps.Keys(files)) {
		for _, part := range [][]byte{[]byte(name), files[name]} {
			key = append(binary.AppendUvarint(key, uint64(len(part))), part...)
		}
	}
	return string(key)
}

// LoadDisk replaces the contents of a machine's disk with the given files, such as a state from
// [World.CrashStates]. It panics if the machine is running or booting.
func (w *World) LoadDisk(id node.ID, files map[string][]byte) {
	m := w.known(id)
	if m.up || m.booting {
		panic(fmt.Sprintf("sim: LoadDisk: %s is running", Name(id)))
	}
	m.disk.wipe()
	for _, name := range slices.Sorted(maps.Keys(files)) {
		f := m.disk.file(name)
		f.onDisk = true
		f.hold(contentOf(slices.Clone(files[name])))
	}
	m.disk.cold = true
}

// explore performs a depth-first search over binary choices. It calls try once for every possible
// sequence of results from choose, trying false before true, and stops early if try returns false.
func explore(try func(choose func() bool) bool) {
	var choices []bool
	for {
		used := 0
		more := try(func() bool {
			if used == len(choices) {
				choices = append(choices, false)
			}
			used++
			return choices[used-1]
		})
		for len(choices) > 0 && choices[len(choices)-1] {
			choices = choices[:len(choices)-1]
		}
		if !more || len(choices) == 0 {
			return
		}
		choices[len(choices)-1] = true
	}
}

// clone returns a copy of the disk on which a crash can be simulated without affecting the
// original.
func (d *disk) clone() *disk {
	c := &disk{machine: d.machine, sectorSize: d.sectorSize, files: make(map[string]*file, len(d.files))}
	for _, name := range d.names() {
		f := *d.files[name]
		f.durable, f.owned = slices.Clone(f.bytes()), true
		c.files[name] = &f
	}
	for _, p := range d.pending {
		p.file = c.files[p.file.name]
		c.pending = append(c.pending, p)
	}
	return c
}

// durableFiles returns a copy of the files that are stored on the device, keyed by name.
func (d *disk) durableFiles() map[string][]byte {
	files := make(map[string][]byte)
	for _, name := range d.names() {
		if f := d.files[name]; f.onDisk {
			files[name] = append([]byte{}, f.bytes()...)
		}
	}
	return files
}

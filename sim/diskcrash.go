package sim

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
	}
	if rate := d.machine.world.config.Disk.ReadRate; rate > 0 {
		return int64(bounded(float64(size) / float64(rate) * 1e9))
	}
	return 0
}

// wipe erases the disk. The machine must be down.
func (d *disk) wipe() {
	d.files, d.recent = make(map[string]*file), nil
	d.pending, d.syncs = nil, nil
	d.damaged = true
}

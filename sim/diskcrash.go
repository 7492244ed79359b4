package sim

// abandon ends the use of the disk by a process that exits without a crash of its
// machine. The operating system keeps everything that was written.
func (d *disk) abandon() {
	d.syncs = d.syncs[:0]
}

// crash loses some of the pending writes, as the rules of disk allow, and returns the
// number of lost bytes. The choice depends on the seed.
func (d *disk) crash(incarnation uint32) (lost int) {
	s := streamOf(d.machine.world.config.Seed, purposeCrash, uint64(d.machine.id), uint64(incarnation))
	keep := [...]float64{0, 0.5, 1}[s.below(3)] // keep nothing, some or everything
	return d.lose(func() bool { return s.chance(keep) })
}

// lose crashes the disk. It calls survives for each pending write that can survive, and
// empties the cache.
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

// mount fills the cache if it is empty after a crash. It returns how long this takes.
func (d *disk) mount() (nanoseconds int64) {
	if !d.cold {
		return 0
	}
	d.cold = false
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

// wipe empties the disk of a machine that is down.
func (d *disk) wipe() {
	d.files, d.recent = make(map[string]*file), nil
	d.pending, d.syncs = nil, nil
	d.damaged = true
}

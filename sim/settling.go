package sim

import "quorumlab/node"

// settling tracks which part of a file is settled. Bytes are settled when the process
// knew that they were durable, then appended more, and the appended data is durable
// too. If settled bytes are damaged, a reader can tell from the following data that
// they existed.
type settling struct {
	first, end int      // the range of settled bytes
	growth     []growth // durable but not yet settled, oldest first
	corruption []latentCorruption
}

// growth means that a sync has made a file durable up to end.
type growth struct {
	end int
	by  node.Sync
}

// latentCorruption is damage that takes effect when its place is settled.
type latentCorruption struct {
	offset int
	before []byte // the old bytes, which reappear
	moved  []byte // the sector that was written to a wrong place; nil if it was lost
	random stream // for the random choice of the wrong place
}

// settle updates which bytes are settled after a sync has correctly made a write
// durable.
func (d *disk) settle(p *write, by node.Sync) {
	if p.kind != appended || p.file.orphaned {
		return
	}
	s := &p.file.settling
	end := p.offset + len(p.data)
	if n := len(s.growth); n > 0 && s.growth[n-1].by == by {
		s.growth[n-1].end = end
	} else {
		s.growth = append(s.growth, growth{end, by})
	}
	known := 0
	for known < len(s.growth) && s.growth[known].by <= p.after {
		s.end = s.growth[known].end
		known++
	}
	if known > 0 {
		s.growth = append(s.growth[:0], s.growth[known:]...)
		d.corruptSettled(p.file)
	}
}

// corruptSettled applies latent damage whose place is now settled.
func (d *disk) corruptSettled(f *file) {
	s := &f.settling
	for len(s.corruption) > 0 && s.corruption[0].offset+len(s.corruption[0].before) <= s.end {
		corruption := s.corruption[0]
		s.corruption = s.corruption[1:]
		d.countCorruption()
		f.own()
		copy(f.durable[corruption.offset:], corruption.before)
		if corruption.moved == nil {
			continue
		}
		candidates := d.settledSectors(sector{f, corruption.offset / d.sectorSize})
		if len(candidates) > 0 {
			to := candidates[corruption.random.below(len(candidates))]
			to.file.own()
			copy(to.file.durable[to.number*d.sectorSize:], corruption.moved)
		}
	}
}

// settledSectors lists all completely settled sectors except one.
func (d *disk) settledSectors(but sector) (all []sector) {
	for _, name := range d.names() {
		f := d.files[name]
		first := (f.settling.first + d.sectorSize - 1) / d.sectorSize
		for number := first; (number+1)*d.sectorSize <= f.settling.end; number++ {
			if at := (sector{f, number}); at != but {
				all = append(all, at)
			}
		}
	}
	return all
}

// onlySettled returns the part of a fault's description that limits it to settled data.
func onlySettled(only bool) string {
	if only {
		return ", where it is settled"
	}
	return ""
}

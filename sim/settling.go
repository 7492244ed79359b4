package sim

import "quorumlab/node"

// settling tracks which bytes of a file are settled. Bytes become settled once the process has
// learned that they are durable, has then appended more data, and that data has become durable too.
// If settled bytes are corrupted, a reader can tell from the data that follows them that they were
// once complete.
type settling struct {
	first, end int      // the range of settled bytes
	growth     []growth // appended ranges that are durable but not yet followed by later durable data, oldest first
	corruption []latentCorruption
}

// growth records that a sync made a file durable up to the offset end.
type growth struct {
	end int
	by  node.Sync
}

// latentCorruption is a lost or misdirected write that takes effect only once later data in the
// same file has become durable; see LostWrite.Settled.
type latentCorruption struct {
	offset int
	before []byte // previous contents, which reappear
	moved  []byte // contents of the misdirected sector; nil for a lost write
	random stream // used to choose the sector that is overwritten
}

// settle is called after a sync has made an append durable without corruption. It marks as settled
// the earlier data that the process knew to be durable when it made that append, which exposes that
// data to faults that corrupt only settled data.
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

// corruptSettled applies the deferred lost and misdirected writes whose bytes are now followed by
// later durable data.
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

// settledSectors returns every sector on the disk, except the given one, whose data is all followed
// by later durable data; see LostWrite.Settled.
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

// onlySettled returns the suffix that a fault's description uses if its Settled option is set, or
// "" if only is false.
func onlySettled(only bool) string {
	if only {
		return " (settled data only)"
	}
	return ""
}

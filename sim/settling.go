package sim

import "quorumlab/node"

// settling tracks which bytes of a file are settled. Bytes become settled once the process has
// learned that they are durable, has then appended more data, and that data has become durable too.
// If settled bytes are corrupted, a reader can tell from the data that follows them that they were
// once complete.
type settling struct {
	first, end int      // the range of settled bytes
	growth     []growth // appended ranges that are durable but have not settled yet, oldest first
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

// settle extends a file's settled range, which is the data that faults with the Settled option may
// corrupt. It is called after a sync has made the append p durable without corruption. Earlier data
// becomes settled if the process knew it to be durable when it made that append.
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

// corruptSettled applies a file's deferred lost and misdirected writes. Each takes effect only once
// all of its bytes have settled; see LostWrite.Settled.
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

// settledSectors returns the sectors that a deferred misdirected write may overwrite. These are all
// sectors on the disk that contain only settled data (see LostWrite.Settled), except the given one.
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

package sim

import "iter"

// sector identifies one sector of a file.
type sector struct {
	file   *file
	number int
}

// sectors splits the data of a write at sector boundaries.
func (w write) sectors(size int) iter.Seq[write] {
	return func(yield func(write) bool) {
		offset, data := w.offset, w.data
		for len(data) > 0 {
			n := min(len(data), size-offset%size)
			if !yield(write{kind: w.kind, file: w.file, offset: offset, data: data[:n], after: w.after}) {
				return
			}
			offset, data = offset+n, data[n:]
		}
	}
}

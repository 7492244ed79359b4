package rsm

import "slices"

// Piecewise is implemented by state machines whose state is too large to copy for every snapshot.
type Piecewise interface {
	// SnapshotPieces returns the same bytes as Snapshot, split into immutable pieces. A piece that
	// has not changed since an earlier call is returned as the identical slice, so a caller that
	// has already stored it can skip it.
	SnapshotPieces() [][]byte
}

// Pieces is a byte sequence that is stored as multiple slices.
type Pieces [][]byte

// Len returns the total number of bytes in all pieces.
func (p Pieces) Len() int {
	n := 0
	for _, b := range p {
		n += len(b)
	}
	return n
}

// Slice returns the bytes from offset up to end, which must be within bounds. If the range lies
// within a single piece, the result shares that piece's memory.
func (p Pieces) Slice(offset, end int) []byte {
	var joined []byte
	for _, b := range p {
		if offset < len(b) && joined == nil && end <= len(b) {
			return b[max(offset, 0):end:end]
		}
		if offset < len(b) {
			joined = append(joined, b[max(offset, 0):min(end, len(b))]...)
		}
		offset -= len(b)
		end -= len(b)
		if end <= 0 {
			break
		}
	}
	return joined
}

// Whole returns the concatenation of all pieces. If there is only one piece, the result shares its
// memory.
func (p Pieces) Whole() []byte {
	if len(p) == 1 {
		return p[0]
	}
	return slices.Concat(p...)
}

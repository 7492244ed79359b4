package linearizability

// list is an append-only sequence stored in fixed-size blocks. Unlike a slice, it does not copy its
// contents as it grows, which halves the memory needed for millions of elements.
type list[T any] struct {
	blocks [][]T
	len    int
}

// blockSize is the number of elements per block. The first block grows on demand, and later blocks
// are allocated at full size.
const blockSize = 1 << 16

func (l *list[T]) add(v T) {
	if l.len%blockSize == 0 {
		var block []T
		if l.len > 0 {
			block = make([]T, 0, blockSize)
		}
		l.blocks = append(l.blocks, block)
	}
	last := &l.blocks[len(l.blocks)-1]
	*last = append(*last, v)
	l.len++
}

func (l *list[T]) at(i int32) *T { return &l.blocks[uint32(i)/blockSize][uint32(i)%blockSize] }

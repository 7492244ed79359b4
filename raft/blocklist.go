package raft

// blockList is a list that grows at the back and shrinks at the front, like a log. It stores its
// elements in fixed-size blocks, because a single array would have to be copied whenever it filled
// up and would retain the memory of removed elements. Elements are immutable, so slices of the list
// can be shared.
type blockList[T any] struct {
	blocks [][]T // all but the last have blockLength elements
	gone   int   // number of elements removed from the front of the first block
	length int

	lent  int   // number of leading blocks that callers may still reference
	spare [][]T // empty blocks available for reuse
}

const (
	blockLength = 1024
	maxSpare    = 100 // maximum number of blocks kept for reuse
)

func (l *blockList[T]) at(i int) *T {
	place := uint(i + l.gone) // unsigned, so that the divisions become a shift and a mask
	return &l.blocks[place/blockLength][place%blockLength]
}

func (l *blockList[T]) push(element T) {
	if n := len(l.blocks); n == 0 || len(l.blocks[n-1]) == cap(l.blocks[n-1]) {
		l.open()
	}
	b := &l.blocks[len(l.blocks)-1]
	*b = append(*b, element)
	l.length++
}

func (l *blockList[T]) add(elements []T) {
	if len(elements) == 1 {
		l.push(elements[0])
		return
	}
	for len(elements) > 0 {
		b := l.open()
		n := min(len(elements), cap(*b)-len(*b))
		*b = append(*b, elements[:n]...)
		elements = elements[n:]
		l.length += n
	}
}

// open returns the last block, after ensuring that it has capacity for another element. The first
// block starts small, because many lists stay short.
func (l *blockList[T]) open() *[]T {
	n := len(l.blocks)
	if n == 0 || len(l.blocks[n-1]) == blockLength {
		l.blocks = append(l.blocks, nil)
		n++
	}
	b := &l.blocks[n-1]
	if len(*b) == cap(*b) {
		room := blockLength
		if n == 1 {
			room = min(max(16, 2*len(*b)), blockLength)
		} else if last := len(l.spare) - 1; last >= 0 && len(*b) == 0 {
			*b, l.spare = l.spare[last], l.spare[:last]
			return b
		}
		*b = append(make([]T, 0, room), *b...)
	}
	return b
}

// slice returns elements i through j-1 as a slice that the caller may retain. The elements are
// copied only if they span multiple blocks. Appending to the result never modifies the list.
func (l *blockList[T]) slice(i, j int) []T {
	if i < j {
		l.lent = max(l.lent, (j-1+l.gone)/blockLength+1)
	}
	return l.peek(i, j)
}

// peek is like slice, but its result is only valid until the list changes.
func (l *blockList[T]) peek(i, j int) []T {
	if i == j {
		return nil
	}
	i, j = i+l.gone, j+l.gone
	first, last := i/blockLength, (j-1)/blockLength
	if first == last {
		return l.blocks[first][i%blockLength : (j-1)%blockLength+1 : (j-1)%blockLength+1]
	}
	copied := append(make([]T, 0, j-i), l.blocks[first][i%blockLength:]...)
	for _, b := range l.blocks[first+1 : last] {
		copied = append(copied, b...)
	}
	return append(copied, l.blocks[last][:(j-1)%blockLength+1]...)
}

// cut truncates the list to its first n elements. The memory of the removed elements is not reused,
// because slices returned earlier may still reference it.
func (l *blockList[T]) cut(n int) {
	if n >= l.length {
		return
	}
	l.length = n
	end := l.gone + n
	blocks := (end + blockLength - 1) / blockLength
	clear(l.blocks[blocks:])
	l.blocks = l.blocks[:blocks]
	if used := end % blockLength; used > 0 {
		b := &l.blocks[blocks-1]
		*b = (*b)[:used:used]
	}
}

// drop removes the first n elements.
func (l *blockList[T]) drop(n int) {
	l.gone += n
	l.length -= n
	empty := l.gone / blockLength
	l.gone %= blockLength
	if l.lent == 0 {
		l.keep(l.blocks[:empty])
	}
	l.lent = max(0, l.lent-empty)
	rest := copy(l.blocks, l.blocks[empty:])
	clear(l.blocks[rest:])
	l.blocks = l.blocks[:rest]
	if l.gone > 0 && l.length < blockLength {
		l.moveToFront()
	}
}

// moveToFront moves the elements of a short list to the start of a block. This lets the garbage
// collector free removed elements, which the block would otherwise keep alive, and whose commands
// may be many megabytes long.
func (l *blockList[T]) moveToFront() {
	left, old := l.peek(0, l.length), l.blocks[0]
	shared := l.lent > 0
	*l = blockList[T]{length: len(left)}
	switch {
	case len(left) == 0:
	case shared || len(old) < len(left):
		room := max(len(old), len(left)) // the list will probably grow to its old length again
		l.blocks = [][]T{append(make([]T, 0, room), left...)}
	default:
		n := copy(old, left)
		clear(old[n:])
		l.blocks = [][]T{old[:n]}
	}
}

// keep clears the given blocks and saves them for reuse.
func (l *blockList[T]) keep(blocks [][]T) {
	for _, b := range blocks {
		if cap(b) == blockLength && len(l.spare) < maxSpare {
			clear(b)
			l.spare = append(l.spare, b[:0])
		}
	}
}

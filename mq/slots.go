package mq

import (
	"iter"

	"quorumlab/internal/blob"
)

const (
	// blockSize is the number of slots that are allocated together.
	blockSize     = 8
	segmentBlocks = segmentSize / blockSize
)

// block has consecutive slots. A message never moves, so a queue may point to it.
type block [blockSize]message

func (b *block) hasLeased() bool {
	for i := range b {
		if b[i].state == leased {
			return true
		}
	}
	return false
}

// segmentSlots has the messages of a segment. It grows in blocks, because a broadcast puts a few
// messages into each of thousands of queues. The other blocks are frozen: their messages are only in
// the last encoding of the segment.
type segmentSlots struct {
	blocks [segmentBlocks]*block // nil if frozen or empty
	stored *storedBlocks         // nil if none is frozen
}

// storedBlocks is the piece of a segment, with the start of each block and the end of the last one.
type storedBlocks struct {
	piece
	first  uint64 // the first place of the segment
	starts [segmentBlocks + 1]piecePosition
}

// piecePosition is a position in the bytes of a piece, and in its long contents.
type piecePosition struct{ offset, long int32 }

// findBlocks reads where the blocks of a segment's piece begin.
func findBlocks(p piece) *storedBlocks {
	r := p.read()
	s := &storedBlocks{piece: p, first: r.number() * segmentSize}
	r.number() // of the messages
	var key string
	for number := range s.starts {
		s.starts[number] = r.position()
		for len(r.rest) > 0 && int(r.rest[0])/blockSize == number {
			r.byte()
			new(message).decode(r, &key)
		}
	}
	return s
}

// has reports whether a block has messages in the piece.
func (s *storedBlocks) has(number int) bool {
	return s != nil && s.starts[number] != s.starts[number+1]
}

// encoding returns the bytes and the long contents of a block.
func (s *storedBlocks) encoding(number int) (blob.Span, blob.List) {
	begin, end := s.starts[number], s.starts[number+1]
	return s.encoded.Span(int(begin.offset), int(end.offset-begin.offset)), s.long[begin.long:end.long]
}

func (s *storedBlocks) decode(number int, b *block) {
	r := newPieceReader(s.encoding(number))
	var key string
	for len(r.rest) > 0 {
		i := uint64(r.byte())
		msg := &b[i%blockSize]
		msg.pos = s.first + i
		msg.decode(r, &key)
	}
}

// at returns slot i. It allocates or thaws its block if necessary.
func (s *segmentSlots) at(i uint64) *message {
	number := int(i / blockSize)
	if s.blocks[number] == nil {
		s.thaw(number)
	}
	return &s.blocks[number][i%blockSize]
}

func (s *segmentSlots) thaw(number int) {
	b := new(block)
	if s.stored.has(number) {
		s.stored.decode(number, b)
	}
	s.blocks[number] = b
}

// freeze gives up the blocks without leased messages. None may have changed since it was stored.
func (s *segmentSlots) freeze() {
	for number, b := range s.blocks {
		if b != nil && !b.hasLeased() {
			s.blocks[number] = nil
		}
	}
}

func (s *segmentSlots) hasLeased() bool {
	for _, b := range s.blocks {
		if b != nil && b.hasLeased() {
			return true
		}
	}
	return false
}

// messages returns all messages in order, and thaws them on the way.
func (s *segmentSlots) messages() iter.Seq[*message] {
	return func(yield func(*message) bool) {
		for number := range s.blocks {
			if s.blocks[number] == nil && s.stored.has(number) {
				s.thaw(number)
			}
			for _, msg := range s.thawed(number) {
				if !yield(msg) {
					return
				}
			}
		}
	}
}

// thawed returns the messages of a block with the numbers of their slots, unless it is frozen.
func (s *segmentSlots) thawed(number int) iter.Seq2[int, *message] {
	return func(yield func(int, *message) bool) {
		b := s.blocks[number]
		for i := 0; b != nil && i < len(b); i++ {
			if b[i].state != absent && !yield(number*blockSize+i, &b[i]) {
				return
			}
		}
	}
}

// encode appends the messages to the head of a segment, and returns the piece. Frozen blocks stay frozen.
func (s *segmentSlots) encode(w *pieceWriter, first uint64) piece {
	next := storedBlocks{first: first}
	for number, b := range s.blocks {
		next.starts[number] = w.position()
		if b == nil && s.stored.has(number) {
			w.reuse(s.stored.encoding(number))
		}
		for i, msg := range s.thawed(number) {
			msg.encode(w, i)
		}
	}
	next.starts[segmentBlocks] = w.position()
	next.piece = w.finish()
	if s.stored == nil {
		s.stored = new(storedBlocks)
	}
	*s.stored = next
	for number := range s.blocks {
		for i, msg := range s.thawed(number) {
			msg.content = w.shared(&next.piece, i, msg.content)
		}
	}
	return next.piece
}

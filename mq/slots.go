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

// block is a fixed-size array of consecutive message slots. Messages never move within memory, so a
// queue can safely hold pointers to them.
type block [blockSize]message

func (b *block) hasLeased() bool {
	for i := range b {
		if b[i].state == leased {
			return true
		}
	}
	return false
}

// segmentSlots holds the decoded messages of a segment. Slots are allocated one block at a time,
// because a broadcast may put just a few messages into each of thousands of queues. A frozen block
// is not allocated; its messages exist only in the segment's most recent encoding.
type segmentSlots struct {
	blocks [segmentBlocks]*block // nil for frozen or empty blocks
	stored *storedBlocks         // nil if no block is frozen
}

// storedBlocks is a segment's encoded piece plus an index of its blocks. starts holds the start of
// each block, followed by the end of the last block.
type storedBlocks struct {
	piece
	first  uint64 // first message position in the segment
	starts [segmentBlocks + 1]piecePosition
}

// piecePosition is a location in a piece: a byte offset in the encoding and an index into the list
// of long contents.
type piecePosition struct{ offset, long int32 }

// findBlocks scans a segment's piece to find where each block starts.
func findBlocks(p piece) *storedBlocks {
	r := p.read()
	s := &storedBlocks{piece: p, first: r.number() * segmentSize}
	r.number() // skip the message count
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

// has reports whether the piece contains any messages for the given block.
func (s *storedBlocks) has(number int) bool {
	return s != nil && s.starts[number] != s.starts[number+1]
}

// encoding returns a block's encoded bytes and its long message contents.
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

// at returns slot i, allocating or thawing its block if necessary.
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

// freeze drops the blocks that contain no leased messages. The segment must not have changed since
// it was last encoded.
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

// messages iterates over all messages in order, thawing blocks as needed.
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

// thawed iterates over the messages in a block and their slot numbers. It yields nothing if the
// block is frozen.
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

// encode appends the messages to w, which already holds the segment header, and returns the
// finished piece. Frozen blocks are carried over without being thawed.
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

package mq

import "iter"

// blockSize is the number of slots that are allocated together.
const blockSize = 8

// segmentSlots has the messages of a segment. It grows in blocks, because a broadcast puts a few
// messages into each of thousands of queues. A message never moves, so a queue may point to it.
type segmentSlots [segmentSize / blockSize]*[blockSize]message

// at returns slot i, and allocates it if necessary.
func (s *segmentSlots) at(i uint64) *message {
	if s[i/blockSize] == nil {
		s[i/blockSize] = new([blockSize]message)
	}
	return &s[i/blockSize][i%blockSize]
}

// messages returns the messages with the numbers of their slots, in order.
func (s *segmentSlots) messages() iter.Seq2[int, *message] {
	return func(yield func(int, *message) bool) {
		for number, block := range s {
			if block == nil {
				continue
			}
			for i := range block {
				if block[i].state != absent && !yield(number*blockSize+i, &block[i]) {
					return
				}
			}
		}
	}
}

package sim

import "slices"

// content is a sequence of bytes that can only grow at its end. Existing bytes never
// change, so copies share memory; only the newest copy may be extended. The bytes are
// stored in blocks, because a single slice would be copied again and again as a file
// grows.
type content struct {
	blocks [][]byte // the last block may contain more bytes than belong to this copy, see size
	size   int
}

// maxBlock is the maximum capacity of a block, unless a single write is longer.
const maxBlock = 64 << 10

// contentOf returns a content with the given bytes, which must not change.
func contentOf(b []byte) content {
	if len(b) == 0 {
		return content{}
	}
	return content{[][]byte{slices.Clip(b)}, len(b)}
}

// append adds data, and returns its stored copy, which is always in one block.
func (c *content) append(data []byte) (placed []byte) {
	if len(data) == 0 {
		return nil // so that there are no empty blocks
	}
	last := len(c.blocks) - 1
	if last < 0 || len(data) > cap(c.blocks[last])-len(c.blocks[last]) {
		// Double the capacity: most files stay short.
		c.blocks = append(c.blocks, make([]byte, 0, max(len(data), min(c.size, maxBlock), 512)))
		last++
	}
	block := &c.blocks[last]
	begin := len(*block)
	*block = append(*block, data...)
	c.size += len(data)
	return (*block)[begin:]
}

// cut returns the first size bytes of the content, or all if there are fewer.
func (c content) cut(size int) content {
	size = min(size, c.size)
	short := content{}
	for _, b := range c.blocks {
		b = b[:min(len(b), size-short.size)]
		if len(b) == 0 {
			break
		}
		short.blocks = append(short.blocks, slices.Clip(b))
		short.size += len(b)
	}
	return short
}

// bytes returns all bytes, which must not be changed. If there is only one block, the
// result shares its memory.
func (c content) bytes() []byte {
	switch blocks := c.cut(c.size).blocks; len(blocks) {
	case 0:
		return []byte{}
	case 1:
		return blocks[0]
	default:
		return slices.Concat(blocks...)
	}
}

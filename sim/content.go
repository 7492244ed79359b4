package sim

import "slices"

// content is an append-only byte sequence. Existing bytes never change, so copies can share memory,
// but only the newest copy may be appended to. The bytes are stored in blocks to avoid repeatedly
// reallocating a single slice as a file grows.
type content struct {
	blocks [][]byte // the last block may extend beyond size if a newer copy has been appended to
	size   int
}

// maxBlock is the maximum capacity of a block, unless a single write is longer.
const maxBlock = 64 << 10

// contentOf returns a content that shares the bytes of b. The caller must not modify b afterwards.
func contentOf(b []byte) content {
	if len(b) == 0 {
		return content{}
	}
	return content{[][]byte{slices.Clip(b)}, len(b)}
}

// append appends data to c and returns the stored copy, which never spans blocks.
func (c *content) append(data []byte) (placed []byte) {
	if len(data) == 0 {
		return nil // avoid creating an empty block
	}
	last := len(c.blocks) - 1
	if last < 0 || len(data) > cap(c.blocks[last])-len(c.blocks[last]) {
		// Most files stay small, so start with a small block and double the total capacity each
		// time.
		c.blocks = append(c.blocks, make([]byte, 0, max(len(data), min(c.size, maxBlock), 512)))
		last++
	}
	block := &c.blocks[last]
	begin := len(*block)
	*block = append(*block, data...)
	c.size += len(data)
	return (*block)[begin:]
}

// cut returns the first size bytes of c, or all of c if it is shorter.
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

// bytes returns the content as a single slice, which the caller must not modify. If there is only
// one block, the result shares its memory.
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

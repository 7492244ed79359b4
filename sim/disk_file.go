package sim

import (
	"slices"
)

// file holds both versions of a simulated file: the one in the operating system's cache and the one
// on the device.
type file struct {
	name    string
	content content
	exists  bool
	device  content // the durable data, as long as it is a prefix of what the process wrote
	durable []byte  // a private copy of the durable data, made once it is no longer a prefix of what the process wrote
	owned   bool    // whether durable is used instead of device
	onDisk  bool    // whether the file's directory entry is durable
	// orphaned indicates that the file's creation, replacement or removal was lost, so its name on
	// the device does not refer to the file that the process is writing.
	orphaned bool
	settling settling
}

// isBlank reports whether the record is equivalent to that of a file that has never existed.
func (f *file) isBlank() bool {
	hasHistory := f.settling.end > 0 || len(f.settling.growth) > 0 || len(f.settling.corruption) > 0
	return !f.exists && !f.onDisk && f.length() == 0 && !hasHistory
}

// persist makes a write durable.
func (f *file) persist(p *write) {
	if p.kind == appended {
		switch {
		case f.orphaned:
		case !f.owned && p.offset == f.device.size: // common case: no copy is needed
			f.device = p.content
		default:
			f.overwrite(p.offset, p.data)
		}
		return
	}
	switch p.kind {
	case created, replaced:
		f.onDisk, f.orphaned = true, false
		f.hold(p.content)
	case truncated:
		if !f.orphaned {
			f.truncate(p.offset)
		}
	case removed:
		f.onDisk, f.orphaned = false, false
		f.hold(content{})
	}
	// restart the tracking for LostWrite.Settled, which applies only to data appended from now on
	f.settling = settling{first: f.length(), end: f.length()}
}

// hold sets the file's durable data to c, sharing memory with the cached content.
func (f *file) hold(c content) {
	f.device = c
	f.durable = nil
	f.owned = false
}

// own makes a private copy of the durable data so that it can be modified. Most files never need a
// copy, because existing bytes don't change and can be shared between the cache and the device.
func (f *file) own() {
	if !f.owned {
		f.durable = slices.Concat(f.device.cut(f.device.size).blocks...)
		f.device, f.owned = content{}, true
	}
}

// length returns the number of durable bytes.
func (f *file) length() int {
	if f.owned {
		return len(f.durable)
	}
	return f.device.size
}

// bytes returns the durable data, which the caller must not modify.
func (f *file) bytes() []byte {
	if f.owned {
		return f.durable
	}
	return f.device.bytes()
}

// truncate shortens the durable data to at most size bytes.
func (f *file) truncate(size int) {
	if f.owned {
		f.durable = f.durable[:min(size, len(f.durable))]
		return
	}
	f.device = f.device.cut(size)
}

// forget discards a pending write without making it durable.
func (f *file) forget(p *write) {
	f.own()
	switch p.kind {
	case created, replaced, removed:
		f.orphaned = true
	}
}

// overwrite writes data into the durable bytes at the given offset. If offset is beyond the end of
// the file, the gap is filled with zeros.
func (f *file) overwrite(offset int, data []byte) {
	f.own()
	f.extend(offset + len(data))
	copy(f.durable[offset:], data)
}

// extend pads the durable data with zeros to at least size bytes.
func (f *file) extend(size int) {
	f.own()
	if missing := size - len(f.durable); missing > 0 {
		f.durable = append(f.durable, make([]byte, missing)...)
	}
}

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

package sim

import "slices"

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

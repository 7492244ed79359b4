package sim

import "slices"

// file is one file of a disk, both in the operating system's cache and on the device.
type file struct {
	name    string
	content content
	exists  bool
	device  content // the durable bytes, if they are a prefix of what the process wrote
	durable []byte  // the durable bytes otherwise, see own
	owned   bool    // whether durable is used instead of device
	onDisk  bool    // whether its name is durable
	// orphaned means that the process's file is not the one that the device has under
	// this name, because its creation, replacement or removal was lost.
	orphaned bool
	settling settling
}

// persist makes a write durable.
func (f *file) persist(p *write) {
	if p.kind == appended {
		switch {
		case f.orphaned:
		case !f.owned && p.offset == f.device.size: // the usual case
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
	f.settling = settling{first: f.length(), end: f.length()} // nothing has been appended since
}

// hold makes the given content durable. It is what the process wrote.
func (f *file) hold(c content) {
	f.device = c
	f.durable = nil
	f.owned = false
}

// own copies the durable bytes so that they can be changed. Most files never need this:
// existing bytes don't change, so the process and the device share them.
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

// bytes returns the durable bytes, which must not be changed.
func (f *file) bytes() []byte {
	if f.owned {
		return f.durable
	}
	return f.device.bytes()
}

// truncate cuts the durable bytes to the given size.
func (f *file) truncate(size int) {
	if f.owned {
		f.durable = f.durable[:min(size, len(f.durable))]
		return
	}
	f.device = f.device.cut(size)
}

// forget loses a write.
func (f *file) forget(p *write) {
	f.own()
	switch p.kind {
	case created, replaced, removed:
		f.orphaned = true
	}
}

// overwrite changes durable bytes. If offset is beyond the end, it fills the gap with
// zeros.
func (f *file) overwrite(offset int, data []byte) {
	f.own()
	f.extend(offset + len(data))
	copy(f.durable[offset:], data)
}

// extend appends zeros until there are at least size durable bytes.
func (f *file) extend(size int) {
	f.own()
	if missing := size - len(f.durable); missing > 0 {
		f.durable = append(f.durable, make([]byte, missing)...)
	}
}

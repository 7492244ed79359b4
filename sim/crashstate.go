package sim

import (
	"encoding/binary"
	"fmt"
	"iter"
	"maps"
	"slices"

	"quorumlab/node"
)

// maxCrashStates is the maximum number of outcomes of a crash that CrashStates tries.
const maxCrashStates = 1 << 16

// CrashStates yields every state in which a crash at this moment can leave the disk of
// a machine, as file contents by name. It yields each state once, starting with what is
// durable now and ending with everything that was written. The world doesn't change,
// and must not be changed during the iteration. The caller may keep the contents.
//
// It panics if there are more than 65,536 ways in which pending writes may survive.
// Their number is small if few writes are pending: 2 to the power of the number of
// sectors with appended data, or more if there were several appends to one sector.
func (w *World) CrashStates(id node.ID) iter.Seq[map[string][]byte] {
	m := w.known(id)
	return func(yield func(map[string][]byte) bool) {
		seen := make(map[string]bool)
		tried := 0
		explore(func(choose func() bool) bool {
			tried++
			if tried > maxCrashStates {
				panic(fmt.Sprintf("sim: there are more than %d ways in which %s may crash", maxCrashStates, Name(id)))
			}
			d := m.disk.clone()
			d.lose(choose)
			state := d.durableFiles()
			key := keyOf(state)
			if seen[key] {
				return true
			}
			seen[key] = true
			return yield(state)
		})
	}
}

// keyOf returns the same string for equal files, and different strings for different
// files.
func keyOf(files map[string][]byte) string {
	var key []byte
	for _, name := range slices.Sorted(maps.Keys(files)) {
		for _, part := range [][]byte{[]byte(name), files[name]} {
			key = append(binary.AppendUvarint(key, uint64(len(part))), part...)
		}
	}
	return string(key)
}

// LoadDisk replaces the content of a machine's disk with the given files. The machine
// must be down or must not have booted yet. The files may come from CrashStates.
func (w *World) LoadDisk(id node.ID, files map[string][]byte) {
	m := w.known(id)
	if m.up || m.booting {
		panic(fmt.Sprintf("sim: LoadDisk: %s is running", Name(id)))
	}
	m.disk.wipe()
	for _, name := range slices.Sorted(maps.Keys(files)) {
		f := m.disk.file(name)
		f.onDisk = true
		f.hold(contentOf(slices.Clone(files[name])))
	}
	m.disk.cold = true
}

// explore calls try once for every possible sequence of answers of choose, false before
// true, until try returns false.
func explore(try func(choose func() bool) bool) {
	var choices []bool
	for {
		used := 0
		more := try(func() bool {
			if used == len(choices) {
				choices = append(choices, false)
			}
			used++
			return choices[used-1]
		})
		for len(choices) > 0 && choices[len(choices)-1] {
			choices = choices[:len(choices)-1]
		}
		if !more || len(choices) == 0 {
			return
		}
		choices[len(choices)-1] = true
	}
}

// clone returns a copy of the disk that can be crashed instead of the original.
func (d *disk) clone() *disk {
	c := &disk{machine: d.machine, sectorSize: d.sectorSize, files: make(map[string]*file, len(d.files))}
	for _, name := range d.names() {
		f := *d.files[name]
		f.durable, f.owned = slices.Clone(f.bytes()), true
		c.files[name] = &f
	}
	for _, p := range d.pending {
		p.file = c.files[p.file.name]
		c.pending = append(c.pending, p)
	}
	return c
}

// durableFiles returns the files on the device.
func (d *disk) durableFiles() map[string][]byte {
	files := make(map[string][]byte)
	for _, name := range d.names() {
		if f := d.files[name]; f.onDisk {
			files[name] = append([]byte{}, f.bytes()...)
		}
	}
	return files
}

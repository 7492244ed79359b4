package wal

import (
	"bytes"
	"encoding/binary"
	"fmt"
)

// A list of parts starts with a magic string. A plain list then contains only file numbers. In a
// checked list, each number is followed by that file's checksum, which detects an intact file that
// has been swapped with another. Release 0.3 can read only plain lists, so checked lists are
// written only if the disk enables them.
var (
	listMagic        = []byte("\x00\xffparts of a file\x00")
	checkedListMagic = []byte("\x00\xffparts with sums\x00")
)

// listEntry is one entry in the list of files that make up a snapshot.
type listEntry struct {
	number   uint64
	checksum uint32
	checked  bool // whether the list included the file's checksum
}

// newList returns the encoding of an empty list of parts.
func (p *Parts) newList() []byte {
	if disk, ok := p.env.Disk().(interface{ CheckedLists() bool }); ok && disk.CheckedLists() {
		return bytes.Clone(checkedListMagic)
	}
	return bytes.Clone(listMagic)
}

func appendToList(list []byte, f *partsFile) []byte {
	list = binary.AppendUvarint(list, f.number)
	if bytes.HasPrefix(list, checkedListMagic) {
		list = binary.AppendUvarint(list, uint64(f.checksum))
	}
	return list
}

func isList(content []byte) bool {
	return bytes.HasPrefix(content, listMagic) || bytes.HasPrefix(content, checkedListMagic)
}

func decodeList(name string, list []byte) (entries []listEntry, err error) {
	rest, checked := bytes.CutPrefix(list, checkedListMagic)
	if !checked {
		rest = list[len(listMagic):]
	}
	r := bytes.NewReader(rest)
	for r.Len() > 0 {
		var checksum uint64
		number, err := binary.ReadUvarint(r)
		if err == nil && checked {
			checksum, err = binary.ReadUvarint(r)
		}
		if err != nil {
			return nil, fmt.Errorf("%w: malformed list of parts in %s", ErrCorrupt, name)
		}
		entries = append(entries, listEntry{number, uint32(checksum), checked})
	}
	return entries, nil
}

// check returns an error if the entry records a checksum that differs from the file's actual
// checksum.
func (e listEntry) check(name string, checksum uint32) error {
	if e.checked && e.checksum != checksum {
		return fmt.Errorf("%w: %s contains the data of a different file", ErrCorrupt, partFile(name, e.number))
	}
	return nil
}

package wal

import (
	"bytes"
	"encoding/binary"
	"fmt"
)

// A list of parts begins with a mark. In a plain list, the numbers of the files follow. In a checked list,
// the checksum of its file follows each number. That reveals a file which is intact, but has been swapped
// with another one. Release 0.3 reads only plain lists, so the disk says when checked ones are allowed.
var (
	listMagic        = []byte("\x00\xffparts of a file\x00")
	checkedListMagic = []byte("\x00\xffparts with sums\x00")
)

// listEntry is a file in a list.
type listEntry struct {
	number   uint64
	checksum uint32
	checked  bool // the list has the checksum
}

// newList returns a list without files.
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
			return nil, fmt.Errorf("%w: list of parts %s", ErrCorrupt, name)
		}
		entries = append(entries, listEntry{number, uint32(checksum), checked})
	}
	return entries, nil
}

// check returns an error if the file of an entry has another checksum.
func (e listEntry) check(name string, checksum uint32) error {
	if e.checked && e.checksum != checksum {
		return fmt.Errorf("%w: %s has the content of another file", ErrCorrupt, partFile(name, e.number))
	}
	return nil
}

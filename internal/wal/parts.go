package wal

import (
	"errors"
	"fmt"
	"hash/crc32"
	"io/fs"
	"slices"
	"strconv"
	"strings"

	"quorumlab/internal/blob"
	"quorumlab/node"
)

// Parts is a file that can be very long and changes little from one version to the
// next. Its parts are in files of their own, and the main file lists those. Write begins a
// new version, and Commit completes it. They write the new parts under unused names, and the
// list when these are durable. So whichever list a crash leaves, all its parts exist. Files
// that are not in the new list are removed once that list is durable. A version with a
// single part is an ordinary file, and Commit doesn't have to wait.
//
// A part is considered unchanged if it is the same blob, or the same slice in memory.
//
// New parts that follow each other share a file, because many small files take longer than a
// large one. If one of them changes, all are written again. Each call writes only a little, so
// that the log's other records don't wait for a long version.
//
// Parts may live on the disk. They then give up their memory when they are written, and are read
// from their files (package blob). Such a file stays as long as it is in use: see Tidy.
type Parts struct {
	env       node.Env
	log       *Log // nil before Start
	name      string
	fileBytes int // zero if parts stay in memory
	cache     blockCache

	next    uint64        // number of the next file of parts
	first   uint64        // number of the first new file in coming
	pending []byte        // what Commit will write: the list, or the content of a single part
	staged  []*partsFile  // the files in pending
	rest    blob.List     // the parts that follow them
	list    []*partsFile  // the files of the last committed version
	written filesByPart   // the same
	fresh   filesByPart   // the new files in coming
	uses    map[*byte]int // how often each part occurs in the new version, if parts live on the disk

	garbage   []uint64 // files that may be in no list
	after     uint64   // remove them once this much is durable
	needsTidy bool     // Tidy has to look at them
	unused    []uint64 // files that Tidy is removing
}

// filesByPart holds files by the ID of their first part.
type filesByPart map[*byte][]*partsFile

func (fp filesByPart) add(f *partsFile) {
	if id := f.parts[0].ID(); !slices.Contains(fp[id], f) {
		fp[id] = append(fp[id], f)
	}
}

// find returns a file that holds the first of these parts.
func (fp filesByPart) find(parts blob.List) *partsFile {
	for _, f := range fp[parts[0].ID()] {
		if f.starts(parts) {
			return f
		}
	}
	return nil
}

const (
	// maxParts is the number of parts that can share a file.
	maxParts = 8
	// maxFilesPerCall is how many files a call writes at most if parts live on the disk, and
	// otherwise one. New records need memory until the version is complete, so it must keep up
	// with them.
	maxFilesPerCall = 4
	// maxRemovalsPerSync keeps a sync short after a long version has shrunk.
	maxRemovalsPerSync = 32
)

// NewParts returns a file to Read, and to replace after Start. If fileBytes isn't zero, parts live
// on the disk, and share a file only up to this length.
func NewParts(env node.Env, name string, fileBytes int) *Parts {
	return &Parts{env: env, name: name, fileBytes: fileBytes, next: 1}
}

// HasRoom reports whether the disk has room for a new version. Only real disks can tell.
func (p *Parts) HasRoom(parts blob.List) bool {
	disk, ok := p.env.Disk().(interface{ HasRoom(bytes int64) bool })
	if !ok || !p.OnDisk() {
		return true
	}
	var bytes int64
	counted := make(map[*byte]bool) // a part that repeats is stored once
	for _, part := range parts {
		if file, _ := part.Location(); file == nil && part.Len() > 0 && !counted[part.ID()] && p.written[part.ID()] == nil {
			bytes, counted[part.ID()] = bytes+int64(part.Len()), true
		}
	}
	return disk.HasRoom(bytes)
}

// OnDisk reports whether parts live on the disk.
func (p *Parts) OnDisk() bool { return p.fileBytes > 0 }

// Read does the same as ReadFile. If parts live on the disk, it checks them and leaves them
// there. Otherwise, the result is a single part.
//
// Write and Commit the result at once after Start, because the main file may not be durable. The
// files that it lists are, and are not written again.
func (p *Parts) Read() (blob.List, error) {
	content, err := ReadFile(p.env.Disk(), p.name)
	if err != nil {
		return nil, err
	}
	if !isList(content) {
		return blob.Of(content), nil
	}
	entries, err := decodeList(p.name, content)
	if err != nil {
		return nil, err
	}
	if p.OnDisk() {
		return p.scan(entries)
	}
	return p.readWhole(entries)
}

func (p *Parts) readWhole(entries []listEntry) (blob.List, error) {
	var whole []byte
	for _, entry := range entries {
		b, err := ReadFile(p.env.Disk(), partFile(p.name, entry.number))
		if err == nil && entry.checked {
			err = entry.check(p.name, crc32.Checksum(b, castagnoli))
		}
		if errors.Is(err, fs.ErrNotExist) {
			return nil, fmt.Errorf("%w: %s is missing", ErrCorrupt, partFile(p.name, entry.number))
		}
		if err != nil {
			return nil, err
		}
		whole = append(whole, b...)
	}
	return blob.Of(whole), nil
}

func (p *Parts) scan(entries []listEntry) (parts blob.List, err error) {
	scanned := make(map[uint64]*partsFile) // a file may be listed several times
	for _, entry := range entries {
		f := scanned[entry.number]
		if f == nil {
			f = &partsFile{owner: p, number: entry.number}
			if err := f.scan(); err != nil {
				return nil, err
			}
			scanned[entry.number] = f
		}
		if err := entry.check(p.name, f.checksum); err != nil {
			return nil, err
		}
		parts = append(parts, blob.InFile(f, 0, f.length))
	}
	return parts, nil
}

// Start prepares to replace the file. Parts from before the restart are removed after
// the next version is written, unless it has them.
func (p *Parts) Start(l *Log) error {
	p.log = l
	files, err := p.env.Disk().List()
	if err != nil {
		return l.fail(err)
	}
	for _, file := range files {
		digits, ok := strings.CutPrefix(file, p.name+"~")
		number, err := strconv.ParseUint(digits, 10, 64)
		if ok && err == nil && partFile(p.name, number) == file {
			p.garbage = append(p.garbage, number)
			p.next = max(p.next, number+1)
		}
	}
	return nil
}

// Write begins a new version, which consists of one or more parts.
func (p *Parts) Write(parts blob.List) error {
	if !p.OnDisk() && p.after > 0 && p.log.Covers(p.after) {
		if err := p.remove(p.garbage); err != nil {
			return err
		}
		p.garbage = nil
	}
	p.drop(p.staged) // of a version that was never committed
	p.staged = nil
	p.rest = nil
	p.first = p.next
	if parts.Single() {
		p.pending = parts.Whole()
		return nil
	}
	p.pending, p.fresh = p.newList(), make(filesByPart)
	p.rest = slices.DeleteFunc(slices.Clone(parts), func(b *blob.Blob) bool { return b.Len() == 0 })
	p.countUses()
	_, err := p.writeNext()
	return err
}

func (p *Parts) countUses() {
	if !p.OnDisk() {
		return
	}
	p.uses = make(map[*byte]int, len(p.rest))
	for _, part := range p.rest {
		p.uses[part.ID()]++
	}
}

// repeats reports whether a part occurs several times. It then needs a file of its own, or it would be
// written again with each of its neighbours.
func (p *Parts) repeats(part *blob.Blob) bool { return p.uses[part.ID()] > 1 }

// writeNext writes the next new parts. It returns false if there are no more.
func (p *Parts) writeNext() (written bool, err error) {
	files, bytes := 0, 0
	for len(p.rest) > 0 && (files == 0 || files < maxFilesPerCall && bytes < maxFilesPerCall*p.fileBytes) {
		f := p.known(p.rest)
		if f == nil {
			f = p.newFile(p.group(p.rest))
			p.fresh.add(f)
			if err := f.write(); err != nil {
				p.withdraw()
				return false, err
			}
			files, bytes = files+1, bytes+f.length
		}
		p.staged = append(p.staged, f)
		p.pending = appendToList(p.pending, f)
		p.rest = p.rest[len(f.parts):]
	}
	return files > 0, nil
}

// known returns a file that holds the first of these parts. A part may occur several times.
func (p *Parts) known(parts blob.List) *partsFile {
	if f := p.written.find(parts); f != nil {
		return f
	}
	if f := p.fresh.find(parts); f != nil {
		return f
	}
	return filledBy(parts)
}

// group returns the first of these parts, which are new, for one file.
func (p *Parts) group(parts blob.List) blob.List {
	count, bytes := 1, parts[0].Len()
	for ; count < min(len(parts), maxParts) && p.known(parts[count:]) == nil; count++ {
		bytes += parts[count].Len()
		if p.OnDisk() && bytes > p.fileBytes || p.repeats(parts[0]) || p.repeats(parts[count]) {
			break
		}
	}
	return slices.Clone(parts[:count])
}

func (p *Parts) newFile(parts blob.List) *partsFile {
	p.next++
	return &partsFile{owner: p, number: p.next - 1, parts: parts}
}

// withdraw removes the new files of a version that can't be written, for example
// because the disk is full. They are in no list.
func (p *Parts) withdraw() {
	for _, f := range p.staged {
		if f.number >= p.first {
			_ = p.env.Disk().Remove(f.name()) // the log is already unusable
		}
	}
}

// drop marks files for removal, unless the current list has them.
func (p *Parts) drop(files []*partsFile) {
	listed := numbersIn(p.list)
	for _, f := range files {
		if !listed[f.number] {
			p.garbage = append(p.garbage, f.number)
		}
	}
}

func numbersIn(files []*partsFile) map[uint64]bool {
	numbers := make(map[uint64]bool, len(files))
	for _, f := range files {
		numbers[f.number] = true
	}
	return numbers
}

// Commit replaces the content of the file by the new version. If the version has several parts,
// call Commit only when everything written so far is durable. It returns false if it has
// written more parts, and must be called again.
func (p *Parts) Commit() (done bool, err error) {
	if more, err := p.writeNext(); more || err != nil {
		return false, err
	}
	if err := p.log.ReplaceFile(p.name, p.pending); err != nil {
		return false, err
	}
	before := p.list
	p.list = p.staged
	p.pending = nil
	p.staged = nil
	p.rest = nil
	p.fresh = nil
	p.uses = nil
	p.written = make(filesByPart, len(p.list))
	for _, f := range p.list {
		p.written.add(f)
	}
	p.drop(before)
	p.after, p.needsTidy = p.log.Written(), true
	return true, nil
}

// Tidy removes the files that are no longer needed if parts live on the disk. Call it after each
// sync. The function inUse returns all lists that may still be read or written.
func (p *Parts) Tidy(inUse func() []blob.List) error {
	if !p.OnDisk() {
		return nil
	}
	if p.needsTidy && p.log.Covers(p.after) { // no crash brings back an older list
		p.needsTidy = false
		p.findUnused(inUse())
	}
	if len(p.unused) == 0 {
		return nil
	}
	now := p.unused[:min(len(p.unused), maxRemovalsPerSync)]
	p.unused = p.unused[len(now):]
	p.log.written.writes++ // another sync follows, which frees the space
	return p.remove(now)
}

// findUnused moves the files that nothing needs from garbage to unused.
func (p *Parts) findUnused(inUse []blob.List) {
	listed, used := numbersIn(p.list), numbersIn(p.staged)
	for _, parts := range inUse {
		parts.EachFile(func(f blob.File) { used[f.(*partsFile).number] = true })
	}
	p.garbage = slices.DeleteFunc(p.garbage, func(number uint64) bool {
		if listed[number] || used[number] {
			return listed[number] // Commit drops it again
		}
		p.unused = append(p.unused, number)
		return true
	})
}

func (p *Parts) remove(numbers []uint64) error {
	for _, number := range numbers {
		if err := p.env.Disk().Remove(partFile(p.name, number)); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return p.log.fail(err)
		}
	}
	return nil
}

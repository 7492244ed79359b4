package wal

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io/fs"
	"slices"

	"quorumlab/internal/consensus/blob"
	"quorumlab/node"
)

// partsFile is a file that contains one or more concatenated parts, in the format written by
// ReplaceFile.
type partsFile struct {
	owner    *Parts
	number   uint64
	parts    blob.List // at least one part; no part is empty
	length   int       // length of the content
	checksum uint32    // checksum of the content
	// sums holds the checksum of each block, if parts are read from this file on demand. The
	// checksum stored in the file could only be verified by reading the whole file.
	sums []uint32
}

// blockBytes is the size of the blocks in which part files are read and verified.
const blockBytes = 64 << 10

func partFile(name string, number uint64) string { return numberedFile(name, "~", number) }

func (f *partsFile) name() string { return partFile(f.owner.name, f.number) }

// starts reports whether the given sequence of blobs begins with exactly the blobs that this file
// stores.
func (f *partsFile) starts(parts blob.List) bool {
	return len(parts) >= len(f.parts) && slices.EqualFunc(f.parts, parts[:len(f.parts)], func(a, b *blob.Blob) bool {
		return a.ID() == b.ID() && a.Len() == b.Len()
	})
}

// filledBy returns the snapshot file whose entire content makes up the first few of the given
// blobs, or nil if there is none. This recognises files that need no rewriting after a restart,
// when the state machine has split the restored snapshot into different blobs from those that were
// read.
func filledBy(parts blob.List) *partsFile {
	first, _ := parts[0].Location()
	f, ok := first.(*partsFile)
	if !ok {
		return nil
	}
	end := 0
	for i, part := range parts {
		if file, offset := part.Location(); file != first || offset != end {
			return nil
		}
		end += part.Len()
		if end == f.length {
			f.parts = slices.Clone(parts[:i+1])
			return f
		}
	}
	return nil
}

// write writes the file to the disk. If parts are disk-backed, their memory is then released.
func (f *partsFile) write() error {
	l := f.owner.log
	f.length = f.parts.Len()
	encoded := l.beginFile(f.length)
	for _, part := range f.parts {
		encoded = part.AppendTo(encoded)
	}
	if err := l.finishFile(f.name(), encoded); err != nil {
		return err
	}
	f.checksum = binary.LittleEndian.Uint32(encoded)
	if !f.owner.OnDisk() {
		return nil
	}
	for block := range slices.Chunk(encoded[checksumLength:], blockBytes) {
		f.sums = append(f.sums, crc32.Checksum(block, castagnoli))
	}
	offset := 0
	for _, part := range f.parts {
		part.MoveTo(f, offset)
		offset += part.Len()
	}
	return nil
}

// scan verifies a snapshot file written by an earlier process, and computes a checksum for each
// block so that later partial reads can be verified. It does not keep the content in memory.
func (f *partsFile) scan() error {
	disk, name := f.owner.env.Disk(), f.name()
	front, err := readAt(disk, name, make([]byte, checksumLength), 0)
	for buffer := f.owner.cache.reuse(); err == nil; {
		var block []byte
		block, err = readAt(disk, name, buffer, checksumLength+f.length)
		if len(block) == 0 {
			break
		}
		f.sums = append(f.sums, crc32.Checksum(block, castagnoli))
		f.length += len(block)
		f.checksum = crc32.Update(f.checksum, castagnoli, block)
	}
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return fmt.Errorf("%w: %s is missing", ErrCorrupt, name)
	case err != nil:
		return fmt.Errorf("file %s: %w", name, err)
	case f.length == 0 || binary.LittleEndian.Uint32(front) != f.checksum:
		return fmt.Errorf("%w: checksum mismatch in file %s (%d bytes)", ErrCorrupt, name, len(front)+f.length)
	}
	return nil
}

// blockCache holds the most recently read block.
type blockCache struct {
	file   *partsFile // nil if the cache is empty
	number int
	data   []byte
}

// reuse empties the cache and returns its buffer.
func (c *blockCache) reuse() []byte {
	c.file = nil
	if cap(c.data) < blockBytes {
		c.data = make([]byte, blockBytes)
	}
	return c.data[:blockBytes]
}

// AppendRange implements blob.File.
func (f *partsFile) AppendRange(b []byte, offset, length int) []byte {
	for length > 0 {
		block := f.block(offset / blockBytes)[offset%blockBytes:]
		n := min(length, len(block))
		b = append(b, block[:n]...)
		offset, length = offset+n, length-n
	}
	return b
}

// block reads and verifies a block of the file's content. The result is valid until the next call.
func (f *partsFile) block(number int) []byte {
	c := &f.owner.cache
	if c.file == f && c.number == number {
		return c.data
	}
	data, err := readAt(f.owner.env.Disk(), f.name(), c.reuse(), checksumLength+number*blockBytes)
	if err == nil && crc32.Checksum(data, castagnoli) != f.sums[number] {
		err = ErrCorrupt
	}
	if err != nil {
		blob.Fail(fmt.Errorf("file %s: %w", f.name(), err))
	}
	*c = blockCache{f, number, data}
	return data
}

// rangeReader is implemented by disks that support partial reads. ReadAt returns fewer than len(b)
// bytes only at the end of the file.
type rangeReader interface {
	ReadAt(name string, b []byte, offset int64) (int, error)
}

// readAt reads from a file into buffer, starting at offset, and returns the bytes that were read.
func readAt(disk node.Disk, name string, buffer []byte, offset int) ([]byte, error) {
	if r, ok := disk.(rangeReader); ok {
		n, err := r.ReadAt(name, buffer, int64(offset))
		return buffer[:n], err
	}
	content, err := disk.Read(name)
	return buffer[:copy(buffer, content[min(offset, len(content)):])], err
}

// ExitIfUnreadable recovers from a blob.ReadError panic by exiting the server. A handler with
// disk-backed parts must defer it in each of its methods. When the server restarts, it treats the
// snapshot as corrupt.
func ExitIfUnreadable(env node.Env) {
	switch r := recover().(type) {
	case nil:
	case blob.ReadError:
		env.Exit(r)
	default:
		panic(r)
	}
}

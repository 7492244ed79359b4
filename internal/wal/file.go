package wal

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io/fs"
	"slices"

	"quorumlab/node"
)

// A protocol keeps small files beside its log, which are always replaced as a whole.
// They hold a checksum of four bytes and the content. They are written through the log,
// so that one sync covers both and Send waits for both.
//
// A file that must survive a bad sector has two copies. Both are written before the
// sync that a message waits for, so each copy alone holds everything that was promised.
// The copies can differ after a crash between the two writes, when no message has
// depended on the newer one yet. They also differ if a disk has silently lost a write.
// So each copy has a version number, and the higher one counts. Reading the file
// rewrites both copies before the server promises anything else.
//
// A copy that the disk fails to read may be intact, and the newer one. So the other copy
// doesn't replace it: the server stops, and reads both again at its next start.

// copyFiles returns the names of a file's two copies.
func copyFiles(name string) [2]string { return [2]string{name + "-1", name + "-2"} }

// checksumLength is the number of bytes before the content of a file.
const checksumLength = 4

// ReplaceFile sets the content of a file atomically. The parts of the content follow each other.
func (l *Log) ReplaceFile(name string, parts ...[]byte) error {
	encoded := l.beginFile(0)
	for _, part := range parts {
		encoded = append(encoded, part...)
	}
	return l.finishFile(name, encoded)
}

// WithChecksum returns what a file has to hold so that ReadFile returns this content.
func WithChecksum(content []byte) []byte {
	return append(binary.LittleEndian.AppendUint32(nil, crc32.Checksum(content, castagnoli)), content...)
}

// beginFile returns space for the checksum. Append a content of about the given length to it, and
// call finishFile.
func (l *Log) beginFile(length int) []byte {
	return slices.Grow(l.buffer[:0], checksumLength+length)[:checksumLength]
}

func (l *Log) finishFile(name string, encoded []byte) error {
	if l.failed != nil {
		return l.failed
	}
	binary.LittleEndian.PutUint32(encoded, crc32.Checksum(encoded[4:], castagnoli))
	l.buffer = Reusable(encoded)
	if err := l.env.Disk().Replace(name, encoded); err != nil {
		return l.fail(err)
	}
	l.written.writes++
	return nil
}

// ReplaceCopies sets the content of both copies of a file, each atomically.
func (l *Log) ReplaceCopies(name string, content []byte) error {
	if l.failed != nil {
		return l.failed
	}
	number, known := l.copies[name]
	if !known {
		newest, err := readCopies(l.env.Disk(), name)
		if IsDiskError(err) {
			return l.fail(err)
		}
		number = newest.number
	}
	number++
	l.copies[name] = number
	var front [numberLength]byte
	binary.LittleEndian.PutUint64(front[:], number)
	for _, file := range copyFiles(name) {
		if err := l.ReplaceFile(file, front[:], content); err != nil {
			return err
		}
	}
	return nil
}

// OpenFile reads a file like ReadFile and writes it again, because what was read may
// not be durable yet (see Open). The next Flush starts a sync.
func (l *Log) OpenFile(name string) ([]byte, error) {
	content, err := ReadFile(l.env.Disk(), name)
	if err != nil {
		return nil, err
	}
	return content, l.ReplaceFile(name, content)
}

// OpenCopies reads a file like ReadCopies and writes both copies again.
func (l *Log) OpenCopies(name string) ([]byte, error) {
	content, err := ReadCopies(l.env.Disk(), name)
	if err != nil {
		return nil, err
	}
	return content, l.ReplaceCopies(name, content)
}

// ReadFile returns the content of a file, which the caller must not change. The error
// is fs.ErrNotExist for a missing file and ErrCorrupt for a damaged one. The content
// may not be durable. Write it again before sending a message that depends on it.
func ReadFile(disk node.Disk, name string) ([]byte, error) {
	encoded, err := disk.Read(name)
	if err != nil {
		return nil, fmt.Errorf("file %s: %w", name, err)
	}
	if len(encoded) < 4 || binary.LittleEndian.Uint32(encoded) != crc32.Checksum(encoded[4:], castagnoli) {
		return nil, fmt.Errorf("%w: file %s, %d bytes long", ErrCorrupt, name, len(encoded))
	}
	return encoded[4:len(encoded):len(encoded)], nil
}

// ReadCopies does the same for a file in two copies. The error is fs.ErrNotExist if
// both are missing, and ErrCorrupt if one is damaged and the other can't replace it.
// If the disk fails to read either copy, the error is that of the disk.
func ReadCopies(disk node.Disk, name string) ([]byte, error) {
	newest, err := readCopies(disk, name)
	return newest.content, err
}

// BeginsIntact reports whether bytes are an intact file of ReplaceFile, or a segment whose first record is.
func BeginsIntact(encoded []byte) bool {
	if _, ok := decodeFrame(encoded); ok {
		return true
	}
	return len(encoded) > checksumLength && binary.LittleEndian.Uint32(encoded) == crc32.Checksum(encoded[checksumLength:], castagnoli)
}

// IsDiskError reports whether a read has failed without showing that the file is missing or
// damaged. Another try may succeed.
func IsDiskError(err error) bool {
	return err != nil && !errors.Is(err, fs.ErrNotExist) && !errors.Is(err, ErrCorrupt)
}

// numbered is the content of a copy: a version number of eight bytes and the content of
// the file.
type numbered struct {
	number  uint64
	content []byte
}

const numberLength = 8

// readCopies returns the newer intact copy.
func readCopies(disk node.Disk, name string) (numbered, error) {
	files := copyFiles(name)
	first, firstErr := readCopy(disk, files[0])
	second, secondErr := readCopy(disk, files[1])
	for _, err := range []error{firstErr, secondErr} {
		if IsDiskError(err) {
			return numbered{}, err
		}
	}
	switch {
	case firstErr == nil && (secondErr != nil || first.number >= second.number):
		return first, nil
	case secondErr == nil || errors.Is(firstErr, fs.ErrNotExist):
		return second, secondErr
	}
	return numbered{}, firstErr
}

func readCopy(disk node.Disk, file string) (numbered, error) {
	b, err := ReadFile(disk, file)
	switch {
	case err != nil:
		return numbered{}, err
	case len(b) < numberLength:
		return numbered{}, fmt.Errorf("%w: copy %s has no number", ErrCorrupt, file)
	}
	return numbered{binary.LittleEndian.Uint64(b), b[numberLength:]}, nil
}

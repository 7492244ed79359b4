package historyfile

import (
	"bufio"
	"bytes"
	"compress/gzip"
	"fmt"
	"io"

	"quorumlab/internal/text/userfile"
)

// Limits on history files. Sizes are in bytes after decompression.
const (
	maxBytes      = 1 << 30
	maxPlainBytes = 16 << 30 // limit for the formats that are streamed rather than loaded whole
	maxRecords    = 10_000_000
	// To guard against decompression bombs, a gzip file may expand to at most freeExpansion bytes
	// plus maxExpansion times its compressed size. Real histories expand by a factor of 10 to 100,
	// and gzip's maximum is 1,032.
	maxExpansion  = 500
	freeExpansion = 16 << 20
)

var (
	errTooLarge       = fmt.Errorf("larger than %d GiB; check a smaller portion of the file", maxBytes>>30)
	errTooManyRecords = fmt.Errorf("more than %d records; check a smaller portion of the file", maxRecords)
)

// Unpack returns a reader that decompresses gzip input and converts other text encodings to UTF-8.
// The reader returns an error if the input exceeds the size limits.
func Unpack(r io.Reader) (*bufio.Reader, error) {
	const size = 1 << 16
	file := &counted{Reader: r}
	in := bufio.NewReaderSize(file, size)
	text := &limited{counted: counted{Reader: in}, file: file}
	if start, _ := in.Peek(2); bytes.Equal(start, []byte{0x1f, 0x8b}) {
		unpacked, err := gzip.NewReader(in)
		if err != nil {
			return nil, fmt.Errorf("invalid gzip data: %w", err)
		}
		text.Reader = unpacked
	}
	return bufio.NewReaderSize(userfile.NewReader(text), size), nil
}

// readPieces reads the input in chunks, stopping once it exceeds maxBytes, and reports whether it
// reached the end. It does not concatenate the chunks, so that an oversized input is not held in
// memory twice.
func readPieces(in io.Reader) (pieces [][]byte, complete bool, err error) {
	for size := 0; size <= maxBytes; {
		var piece bytes.Buffer
		length := min(max(size, 1<<20), 1<<25)
		piece.Grow(min(size, length) + bytes.MinRead)
		n, err := piece.ReadFrom(io.LimitReader(in, int64(length)))
		// a NUL byte indicates a binary file, so fail early
		if size == 0 && err == nil && bytes.IndexByte(piece.Bytes(), 0) >= 0 {
			err = userfile.CheckLines(piece.Bytes())
		}
		pieces, size = append(pieces, piece.Bytes()), size+int(n)
		if err != nil || n < int64(length) {
			return pieces, size <= maxBytes, err
		}
	}
	return pieces, false, nil
}

// counted is a reader that counts the bytes read through it.
type counted struct {
	io.Reader
	bytes int64
}

func (c *counted) Read(p []byte) (int, error) {
	n, err := c.Reader.Read(p)
	c.bytes += int64(n)
	return n, err
}

// limited is a reader that enforces the size and expansion limits on a file's decompressed text.
type limited struct {
	counted
	file *counted
}

func (l *limited) Read(p []byte) (int, error) {
	switch {
	case l.bytes > maxPlainBytes:
		return 0, fmt.Errorf("larger than %d GiB; check a smaller portion of the file", maxPlainBytes>>30)
	case l.bytes > freeExpansion+maxExpansion*l.file.bytes:
		return 0, fmt.Errorf("expands to more than %d times its compressed size; if it is a valid history, decompress it with gunzip first", maxExpansion)
	}
	return l.counted.Read(p)
}

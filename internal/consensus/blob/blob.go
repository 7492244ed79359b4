package blob

import "slices"

// File is a file that stores the contents of blobs.
type File interface {
	// AppendRange appends length bytes of the file's content, starting at offset, to b. It panics
	// with a ReadError if the read fails.
	AppendRange(b []byte, offset, length int) []byte
}

// ReadError is the panic value used when a blob's file can't be read.
type ReadError struct{ error }

// Fail panics with a ReadError that wraps err.
func Fail(err error) { panic(ReadError{err}) }

func (e ReadError) Unwrap() error { return e.error }

// Blob is an immutable byte sequence. Its bytes are stored in exactly one of data, spans and file.
type Blob struct {
	length int
	data   []byte
	spans  []Span
	file   File
	offset int // position of the blob within file

	fixed  bool // the blob always stays in memory
	joined bool // the blob concatenates whole blobs, which a snapshot stores separately
	id     byte // its address serves as the blob's ID
}

// New returns a blob that takes ownership of data.
func New(data []byte) *Blob { return &Blob{length: len(data), data: data} }

// Fixed returns a blob for data that is kept in memory elsewhere anyway. Such a blob is never moved
// to a file.
func Fixed(data []byte) *Blob { return &Blob{length: len(data), data: data, fixed: true} }

// InFile returns a blob that refers to length bytes of f, starting at offset.
func InFile(f File, offset, length int) *Blob { return &Blob{length: length, file: f, offset: offset} }

// Compose returns a blob that is the concatenation of spans. It takes ownership of the slice.
func Compose(spans []Span) *Blob {
	b := &Blob{spans: spans}
	for _, s := range spans {
		b.length += s.Len()
	}
	return b
}

// Len returns the blob's length in bytes.
func (b *Blob) Len() int { return b.length }

// ID returns an identifier for a non-empty blob. Blobs with the same ID and length have the same
// contents. The ID of a fixed blob is the address of its data.
func (b *Blob) ID() *byte {
	if b.fixed {
		return &b.data[0]
	}
	return &b.id
}

// Location returns the file that stores the blob and the blob's offset within it. The file is nil
// if the blob is not file-backed.
func (b *Blob) Location() (f File, offset int) { return b.file, b.offset }

// MoveTo records that the blob has been written to f at the given offset, and releases its memory.
// It has no effect on a fixed blob.
func (b *Blob) MoveTo(f File, offset int) {
	if !b.fixed {
		*b = Blob{length: b.length, file: f, offset: offset}
	}
}

// AppendTo appends the blob's contents to dst and returns the extended slice.
func (b *Blob) AppendTo(dst []byte) []byte { return b.appendRange(dst, 0, b.length) }

func (b *Blob) appendRange(dst []byte, offset, length int) []byte {
	if b.data != nil {
		return append(dst, b.data[offset:offset+length]...)
	}
	dst = slices.Grow(dst, length)
	if b.file != nil {
		return b.file.AppendRange(dst, b.offset+offset, length)
	}
	for i := 0; length > 0; i++ {
		s := b.spans[i]
		if offset >= s.Len() {
			offset -= s.Len()
			continue
		}
		n := min(length, s.Len()-offset)
		dst = s.Slice(offset, offset+n).AppendTo(dst)
		offset, length = 0, length-n
	}
	return dst
}

// bytes returns length bytes of the blob, starting at offset. If the blob is in memory, the result
// shares that memory.
func (b *Blob) bytes(offset, length int) []byte {
	if b.data != nil {
		return b.data[offset : offset+length : offset+length]
	}
	return b.appendRange(nil, offset, length)
}

// Bytes returns the blob's contents, which the caller must not modify.
func (b *Blob) Bytes() []byte { return b.bytes(0, b.length) }

// Load is like Bytes, but caches the contents in memory, so every call returns the same slice.
func (b *Blob) Load() []byte {
	if b.data == nil {
		*b = Blob{length: b.length, data: b.Bytes()}
	}
	return b.data
}

// eachFile calls do for each file that stores any of the bytes from begin to end. It skips spans
// outside that range, because blobs that are composed of many slices of each other would otherwise
// take exponential time.
func (b *Blob) eachFile(begin, end int, do func(File)) {
	if b.file != nil {
		do(b.file)
	}
	for _, s := range b.spans {
		if s.blob != nil && begin < s.Len() && end > 0 {
			s.blob.eachFile(int(s.offset)+max(begin, 0), int(s.offset)+min(end, s.Len()), do)
		}
		begin -= s.Len()
		end -= s.Len()
	}
}

package blob

import "slices"

// File is a file with blobs.
type File interface {
	// AppendRange appends a part of the file's content to b. It panics with a ReadError if
	// it can't.
	AppendRange(b []byte, offset, length int) []byte
}

// ReadError is the value of the panic if a file can't be read.
type ReadError struct{ error }

// Fail panics with a ReadError.
func Fail(err error) { panic(ReadError{err}) }

func (e ReadError) Unwrap() error { return e.error }

// Blob is a sequence of bytes. One of data, spans and file has them.
type Blob struct {
	length int
	data   []byte
	spans  []Span
	file   File
	offset int // in file

	fixed  bool // it stays in memory
	joined bool // its spans are whole blobs, which are written separately
	id     byte // see ID
}

// New returns a blob that owns data.
func New(data []byte) *Blob { return &Blob{length: len(data), data: data} }

// Fixed returns a blob for data that others keep in memory anyway. It never moves to a file.
func Fixed(data []byte) *Blob { return &Blob{length: len(data), data: data, fixed: true} }

// InFile returns a blob that is a part of a file.
func InFile(f File, offset, length int) *Blob { return &Blob{length: length, file: f, offset: offset} }

// Compose returns a blob that consists of spans. It owns the slice.
func Compose(spans []Span) *Blob {
	b := &Blob{spans: spans}
	for _, s := range spans {
		b.length += s.Len()
	}
	return b
}

// Len returns the length.
func (b *Blob) Len() int { return b.length }

// ID identifies a blob that isn't empty. Blobs with the same ID and length have the same bytes.
// A fixed blob has the ID of its memory.
func (b *Blob) ID() *byte {
	if b.fixed {
		return &b.data[0]
	}
	return &b.id
}

// Location returns where the blob is. The file is nil if it is in none.
func (b *Blob) Location() (f File, offset int) { return b.file, b.offset }

// MoveTo frees the memory of a blob that has been written to a file.
func (b *Blob) MoveTo(f File, offset int) {
	if !b.fixed {
		*b = Blob{length: b.length, file: f, offset: offset}
	}
}

// AppendTo appends the bytes to dst.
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

// bytes returns a part of the bytes. If they are in memory, the result shares it.
func (b *Blob) bytes(offset, length int) []byte {
	if b.data != nil {
		return b.data[offset : offset+length : offset+length]
	}
	return b.appendRange(nil, offset, length)
}

// Bytes returns the bytes, which the caller must not change.
func (b *Blob) Bytes() []byte { return b.bytes(0, b.length) }

// Load is like Bytes, and keeps them in memory. So it returns the same slice each time.
func (b *Blob) Load() []byte {
	if b.data == nil {
		*b = Blob{length: b.length, data: b.Bytes()}
	}
	return b.data
}

// eachFile calls do for the files that hold the bytes from begin to end. It skips the other spans, or
// blobs that are composed of many parts of each other would take exponential time.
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

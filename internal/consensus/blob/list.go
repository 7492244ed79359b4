package blob

import "slices"

// List is a byte sequence that is stored as multiple blobs.
type List []*Blob

// Of returns a list of blobs that wrap the given byte slices. The blobs always stay in memory; see
// [Fixed].
func Of(pieces ...[]byte) List {
	l := make(List, len(pieces))
	for i, piece := range pieces {
		l[i] = Fixed(piece)
	}
	return l
}

// Add appends b to the list. If b is a concatenation of blobs, as Reader.Take may return, Add
// appends those blobs individually. Otherwise, the next snapshot would treat b as new and rewrite
// data that is already on disk.
func (l List) Add(b *Blob) List {
	if !b.joined {
		return append(l, b)
	}
	for _, s := range b.spans {
		l = append(l, s.blob)
	}
	return l
}

// Len returns the total number of bytes in the list.
func (l List) Len() (n int) {
	for _, b := range l {
		n += b.length
	}
	return n
}

// Slice returns the bytes from offset up to end, which must be within bounds. If the range lies
// within a single in-memory blob, the result shares that blob's memory.
func (l List) Slice(offset, end int) []byte {
	r := NewReader(l)
	r.Skip(offset)
	return r.Read(end - offset)
}

// Whole returns all of the list's bytes. As with Slice, the result may share a blob's memory.
func (l List) Whole() []byte { return l.Slice(0, l.Len()) }

// Single reports whether the list consists of a single blob that is not file-backed.
func (l List) Single() bool { return len(l) == 1 && l[0].file == nil }

// EachFile calls do for each file that stores any of the list's bytes. It may report the same file
// more than once.
func (l List) EachFile(do func(File)) {
	for _, b := range l {
		b.eachFile(0, b.length, do)
	}
}

// Cut decodes a header of unknown length from the start of the list, and returns the remainder. It
// calls decode with increasingly long prefixes until decode succeeds and reports how many bytes of
// the prefix it left unread. Cut returns false if decode fails on the whole list.
func (l List) Cut(decode func(prefix []byte) (left int, ok bool)) (rest List, ok bool) {
	total, length := l.Len(), 64<<10
	if l.Single() {
		length = total
	}
	for ; ; length += min(length, total-length) {
		length = min(length, total)
		if left, ok := decode(l.Slice(0, length)); ok {
			r := NewReader(l)
			r.Skip(length - left)
			return r.rest(), true
		}
		if length == total {
			return nil, false
		}
	}
}

// Reader reads a List sequentially. Callers must not request more than Len bytes.
type Reader struct {
	list   List
	offset int // read position within list[0]
	left   int
}

// NewReader returns a reader positioned at the start of l.
func NewReader(l List) *Reader { return &Reader{list: l, left: l.Len()} }

// Len returns the number of bytes that have not been read.
func (r *Reader) Len() int { return r.left }

// advance consumes the next n bytes, calling do with the range that they occupy in each blob.
func (r *Reader) advance(n int, do func(b *Blob, offset, length int)) {
	for r.left -= n; n > 0; {
		b := r.list[0]
		length := min(n, b.length-r.offset)
		if length > 0 {
			do(b, r.offset, length)
		}
		n -= length
		r.offset += length
		if r.offset == b.length {
			r.list, r.offset = r.list[1:], 0
		}
	}
}

// Skip skips n bytes.
func (r *Reader) Skip(n int) { r.advance(n, func(*Blob, int, int) {}) }

// Read returns the next n bytes. If they lie within a single in-memory blob, the result shares that
// blob's memory.
func (r *Reader) Read(n int) (read []byte) {
	r.advance(n, func(b *Blob, offset, length int) {
		if length == n {
			read = b.bytes(offset, length)
		} else {
			read = b.appendRange(slices.Grow(read, n-len(read)), offset, length)
		}
	})
	return read
}

// Peek returns up to n of the next bytes without advancing.
func (r *Reader) Peek(n int) []byte {
	ahead := *r
	return ahead.Read(min(n, r.left))
}

// Take returns the next n bytes as a new blob. Bytes that are stored in files are referenced in
// place, and all others are copied.
func (r *Reader) Take(n int) *Blob {
	var spans []Span
	r.advance(n, func(b *Blob, offset, length int) {
		part := InFile(b.file, b.offset+offset, length)
		if b.file == nil {
			part = New(b.appendRange(nil, offset, length))
		}
		spans = append(spans, part.Span(0, length))
	})
	if len(spans) == 1 {
		return spans[0].blob
	}
	b := Compose(spans)
	b.joined = true
	return b
}

// rest returns the unread remainder of the list, which shares the original's memory and files.
func (r *Reader) rest() (l List) {
	r.advance(r.left, func(b *Blob, offset, length int) {
		if b.file != nil {
			l = append(l, InFile(b.file, b.offset+offset, length))
		} else {
			l = append(l, Fixed(b.bytes(offset, length)))
		}
	})
	return l
}

package blob

import "slices"

// List is a sequence of bytes that is split into blobs.
type List []*Blob

// Of returns a list of fixed blobs.
func Of(pieces ...[]byte) List {
	l := make(List, len(pieces))
	for i, piece := range pieces {
		l[i] = Fixed(piece)
	}
	return l
}

// Add appends a blob. One that Reader.Take has joined is added in its parts. Otherwise, it would be
// written again, and so would the files that it comes from.
func (l List) Add(b *Blob) List {
	if !b.joined {
		return append(l, b)
	}
	for _, s := range b.spans {
		l = append(l, s.blob)
	}
	return l
}

// Len returns the total length.
func (l List) Len() (n int) {
	for _, b := range l {
		n += b.length
	}
	return n
}

// Slice returns the bytes from offset to end, which must be within the whole. If one blob holds
// them in memory, the result shares it.
func (l List) Slice(offset, end int) []byte {
	r := NewReader(l)
	r.Skip(offset)
	return r.Read(end - offset)
}

// Whole returns all bytes, like Slice.
func (l List) Whole() []byte { return l.Slice(0, l.Len()) }

// Single reports whether the list is one blob in memory.
func (l List) Single() bool { return len(l) == 1 && l[0].file == nil }

// EachFile calls do for the files that hold the bytes, perhaps several times.
func (l List) EachFile(do func(File)) {
	for _, b := range l {
		b.eachFile(0, b.length, do)
	}
}

// Cut decodes the beginning of the list, whose length is unknown, and returns the rest. It calls
// decode with longer and longer prefixes, until that succeeds and returns how many bytes are left.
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

// Reader reads a list. Its methods must not be asked for more than Len bytes.
type Reader struct {
	list   List
	offset int // in list[0]
	left   int
}

// NewReader returns a reader at the beginning of a list.
func NewReader(l List) *Reader { return &Reader{list: l, left: l.Len()} }

// Len returns the number of bytes that have not been read.
func (r *Reader) Len() int { return r.left }

// advance passes the next n bytes to do, blob by blob.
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

// Read returns the next n bytes. If one blob holds them in memory, the result shares it.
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

// Take returns the next n bytes as a blob of their own. Bytes in files stay there. Others are copied.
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

// rest returns what has not been read. It shares memory and files with the list.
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

package blob

// Span is a part of a blob, or bytes in memory. It has less than 2 GiB.
type Span struct {
	data           []byte // if there is no blob
	blob           *Blob
	offset, length int32
}

// Memory returns a span of bytes in memory.
func Memory(data []byte) Span { return Span{data: data, length: int32(len(data))} }

// Span returns a part of the blob.
func (b *Blob) Span(offset, length int) Span {
	return Span{blob: b, offset: int32(offset), length: int32(length)}
}

// Len returns the length.
func (s Span) Len() int { return int(s.length) }

// Slice returns the part from begin to end.
func (s Span) Slice(begin, end int) Span {
	if s.blob == nil {
		return Memory(s.data[begin:end:end])
	}
	return s.blob.Span(int(s.offset)+begin, end-begin)
}

// Join returns both spans as one, if the next follows directly in the same blob.
func (s Span) Join(next Span) (both Span, ok bool) {
	if s.blob == nil || s.blob != next.blob || s.offset+s.length != next.offset {
		return Span{}, false
	}
	s.length += next.length
	return s, true
}

// InMemory reports whether Bytes needs no copy.
func (s Span) InMemory() bool { return s.blob == nil || s.blob.data != nil }

// AppendTo appends the bytes to dst.
func (s Span) AppendTo(dst []byte) []byte {
	if s.blob == nil {
		return append(dst, s.data...)
	}
	return s.blob.appendRange(dst, int(s.offset), s.Len())
}

// Bytes returns the bytes, which the caller must not change.
func (s Span) Bytes() []byte {
	if s.blob == nil {
		return s.data
	}
	return s.blob.bytes(int(s.offset), s.Len())
}

// Blob returns a blob with the same bytes: the span's own, if the span is all of it.
func (s Span) Blob() *Blob {
	if s.blob != nil && s.Len() == s.blob.length {
		return s.blob
	}
	return Fixed(s.Bytes())
}

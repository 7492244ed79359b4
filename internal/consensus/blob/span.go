package blob

// Span refers to a range of a blob, or to a slice of bytes in memory. Its length must be less than
// 2 GiB.
type Span struct {
	data           []byte // used only if blob is nil
	blob           *Blob
	offset, length int32
}

// Memory returns a span that refers to data.
func Memory(data []byte) Span { return Span{data: data, length: int32(len(data))} }

// Span returns a span that covers length bytes of the blob, starting at offset.
func (b *Blob) Span(offset, length int) Span {
	return Span{blob: b, offset: int32(offset), length: int32(length)}
}

// Len returns the span's length in bytes.
func (s Span) Len() int { return int(s.length) }

// Slice returns the sub-span from begin up to end.
func (s Span) Slice(begin, end int) Span {
	if s.blob == nil {
		return Memory(s.data[begin:end:end])
	}
	return s.blob.Span(int(s.offset)+begin, end-begin)
}

// Join merges s and next into a single span. It returns false unless next immediately follows s in
// the same blob.
func (s Span) Join(next Span) (both Span, ok bool) {
	if s.blob == nil || s.blob != next.blob || s.offset+s.length != next.offset {
		return Span{}, false
	}
	s.length += next.length
	return s, true
}

// InMemory reports whether Bytes can return the span's contents without copying them.
func (s Span) InMemory() bool { return s.blob == nil || s.blob.data != nil }

// AppendTo appends the span's contents to dst and returns the extended slice.
func (s Span) AppendTo(dst []byte) []byte {
	if s.blob == nil {
		return append(dst, s.data...)
	}
	return s.blob.appendRange(dst, int(s.offset), s.Len())
}

// Bytes returns the span's contents, which the caller must not modify.
func (s Span) Bytes() []byte {
	if s.blob == nil {
		return s.data
	}
	return s.blob.bytes(int(s.offset), s.Len())
}

// Blob returns a blob with the span's contents. If the span covers its entire blob, that blob is
// returned.
func (s Span) Blob() *Blob {
	if s.blob != nil && s.Len() == s.blob.length {
		return s.blob
	}
	return Fixed(s.Bytes())
}

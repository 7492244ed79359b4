package wal

import "quorumlab/internal/blob"

// Spool collects a version that arrives from another server in chunks. The zero value is empty.
type Spool struct {
	files  blob.List
	tail   []byte // in no file yet
	length int
}

// Len returns the number of bytes so far.
func (s *Spool) Len() int { return s.length }

// List returns these bytes.
func (s *Spool) List() blob.List {
	if len(s.tail) == 0 && len(s.files) > 0 {
		return s.files
	}
	return append(s.files[:len(s.files):len(s.files)], blob.Fixed(s.tail))
}

// Collect adds a chunk to a spool. If parts live on the disk, a long version goes to files as it
// arrives. After the last chunk, it is a single part in memory, or all of it is in files, which
// Write doesn't write again.
func (p *Parts) Collect(s *Spool, chunk []byte, last bool) error {
	s.tail, s.length = append(s.tail, chunk...), s.length+len(chunk)
	ends := last && len(s.files) > 0 && len(s.tail) > 0
	if !p.OnDisk() || len(s.tail) < p.fileBytes && !ends {
		return nil
	}
	if len(s.files) == 0 {
		p.needsTidy = true // an earlier spool may have been given up
	}
	part := blob.New(s.tail)
	f := p.newFile(blob.List{part})
	if err := f.write(); err != nil {
		return err
	}
	s.files, s.tail = append(s.files, part), s.tail[:0]
	p.garbage = append(p.garbage, f.number)
	return nil
}

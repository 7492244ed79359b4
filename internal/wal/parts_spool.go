package wal

import "quorumlab/internal/consensus/blob"

// Spool accumulates a snapshot that is received from another server in chunks. The zero value is an
// empty spool.
type Spool struct {
	files  blob.List
	tail   []byte // data that has not been written to a file yet
	length int
}

// Len returns the number of bytes received so far.
func (s *Spool) Len() int { return s.length }

// List returns the bytes received so far.
func (s *Spool) List() blob.List {
	if len(s.tail) == 0 && len(s.files) > 0 {
		return s.files
	}
	return append(s.files[:len(s.files):len(s.files)], blob.Fixed(s.tail))
}

// Collect appends a chunk of an incoming snapshot to s. Unless snapshots are kept in memory, a
// large snapshot is written to files as it arrives. After the last chunk, the snapshot is either a
// single blob in memory, or stored entirely in files that Write does not need to rewrite.
func (p *Parts) Collect(s *Spool, chunk []byte, last bool) error {
	s.tail, s.length = append(s.tail, chunk...), s.length+len(chunk)
	ends := last && len(s.files) > 0 && len(s.tail) > 0
	if !p.OnDisk() || len(s.tail) < p.fileBytes && !ends {
		return nil
	}
	if len(s.files) == 0 {
		p.needsTidy = true // an earlier spool may have been abandoned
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

package topics

import (
	"cmp"
	"hash/crc32"
	"iter"
	"reflect"
	"slices"
	"time"

	"quorumlab/internal/consensus/blob"
)

// A snapshot has the following layout:
//
//	1 byte    the version: 1 for the basic format, 2 for the extended format
//	4 bytes   the length of the state
//	the state, encoded as in codec.go
//	the batches of all segments, in the order of state.segments
//
// The batches make up most of the data and rarely change. Each segment is therefore a separate
// blob, and a new snapshot encodes only the state and the segments that have changed.
const (
	basicVersion    = 1
	extendedVersion = 2
	prefixBytes     = 5
)

// encodeState returns the first part of a snapshot: everything except the batches.
func (m *Machine) encodeState() []byte {
	b := make([]byte, prefixBytes)
	f := basic
	b[0] = basicVersion
	if m.Upgraded {
		f = extended
		b[0] = extendedVersion
	}
	b = f.appendValue(b, reflect.ValueOf(&m.state))
	bigEndian.PutUint32(b[1:], uint32(len(b)-prefixBytes))
	return b
}

// segments iterates over all segments in the order in which they were completed, followed by the
// segments that may still grow. With this order, successive snapshots differ only near the end.
// That saves writes, because adjacent segments share a file that must be rewritten if any of them
// changes or a new segment is inserted between them.
func (s *state) segments() iter.Seq[*segment] {
	type entry struct {
		segment   *segment
		completed time.Duration
		index     int // breaks ties, so that all servers use the same order
	}
	var entries []entry
	for _, t := range s.Topics {
		for _, p := range t.Partitions {
			for i, seg := range p.Segments {
				entries = append(entries, entry{segment: seg, completed: p.completedAt(i), index: len(entries)})
			}
		}
	}
	slices.SortFunc(entries, func(a, b entry) int {
		return cmp.Or(cmp.Compare(a.completed, b.completed), cmp.Compare(a.index, b.index))
	})
	return func(yield func(*segment) bool) {
		for _, e := range entries {
			if !yield(e.segment) {
				return
			}
		}
	}
}

// completedAt returns the time at which the i-th segment stopped accepting batches, or never if it
// can still grow.
func (p *partition) completedAt(i int) time.Duration {
	if p.Segments[i].Bytes >= segmentBytes {
		return p.Segments[i].Grown
	}
	if i+1 < len(p.Segments) {
		return p.Segments[i+1].Opened
	}
	return never
}

// AppendSnapshot appends a snapshot of the machine to list and returns the extended list.
func (m *Machine) AppendSnapshot(list blob.List) blob.List {
	list = append(list, blob.New(m.encodeState()))
	for s := range m.segments() {
		list = list.Add(s.snapshot())
	}
	return list
}

// Summary returns a fingerprint of the state that is much shorter than a snapshot. Equal states
// have equal summaries, and different states almost certainly have different summaries.
func (m *Machine) Summary() []byte {
	b := m.encodeState()
	for s := range m.segments() {
		if s.hash == 0 {
			// Do not use CRC-32C here. Each batch contains its own CRC-32C, and the two checksums
			// would cancel out.
			s.hash = crc32.ChecksumIEEE(s.bytesFrom(0))
		}
		b = bigEndian.AppendUint32(b, s.hash)
	}
	return b
}

// Restore replaces the state with a snapshot and reports whether the snapshot was valid. If it was
// not, the machine is unchanged. File-backed batches are left on disk.
func (m *Machine) Restore(r *blob.Reader) bool {
	restored, ok := readState(r)
	if !ok {
		return false
	}
	for s := range restored.segments() {
		if int(s.Bytes) > r.Len() {
			return false
		}
		s.stored = r.Take(int(s.Bytes))
	}
	for _, t := range restored.Topics {
		t.options = t.Settings.options()
	}
	m.state = restored
	m.due = 0 // make the next call to Expire recompute all deadlines
	return true
}

// readState is the inverse of encodeState.
func readState(r *blob.Reader) (s state, ok bool) {
	if r.Len() < prefixBytes {
		return state{}, false
	}
	prefix := r.Read(prefixBytes)
	version := prefix[0]
	length := int64(bigEndian.Uint32(prefix[1:]))
	if version < basicVersion || version > extendedVersion || length > int64(r.Len()) {
		return state{}, false
	}
	encoded := r.Read(int(length))
	f := format(version == extendedVersion)
	if err := f.decode(encoded, &s); err != nil || s.Upgraded != (f == extended) {
		return state{}, false
	}
	return s, s.valid()
}

// valid reports whether a restored state satisfies the invariants that lookups rely on, so that a
// corrupt snapshot cannot cause a panic later.
func (s *state) valid() bool {
	for _, t := range s.Topics {
		if !t.valid() {
			return false
		}
	}
	for _, g := range s.Groups {
		if g.Phase < Empty || g.Phase > Stable {
			return false
		}
	}
	for _, txn := range s.Transactions {
		if txn.State < noTransaction || txn.State > wasAborted {
			return false
		}
	}
	return s.Topics.valid() && s.Groups.valid() && s.Transactions.valid()
}

func (t *topic) valid() bool {
	for _, p := range t.Partitions {
		if !p.valid() {
			return false
		}
	}
	return len(t.Partitions) > 0 && !t.Settings.check().failed()
}

// valid reports whether the segments are in order and consistent with the partition's offsets and
// size.
func (p *partition) valid() bool {
	end := p.Start
	var bytes int64
	for _, s := range p.Segments {
		if s.End <= end || s.Bytes < headerBytes {
			return false
		}
		end = s.End
		bytes += int64(s.Bytes)
	}
	return p.Start >= 0 && end == p.End && bytes == p.Bytes
}

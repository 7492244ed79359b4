package etcdraft

import (
	"encoding/binary"
	"slices"

	pb "go.etcd.io/raft/v3/raftpb"

	"quorumlab/rsm"
)

// The journal is a sequence of change records and snapshot records. A change record may update the
// HardState, truncate the front of the log, and append entries. Each entry overwrites any existing
// entries at or after its index. All integers are unsigned varints.
//
//	term, vote, commit      the new HardState, or zeros if unchanged
//	base, base term         the entry after which the log now starts, or zeros if unchanged;
//	                        later entries are kept only if the log contains this entry
//	number of entries       followed by each entry's term, index, type, data length and data
//
// A snapshot record contains the index, the term, the number of voters, the voter IDs and the
// state.

// hard is a version-independent equivalent of etcd's HardState.
type hard struct{ term, vote, commit uint64 }

// entry is a version-independent equivalent of etcd's Entry.
type entry struct {
	term, index uint64
	kind        pb.EntryType
	data        []byte
}

// snapshot is a version-independent equivalent of etcd's Snapshot.
type snapshot struct {
	index, term uint64
	voters      []uint64
	state       []byte
}

// record is a decoded change record. The data in its entries aliases the buffer that it was decoded
// from.
type record struct {
	hard
	base, baseTerm uint64
	entries        []entry
}

// begin appends the header of a change record to b. The caller must then append the entries.
func begin(b []byte, h hard, base, baseTerm uint64, entries int) []byte {
	for _, n := range [...]uint64{h.term, h.vote, h.commit, base, baseTerm, uint64(entries)} {
		b = binary.AppendUvarint(b, n)
	}
	return b
}

func (e entry) encode(b []byte) []byte {
	b = binary.AppendUvarint(b, e.term)
	b = binary.AppendUvarint(b, e.index)
	b = binary.AppendUvarint(b, uint64(e.kind))
	b = binary.AppendUvarint(b, uint64(len(e.data)))
	return append(b, e.data...)
}

func decodeRecord(b []byte) (record, bool) {
	d := decoder{rest: b}
	r := record{hard: hard{d.number(), d.number(), d.number()}, base: d.number(), baseTerm: d.number()}
	for n := d.number(); n > 0 && !d.failed; n-- {
		e := entry{term: d.number(), index: d.number(), kind: pb.EntryType(d.number()), data: d.bytes()}
		if last := len(r.entries) - 1; e.index == 0 || last >= 0 && e.index != r.entries[last].index+1 {
			return record{}, false
		}
		r.entries = append(r.entries, e)
	}
	return r, !d.failed && len(d.rest) == 0
}

func (s snapshot) encode() []byte {
	var b []byte
	for _, n := range slices.Concat([]uint64{s.index, s.term, uint64(len(s.voters))}, s.voters) {
		b = binary.AppendUvarint(b, n)
	}
	return append(b, s.state...)
}

func decodeSnapshot(b []byte) (snapshot, bool) {
	d := decoder{rest: b}
	s := snapshot{index: d.number(), term: d.number()}
	for n := d.number(); n > 0 && !d.failed; n-- {
		s.voters = append(s.voters, d.number())
	}
	s.state = d.rest
	return s, !d.failed && s.index > 0
}

// encodeRequest encodes a client request as the payload of a log entry.
func encodeRequest(r rsm.Request) []byte {
	b := make([]byte, 0, 2*binary.MaxVarintLen64+len(r.Command))
	b = binary.AppendUvarint(b, uint64(r.Client))
	b = binary.AppendUvarint(b, r.Sequence)
	return append(b, r.Command...)
}

// decodeRequest decodes the payload of a log entry. The empty entry at the start of each term
// decodes to a request with no client, which is a no-op.
func decodeRequest(data []byte) rsm.Request {
	d := decoder{rest: data}
	return rsm.Request{Client: rsm.ClientID(d.number()), Sequence: d.number(), Command: d.rest}
}

// decoder reads varints and byte strings from a buffer. After an error, its methods return zero
// values.
type decoder struct {
	rest   []byte
	failed bool
}

func (d *decoder) number() uint64 {
	n, size := binary.Uvarint(d.rest)
	if size <= 0 {
		d.failed, d.rest = true, nil
		return 0
	}
	d.rest = d.rest[size:]
	return n
}

func (d *decoder) bytes() []byte {
	n := d.number()
	if n > uint64(len(d.rest)) {
		d.failed = true
		return nil
	}
	b := d.rest[:n:n]
	d.rest = d.rest[n:]
	return b
}

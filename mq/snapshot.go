package mq

import (
	"encoding/binary"
	"errors"
	"slices"

	"quorumlab/internal/consensus/blob"
	"quorumlab/rsm"
)

// A snapshot consists of a small head followed by large pieces. There is one piece for each segment
// of each queue and partition, and one for each run of values (see value_runs.go). The head
// contains the rest of the state, and the length of each segment's piece. A piece is encoded again
// only if it has changed since the last snapshot, so the cost of a snapshot depends on the amount
// of change rather than on the number of messages.
//
// Once a segment has been encoded, its messages point into the piece, so their content is stored
// only once. Long message contents are separate pieces (see piece.go). A queue's pieces are blobs,
// which the protocol may move to its snapshot files, so a backlog needs very little memory. Values
// and logs always stay in memory.

// Snapshot implements rsm.StateMachine. It copies the entire state into one slice; use
// [Machine.SnapshotPieces] to avoid the copy.
func (m *Machine) Snapshot() []byte { return slices.Concat(m.SnapshotPieces()...) }

// SnapshotPieces returns the same bytes as Snapshot, split into immutable pieces. A piece that has
// not changed since an earlier call is reused rather than copied.
//
// A queue of a million 16-byte messages produces a 29 MB snapshot, most of which is unchanged in
// the next snapshot. Queues are therefore stored in segments of 256 messages, and SnapshotPieces
// encodes only the segments that have changed. The pieces share memory with earlier snapshots and
// with the messages themselves. Each message of 32 KiB or more is a separate piece, and each piece
// is a separate file on a replica's disk. After a snapshot, an idle message exists only in encoded
// form until it or a neighbouring message is accessed.
//
// BenchmarkSnapshot compares SnapshotPieces with Snapshot, and BenchmarkConsensusSnapshots shows
// that a long backlog does not slow the queue down.
func (m *Machine) SnapshotPieces() [][]byte {
	blobs := m.SnapshotBlobs()
	pieces := make([][]byte, len(blobs))
	for i, b := range blobs {
		pieces[i] = b.Load()
	}
	return pieces
}

// SnapshotBlobs is like SnapshotPieces, but returns blobs that may be backed by files. It is
// intended for the protocols in this module.
func (m *Machine) SnapshotBlobs() blob.List {
	m.freeBuffers()
	// clear the cache, because its blobs may move to snapshot files that are deleted along with
	// their messages
	m.valueContents = nil
	blobs := append(blob.List{nil}, blob.Of(m.valuePieces()...)...)
	m.eachPiece(func(p *piece) {
		blobs = blobs.Add(p.encoded)
		for _, content := range p.long {
			blobs = blobs.Add(content)
		}
	})
	m.freezeBlocks()
	head := m.encodeHead(nil)
	if m.hasLong() {
		head[0] |= snapshotLong
	}
	if !m.topics.Unused() {
		head[0] |= snapshotTopics
		blobs = m.topics.AppendSnapshot(blobs)
	}
	blobs[0] = blob.New(head)
	return blobs
}

// hasLong reports whether any message is large enough for its content to be stored separately from
// its segment in a snapshot.
func (m *Machine) hasLong() (found bool) {
	m.eachPiece(func(p *piece) { found = found || len(p.long) > 0 })
	return found
}

// Hash returns a hash of the state. Equal states have equal hashes, and different states almost
// certainly have different hashes. It is about as expensive as taking a snapshot.
func (m *Machine) Hash() uint64 {
	var h uint64
	m.eachPiece(func(p *piece) { h = rsm.HashWord(h, p.sum()) })
	m.hashedHead = m.encodeHead(m.hashedHead)
	h = rsm.HashBytes(h, m.hashedHead)
	for _, p := range m.valuePieces() {
		h = rsm.HashBytes(h, p)
	}
	if !m.topics.Unused() {
		h = rsm.HashBytes(h, m.topics.Summary())
	}
	return h
}

// eachPiece calls do with the encoding of every queue and log segment, in snapshot order. It first
// re-encodes each segment that has changed since it was last encoded.
func (m *Machine) eachPiece(do func(p *piece)) {
	for _, q := range m.queues.sorted {
		q.segments.spare = nil // drop the free list so that idle queues do not hold memory
		for _, seg := range q.segments.list {
			if seg != nil {
				seg.encode(&m.writer)
				do(&seg.piece)
			}
		}
	}
	for _, l := range m.logs.sorted {
		for i := range l.partitions {
			p := &l.partitions[i]
			for j := range p.list {
				p.encode(j, &m.writer)
				do(&p.list[j].piece)
			}
		}
	}
}

// encode serialises the segment's messages if they have changed since the last call. An unchanged
// segment is probably idle, so encode frees its decoded messages instead, unless any are leased.
func (s *segment) encode(w *pieceWriter) {
	if s.encoded != nil {
		s.freeze()
		return
	}
	w.b = binary.AppendUvarint(w.b, s.number)
	w.b = binary.AppendUvarint(w.b, uint64(s.live))
	s.piece = s.slots.encode(w, s.number*segmentSize)
}

// freezeBlocks frees the decoded form of messages that can be recovered from their segment's
// encoding. Every segment's encoding must be up to date.
func (m *Machine) freezeBlocks() {
	m.unsaved = 0
	for _, q := range m.queues.sorted {
		if len(q.held) == 0 {
			q.held = nil
		}
		for _, seg := range q.segments.list {
			if seg != nil && seg.slots != nil && seg.slots.stored != nil {
				seg.slots.freeze()
			}
		}
	}
}

// encode writes the message, which is in slot i of its segment, to w.
func (msg *message) encode(w *pieceWriter, i int) {
	b := append(w.b, byte(i), byte(msg.state))
	b = binary.AppendUvarint(b, uint64(msg.deliveries))
	b = appendDuration(b, msg.published)
	if msg.state == leased {
		b = binary.AppendUvarint(b, uint64(msg.consumer))
		b = appendDuration(b, msg.leasedAt)
		b = appendDuration(b, msg.deadline)
	}
	w.b = appendBytes(b, msg.key)
	w.content(i, msg.content)
	b = append(w.b, msg.parts())
	if msg.deadLetter != nil {
		b = msg.deadLetter.Death.appendTo(b)
	}
	if msg.more() {
		b = binary.AppendUvarint(appendBytes(b, msg.exchange), uint64(msg.properties))
		b = append(appendDuration(b, msg.expires), msg.priority)
		b = msg.deadLetter.appendCounts(b)
	}
	w.b = b
}

// encode serialises the records in the partition's i-th segment for a snapshot, unless they are
// unchanged since the last call.
func (p *partition) encode(i int, w *pieceWriter) {
	seg := p.list[i]
	if seg.encoded != nil {
		return
	}
	begin, end := p.extent(i)
	for offset := begin; offset < end; offset++ {
		r := p.at(offset)
		w.b = appendBytes(appendDuration(w.b, r.Published), r.Key)
		w.content(int(offset%segmentSize), blob.Memory(r.Body))
	}
	seg.piece = w.finish()
	seg.encoded = blob.Fixed(seg.encoded.Bytes())
	for offset := begin; offset < end; offset++ {
		r := p.at(offset)
		r.Body = w.shared(&seg.piece, int(offset%segmentSize), blob.Memory(r.Body)).Bytes()
	}
}

// extent returns the range of offsets held by the partition's i-th segment.
func (p *partition) extent(i int) (begin, end uint64) {
	begin = (p.first + uint64(i)) * segmentSize
	return max(begin, p.start), min(begin+segmentSize, p.end)
}

// The first byte of a snapshot holds its version and flags. Version 3 adds stored values, gateways
// and queue usage; version 2 is still written if the state contains none of these. The snapshotLong
// flag indicates that long message contents are separate pieces, and snapshotTopics indicates that
// a snapshot from package topics follows at the end.
const (
	snapshotVersion     = 2
	snapshotVersionUses = 3
	snapshotLong        = 0x80
	snapshotTopics      = 0x40
)

// encodeHead encodes a snapshot's metadata, which is everything except the stored values and
// messages, into buffer, overwriting its contents. Every segment must already be encoded, because
// the metadata includes the lengths of those encodings.
func (m *Machine) encodeHead(buffer []byte) []byte {
	b := append(buffer[:0], snapshotVersion)
	if m.tracksUses() {
		b[0] = snapshotVersionUses
	}
	for _, n := range []uint64{
		uint64(m.clock.now), m.clock.term, uint64(m.clock.reading),
		m.nextPos, m.generation, uint64(m.queues.count()),
	} {
		b = binary.AppendUvarint(b, n)
	}
	for _, q := range m.queues.sorted {
		b = q.appendTo(b)
	}
	b = binary.AppendUvarint(b, uint64(m.logs.count()))
	for _, l := range m.logs.sorted {
		b = l.appendTo(b)
	}
	b = binary.AppendUvarint(b, uint64(m.exchanges.count()))
	for _, x := range m.exchanges.sorted {
		b = appendExchange(appendBytes(b, x.name), x.kind, x.options)
		b = binary.AppendUvarint(b, uint64(x.bindings.length))
		for t := range x.bindings.all() {
			b = appendBytes(appendBytes(b, t.pattern), t.labelledName())
		}
	}
	b = binary.AppendUvarint(b, uint64(len(m.producers.byID)))
	for p := m.producers.oldest; p != nil; p = p.newer {
		b = p.appendTo(b)
	}
	if m.tracksUses() {
		b = m.appendUses(b)
		b = binary.AppendUvarint(b, uint64(m.values.count()))
	}
	return b
}

// tracksUses reports whether the state needs snapshot version 3, because it contains values or a
// queue with an idle timeout, or has ever had a gateway.
func (m *Machine) tracksUses() bool {
	if m.lastGateway > 0 || m.values.count() > 0 {
		return true
	}
	for _, q := range m.queues.sorted {
		if q.options.Expires > 0 {
			return true
		}
	}
	return false
}

func (m *Machine) appendUses(b []byte) []byte {
	b = binary.AppendUvarint(b, uint64(m.lastGateway))
	b = binary.AppendUvarint(b, uint64(len(m.gateways)))
	for _, g := range m.gateways {
		b = appendDuration(binary.AppendUvarint(b, uint64(g.id)), g.deadline)
	}
	for _, q := range m.queues.sorted {
		b = binary.AppendUvarint(appendDuration(b, q.used), uint64(len(q.subscriptions)))
		for _, s := range q.subscriptions {
			b = appendBool(binary.AppendUvarint(b, uint64(s.consumer)), s.exclusive)
		}
	}
	return b
}

func (q *queue) appendTo(b []byte) []byte {
	b = q.options.appendTo(appendBytes(b, q.name))
	b = q.Counters.appendTo(b)
	b = binary.AppendUvarint(b, q.next)
	b = binary.AppendUvarint(b, q.cursor)
	n := 0
	for _, seg := range q.segments.list {
		if seg != nil {
			n++
		}
	}
	b = binary.AppendUvarint(b, uint64(n))
	for _, seg := range q.segments.list {
		if seg != nil {
			b = binary.AppendUvarint(b, uint64(seg.encoded.Len()))
		}
	}
	return b
}

func (l *log) appendTo(b []byte) []byte {
	b = l.options.appendTo(appendBytes(b, l.name))
	for i := range l.partitions {
		p := &l.partitions[i]
		b = binary.AppendUvarint(binary.AppendUvarint(b, p.start), p.end)
		for _, seg := range p.list {
			b = binary.AppendUvarint(b, uint64(seg.encoded.Len()))
		}
	}
	b = binary.AppendUvarint(b, uint64(l.groups.count()))
	for _, g := range l.groups.sorted {
		b = binary.AppendUvarint(appendBytes(b, g.name), g.generation)
		b = binary.AppendUvarint(b, uint64(len(g.members)))
		for _, x := range g.members {
			b = appendDuration(binary.AppendUvarint(b, uint64(x.id)), x.timeout)
			b = appendDuration(b, x.deadline)
		}
		for _, c := range g.committed {
			b = binary.AppendUvarint(appendBool(b, c.known), c.offset)
		}
	}
	return b
}

func (p *producer) appendTo(b []byte) []byte {
	b = binary.AppendUvarint(b, uint64(p.id))
	b = binary.AppendUvarint(b, p.highest)
	b = appendDuration(b, p.lastSeen)
	for _, a := range p.responses {
		b = binary.AppendUvarint(binary.AppendUvarint(b, a.value), a.content)
	}
	return b
}

var errSnapshot = errors.New("message queue: malformed snapshot")

// Restore implements rsm.StateMachine.
func (m *Machine) Restore(snapshot []byte) error { return m.RestoreBlobs(blob.Of(snapshot)) }

// RestoreBlobs is like Restore, but leaves file-backed messages on disk instead of loading them. It
// is intended for the protocols in this module.
func (m *Machine) RestoreBlobs(snapshot blob.List) error {
	var restored *Machine
	var h head
	body, ok := snapshot.Cut(func(prefix []byte) (left int, ok bool) {
		r := &reader{rest: prefix}
		restored, h = New(), head{}
		ok = restored.restoreHead(r, &h)
		return len(r.rest), ok
	})
	if !ok || !restored.restoreBody(body, h) {
		return errSnapshot
	}
	restored.onReady = m.onReady
	restored.observe = m.observe
	known := m.queues.list()
	*m = *restored
	m.topics.Env = (*topicsEnv)(m)
	for _, q := range slices.Concat(known, m.queues.list()) { // include queues that no longer exist
		m.notify(q)
	}
	return nil
}

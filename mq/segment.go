package mq

import (
	"time"

	"quorumlab/internal/consensus/blob"
)

// segmentSize is the number of message positions in a segment. If any message in a segment changes,
// the next snapshot rewrites the whole segment.
const segmentSize = 256

// segment covers segmentSize consecutive positions in a queue, not all of which need hold a
// message. Most segments of a long queue are idle, so we freeze them: we drop the decoded messages
// and keep only their snapshot encoding, which may be on disk.
type segment struct {
	number uint64 // the segment starts at position number × segmentSize
	live   int    // number of messages
	piece
	slots *segmentSlots // nil while the segment is frozen
}

// message is a message as stored in a queue.
type message struct {
	state      messageState
	marked     bool // temporary flag for detecting duplicate leases in one command
	pos        uint64
	priority   uint8
	deliveries uint32 // number of deliveries so far, including the current lease
	heapIndex  int32  // index in the queue's lease heap
	published  time.Duration
	leasedAt   time.Duration // when the current lease started
	deadline   time.Duration // when the current lease expires
	expires    time.Duration // when the message's own TTL expires; zero if it has no TTL
	consumer   ConsumerID    // current lease holder
	exchange   string        // source exchange; set only for dead letters and messages with properties
	key        string        // routing key
	content    blob.Span     // encoded properties followed by the body
	properties uint32        // length of the properties within content
	deadLetter *deadLetter   // nil unless the message is a dead letter
}

func (msg *message) body() blob.Span {
	return msg.content.Slice(int(msg.properties), msg.content.Len())
}

func (msg *message) bodyLength() uint64 { return uint64(msg.content.Len()) - uint64(msg.properties) }

func (msg *message) encodedProperties() blob.Span { return msg.content.Slice(0, int(msg.properties)) }

// record converts the message to a log record.
func (msg *message) record() Record { return Record{Key: msg.key, Body: msg.body().Bytes()} }

type messageState uint8

const (
	absent messageState = iota
	ready
	leased
)

// segments holds a queue's segments in order, starting at the first non-empty segment.
type segments struct {
	first uint64          // segment number of list[0]
	list  []*segment      // nil for a segment without messages
	spare []*segmentSlots // small free list of empty slot arrays
}

// at returns the message at position pos, or nil if there is none.
func (s *segments) at(pos uint64) *message {
	seg := s.of(pos)
	if seg == nil {
		return nil
	}
	seg.thaw()
	if msg := seg.slots.at(pos % segmentSize); msg.state != absent {
		return msg
	}
	return nil
}

// of returns the segment that covers position pos, or nil if there is none.
func (s *segments) of(pos uint64) *segment {
	i := pos/segmentSize - s.first
	if pos/segmentSize < s.first || i >= uint64(len(s.list)) {
		return nil
	}
	return s.list[i]
}

// put allocates storage for a new message at position pos, which must be greater than that of every
// existing message.
func (s *segments) put(pos uint64) *message {
	number := pos / segmentSize
	if len(s.list) == 0 {
		s.first = number
	}
	for uint64(len(s.list)) <= number-s.first {
		s.list = append(s.list, nil)
	}
	i := number - s.first
	if s.list[i] == nil {
		s.list[i] = &segment{number: number, slots: s.fresh()}
	}
	seg := s.list[i]
	seg.thaw()
	seg.live++
	seg.changed()
	m := seg.slots.at(pos % segmentSize)
	m.pos = pos
	return m
}

// fresh returns empty storage for a segment's messages, from the free list if possible.
func (s *segments) fresh() *segmentSlots {
	if last := len(s.spare) - 1; last >= 0 {
		slots := s.spare[last]
		s.spare = s.spare[:last]
		return slots
	}
	return new(segmentSlots)
}

// freeze frees the segment's decoded messages and keeps only their snapshot encoding, from which
// they are decoded again on demand. It does nothing if the segment has changed since it was last
// encoded, or if it contains leased messages, to which the queue holds pointers.
func (s *segment) freeze() {
	if s.slots != nil && s.encoded != nil && !s.slots.hasLeased() {
		s.slots = nil
	}
}

func (s *segment) thaw() {
	if s.slots == nil {
		s.slots = &segmentSlots{stored: findBlocks(s.piece)}
	}
}

// changed marks the segment that contains pos as dirty, so that the next snapshot encodes it again.
func (s *segments) changed(pos uint64) { s.of(pos).changed() }

// remove deletes the message at position pos. The message's segment must be in decoded form, which
// is the case after a call to at.
func (s *segments) remove(pos uint64) {
	seg := s.of(pos)
	*seg.slots.at(pos % segmentSize) = message{}
	seg.live--
	seg.changed()
	if seg.live > 0 {
		return
	}
	if len(s.spare) < 2 {
		seg.slots.stored = nil
		s.spare = append(s.spare, seg.slots)
	}
	s.drop(seg)
}

// drop deletes a segment.
func (s *segments) drop(seg *segment) {
	s.list[seg.number-s.first] = nil
	for len(s.list) > 0 && s.list[0] == nil {
		s.list = s.list[1:]
		s.first++
	}
}

package mq

import (
	"time"

	"quorumlab/internal/blob"
)

// segmentSize is the number of places in a segment. A snapshot encodes a whole segment
// if one of its messages has changed.
const segmentSize = 256

// segment contains consecutive places of a queue, some of them with a message. In a long
// queue, most segments are only waiting. They are frozen: only their pieces remain, which
// may be on the disk.
type segment struct {
	number uint64 // its first place is number × segmentSize
	live   int    // number of messages
	piece
	slots *segmentSlots // nil while it is frozen
}

// message is a message in its place in a queue.
type message struct {
	state      messageState
	marked     bool // temporary mark while a command is being checked
	pos        uint64
	priority   uint8
	deliveries uint32 // so far, including the current lease
	heapIndex  int32  // index in the heap of leases
	published  time.Duration
	leasedAt   time.Duration // when its lease began
	deadline   time.Duration // when its lease ends
	expires    time.Duration // end of the message's own time to live; zero means none
	consumer   ConsumerID    // the holder of the lease
	exchange   string        // of the publish, if it had properties
	key        string        // of the publish
	content    blob.Span     // the properties and the body
	properties uint32        // length of the properties
	deadLetter *deadLetter   // only for dead letters
}

func (msg *message) body() blob.Span {
	return msg.content.Slice(int(msg.properties), msg.content.Len())
}

func (msg *message) bodyLength() uint64 { return uint64(msg.content.Len()) - uint64(msg.properties) }

func (msg *message) encodedProperties() blob.Span { return msg.content.Slice(0, int(msg.properties)) }

// record returns the message as a record of a log.
func (msg *message) record() Record { return Record{Key: msg.key, Body: msg.body().Bytes()} }

type messageState uint8

const (
	absent messageState = iota
	ready
	leased
)

// segments contains the segments of a queue, from the first to the last one with a
// message.
type segments struct {
	first uint64          // number of list[0]
	list  []*segment      // nil for a segment without messages
	spare []*segmentSlots // a few empty ones for reuse
}

// at returns the message in a place, or nil.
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

// of returns the segment of a place, or nil.
func (s *segments) of(pos uint64) *segment {
	i := pos/segmentSize - s.first
	if pos/segmentSize < s.first || i >= uint64(len(s.list)) {
		return nil
	}
	return s.list[i]
}

// put returns the slot for a new message. Its place must be after all others.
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

// fresh returns empty slots.
func (s *segments) fresh() *segmentSlots {
	if last := len(s.spare) - 1; last >= 0 {
		slots := s.spare[last]
		s.spare = s.spare[:last]
		return slots
	}
	return new(segmentSlots)
}

// freeze gives up the slots, unless the segment has changed or the queue points to one of
// its messages, as it does to leased ones. Segments thaw when a message is used.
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

// changed marks the segment of a message in use as changed, so that the next snapshot
// encodes it again.
func (s *segments) changed(pos uint64) { s.of(pos).changed() }

// remove deletes a message in use.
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

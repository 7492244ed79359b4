package mq

import "encoding/binary"

// Commit records that a consumer group has processed all records in a partition before Offset.
// Committing before processing gives at-most-once delivery, and committing afterwards gives
// at-least-once delivery.
//
// Committed offsets never decrease: a lower offset is accepted but has no effect. This matters when
// a client opens a new session and a delayed copy of an earlier commit arrives after a later
// commit.
//
// Errors: ErrUnknownQueue, ErrWrongType, ErrUnknownMember, ErrStaleGeneration, ErrUnknownPartition,
// ErrNotAssigned, ErrOffsetOutOfRange.
type Commit struct {
	change
	Log        string
	Group      string
	Member     ConsumerID
	Generation uint64
	Partition  uint32
	Offset     uint64 // offset of the first unprocessed record
}

func (c Commit) kind() kind { return kindCommit }

func (c Commit) membership() membership {
	return membership{Log: c.Log, Group: c.Group, Member: c.Member, Generation: c.Generation}
}

func (c Commit) appendTo(b []byte) []byte {
	b = binary.AppendUvarint(c.membership().appendTo(b), uint64(c.Partition))
	return binary.AppendUvarint(b, c.Offset)
}

func decodeCommit(r *reader) Commit {
	m := decodeMembership(r)
	return Commit{
		Log: m.Log, Group: m.Group, Member: m.Member, Generation: m.Generation,
		Partition: r.number32(), Offset: r.number(),
	}
}

// Result decodes the response to the command.
func (c Commit) Result(response []byte) error { return readDone(response) }

func (m *Machine) applyCommit(c Commit) ([]byte, *Error) {
	_, p, err := m.partition(c.Log, c.Partition)
	if err != nil {
		return nil, err
	}
	g, i, err := m.find(c.membership())
	if err != nil {
		return nil, err
	}
	if first, count := g.assignment(i); c.Partition < first || c.Partition >= first+count {
		return nil, errorf(ErrNotAssigned, "%d in generation %d of group %q", c.Partition, g.generation, c.Group)
	}
	if c.Offset > p.end {
		return nil, errorf(ErrOffsetOutOfRange, "Offset %d: must be at most %d", c.Offset, p.end)
	}
	offset := &g.committed[c.Partition]
	offset.offset, offset.known = max(offset.offset, c.Offset), true
	return doneResponse, nil
}

// DescribeGroup returns the generation, members and committed offsets of a consumer group.
//
// Errors: ErrUnknownQueue, ErrWrongType.
type DescribeGroup struct {
	question
	Log   string
	Group string
}

// GroupState is the result of [DescribeGroup]. It is empty if no member has ever joined the group.
type GroupState struct {
	Generation uint64
	Members    []ConsumerID
	Partitions []PartitionOffset
}

func (c DescribeGroup) kind() kind { return kindDescribeGroup }

func (c DescribeGroup) appendTo(b []byte) []byte { return appendBytes(appendBytes(b, c.Log), c.Group) }

// Result decodes the response to the command.
func (c DescribeGroup) Result(response []byte) (GroupState, error) {
	r, err := readResponse(response)
	if err != nil {
		return GroupState{}, err
	}
	state := GroupState{Generation: r.number()}
	for range r.count() {
		state.Members = append(state.Members, ConsumerID(r.number()))
	}
	state.Partitions = decodePartitionOffsets(&r)
	if err := r.finish(); err != nil {
		return GroupState{}, err
	}
	return state, nil
}

func (m *Machine) applyDescribeGroup(c DescribeGroup) ([]byte, *Error) {
	l, err := m.log(c.Log)
	if err != nil {
		return nil, err
	}
	g, ok := l.groups.get(c.Group)
	if !ok {
		g = &group{}
	}
	b := binary.AppendUvarint([]byte{0}, g.generation)
	b = binary.AppendUvarint(b, uint64(len(g.members)))
	for _, x := range g.members {
		b = binary.AppendUvarint(b, uint64(x.id))
	}
	return g.appendOffsets(b, 0, uint32(len(g.committed))), nil
}

package mq

import (
	"encoding/binary"
	"slices"
	"time"
)

// Join adds a consumer to a group, creating the group if necessary, and returns the consumer's
// assigned partitions. After a rebalance, an existing member sends Join again to learn its new
// assignment; doing so does not start another generation.
//
// Errors: ErrUnknownQueue, ErrWrongType, ErrBadName, ErrBadOption.
type Join struct {
	change
	Log    string
	Group  string
	Member ConsumerID
	// SessionTimeout is how long the member may go without a heartbeat before it is removed from
	// the group. It must not exceed MaxSessionTimeout. If zero, it defaults to
	// DefaultSessionTimeout.
	SessionTimeout time.Duration
}

// Joined is the result of [Join].
type Joined struct {
	Generation uint64
	Partitions []PartitionOffset // partitions assigned to this member
}

// PartitionOffset is a consumer group's committed offset for one partition.
type PartitionOffset struct {
	Partition uint32
	Committed bool // whether an offset has been committed
	Offset    uint64
}

func (c Join) kind() kind { return kindJoin }

func (c Join) appendTo(b []byte) []byte {
	b = appendBytes(appendBytes(b, c.Log), c.Group)
	return appendDuration(binary.AppendUvarint(b, uint64(c.Member)), c.SessionTimeout)
}

// Result decodes the response to the command.
func (c Join) Result(response []byte) (Joined, error) {
	r, err := readResponse(response)
	if err != nil {
		return Joined{}, err
	}
	joined := Joined{Generation: r.number(), Partitions: decodePartitionOffsets(&r)}
	if err := r.finish(); err != nil {
		return Joined{}, err
	}
	return joined, nil
}

func (m *Machine) applyJoin(c Join) ([]byte, *Error) {
	l, err := m.log(c.Log)
	if err != nil {
		return nil, err
	}
	if err := checkName("Group", c.Group); err != nil {
		return nil, err
	}
	if err := checkDuration("SessionTimeout", c.SessionTimeout, MaxSessionTimeout); err != nil {
		return nil, err
	}
	timeout := c.SessionTimeout
	if timeout == 0 {
		timeout = DefaultSessionTimeout
	}
	g, ok := l.groups.get(c.Group)
	if !ok {
		g = &group{name: c.Group, committed: make([]committed, len(l.partitions))}
		l.groups.add(g)
	}
	i, ok := g.search(c.Member)
	if !ok {
		g.members = slices.Insert(g.members, i, groupMember{id: c.Member})
		g.rebalance(m)
	}
	g.members[i].timeout = timeout
	g.members[i].deadline = m.clock.now + timeout
	m.dueAt(g.members[i].deadline)
	first, count := g.assignment(i)
	return g.appendOffsets(binary.AppendUvarint([]byte{0}, g.generation), first, count), nil
}

// appendOffsets encodes the group's committed offsets for count partitions, starting at first.
func (g *group) appendOffsets(b []byte, first, count uint32) []byte {
	b = binary.AppendUvarint(b, uint64(count))
	for p := first; p < first+count; p++ {
		b = binary.AppendUvarint(b, uint64(p))
		b = appendBool(b, g.committed[p].known)
		b = binary.AppendUvarint(b, g.committed[p].offset)
	}
	return b
}

func decodePartitionOffsets(r *reader) []PartitionOffset {
	var offsets []PartitionOffset
	for range r.count() {
		offsets = append(offsets, PartitionOffset{Partition: r.number32(), Committed: r.bool(), Offset: r.number()})
	}
	return offsets
}

// membership identifies a group member and the generation that it believes to be current.
type membership struct {
	change
	Log        string
	Group      string
	Member     ConsumerID
	Generation uint64
}

func (c membership) appendTo(b []byte) []byte {
	b = appendBytes(appendBytes(b, c.Log), c.Group)
	return binary.AppendUvarint(binary.AppendUvarint(b, uint64(c.Member)), c.Generation)
}

func decodeMembership(r *reader) membership {
	return membership{Log: r.string(), Group: r.string(), Member: ConsumerID(r.number()), Generation: r.number()}
}

// Heartbeat renews a member's session in a consumer group.
//
// Errors: ErrUnknownQueue, ErrWrongType, ErrUnknownMember, ErrStaleGeneration. After
// ErrUnknownMember or ErrStaleGeneration, the member must rejoin the group.
type Heartbeat struct {
	change
	Log        string
	Group      string
	Member     ConsumerID
	Generation uint64
}

func (c Heartbeat) kind() kind               { return kindHeartbeat }
func (c Heartbeat) appendTo(b []byte) []byte { return membership(c).appendTo(b) }

// Result decodes the response to the command.
func (c Heartbeat) Result(response []byte) error { return readDone(response) }

func (m *Machine) applyHeartbeat(c Heartbeat) ([]byte, *Error) {
	g, i, err := m.find(membership(c))
	if err != nil {
		return nil, err
	}
	g.members[i].deadline = m.clock.now + g.members[i].timeout
	m.dueAt(g.members[i].deadline)
	return doneResponse, nil
}

// Leave removes a member from its group.
//
// Errors: ErrUnknownQueue, ErrWrongType, ErrUnknownMember.
type Leave struct {
	change
	Log    string
	Group  string
	Member ConsumerID
}

func (c Leave) kind() kind { return kindLeave }

func (c Leave) appendTo(b []byte) []byte {
	return binary.AppendUvarint(appendBytes(appendBytes(b, c.Log), c.Group), uint64(c.Member))
}

// Result decodes the response to the command.
func (c Leave) Result(response []byte) error { return readDone(response) }

func (m *Machine) applyLeave(c Leave) ([]byte, *Error) {
	l, err := m.log(c.Log)
	if err != nil {
		return nil, err
	}
	g, ok := l.groups.get(c.Group)
	i := 0
	if ok {
		i, ok = g.search(c.Member)
	}
	if !ok {
		return nil, errorf(ErrUnknownMember, "%d of group %q", c.Member, c.Group)
	}
	g.members = slices.Delete(g.members, i, i+1)
	g.rebalance(m)
	return doneResponse, nil
}

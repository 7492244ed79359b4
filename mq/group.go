package mq

import (
	"cmp"
	"slices"
	"time"
)

// group is a set of consumers that share the partitions of a log, together with their
// progress. Whenever the membership changes, a new generation begins and the partitions
// are assigned again.
type group struct {
	name       string
	generation uint64
	members    []groupMember // sorted by ID
	committed  []committed   // by partition
}

// groupMember is a consumer that stays in the group as long as it sends heartbeats.
type groupMember struct {
	id       ConsumerID
	timeout  time.Duration
	deadline time.Duration
}

// committed is an offset, if one has been committed.
type committed struct {
	offset uint64
	known  bool
}

// Limits for the silence of a group member (session.timeout.ms in Kafka).
const (
	DefaultSessionTimeout = 45 * time.Second
	MaxSessionTimeout     = 30 * time.Minute
)

func (g *group) getName() string { return g.name }

func (g *group) search(id ConsumerID) (int, bool) {
	return slices.BinarySearchFunc(g.members, id, func(m groupMember, id ConsumerID) int {
		return cmp.Compare(m.id, id)
	})
}

// rebalance starts a new generation. Its number is higher than all earlier ones in any
// group, so it can't be confused with a generation of a deleted group.
func (g *group) rebalance(m *Machine) {
	m.generation++
	g.generation = m.generation
}

// expire removes members that have been silent for too long.
func (g *group) expire(m *Machine) {
	before := len(g.members)
	g.members = slices.DeleteFunc(g.members, func(x groupMember) bool { return x.deadline <= m.clock.now })
	if len(g.members) < before {
		g.rebalance(m)
	}
}

func (g *group) due() time.Duration {
	due := never
	for _, x := range g.members {
		due = min(due, x.deadline)
	}
	return due
}

// assignment returns the consecutive partitions that are assigned to the member at index i.
// All shares have the same size, or differ by one (Kafka's range assignor).
func (g *group) assignment(i int) (first, count uint32) {
	partitions, members := uint32(len(g.committed)), uint32(len(g.members))
	each, more := partitions/members, partitions%members
	at := uint32(i)
	return at*each + min(at, more), each + min(1, max(more, at)-at)
}

// find returns a group and the index of a member in its current generation.
func (m *Machine) find(c membership) (*group, int, *Error) {
	l, err := m.log(c.Log)
	if err != nil {
		return nil, 0, err
	}
	g, ok := l.groups.get(c.Group)
	if !ok {
		return nil, 0, errorf(ErrUnknownMember, "%d: log %q has no group %q", c.Member, c.Log, c.Group)
	}
	i, ok := g.search(c.Member)
	switch {
	case !ok:
		return nil, 0, errorf(ErrUnknownMember, "%d of group %q", c.Member, c.Group)
	case c.Generation != g.generation:
		return nil, 0, errorf(ErrStaleGeneration, "%d of group %q: the newest is %d", c.Generation, c.Group, g.generation)
	}
	return g, i, nil
}

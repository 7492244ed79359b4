package mq

import (
	"cmp"
	"slices"
	"time"
)

// group is a consumer group: a set of consumers that divide up a log's partitions, together with
// their committed offsets. Every membership change starts a new generation and reassigns the
// partitions.
type group struct {
	name       string
	generation uint64
	members    []groupMember // sorted by ID
	committed  []committed   // indexed by partition
}

// groupMember is a member of a consumer group. It is removed if it stops sending heartbeats.
type groupMember struct {
	id       ConsumerID
	timeout  time.Duration
	deadline time.Duration
}

// committed is a group's committed offset for one partition. known is false until the first commit.
type committed struct {
	offset uint64
	known  bool
}

// Default and maximum values of Join.SessionTimeout, which corresponds to session.timeout.ms in
// Kafka.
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

// rebalance starts a new generation. Generation numbers come from a counter shared by all groups,
// so a recreated group never reuses a generation of a deleted group.
func (g *group) rebalance(m *Machine) {
	m.generation++
	g.generation = m.generation
}

// expire removes the members whose session has timed out, and rebalances the group if there were
// any.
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

// assignment returns the range of partitions assigned to the member at index i. As with Kafka's
// range assignor, the sizes of the ranges differ by at most one.
func (g *group) assignment(i int) (first, count uint32) {
	partitions, members := uint32(len(g.committed)), uint32(len(g.members))
	each, more := partitions/members, partitions%members
	at := uint32(i)
	return at*each + min(at, more), each + min(1, max(more, at)-at)
}

// find returns the group named by c and the member's index in it. It returns an error if the member
// is unknown or its generation is stale.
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

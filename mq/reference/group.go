package reference

import (
	"cmp"
	"slices"
	"time"

	"quorumlab/mq"
)

type group struct {
	name       string
	generation uint64
	members    []member // sorted by ID
	committed  []mq.PartitionOffset
}

type member struct {
	id                mq.ConsumerID
	timeout, deadline time.Duration
}

func (m *Machine) member(log, group string, id mq.ConsumerID, generation uint64, check bool) (*group, int, any) {
	l, rejection := m.logOf(log)
	if rejection != nil {
		return nil, 0, rejection
	}
	for _, g := range l.groups {
		for i, gm := range g.members {
			if g.name != group || gm.id != id {
				continue
			}
			if check && generation != g.generation {
				return nil, 0, mq.ErrStaleGeneration
			}
			return g, i, nil
		}
	}
	return nil, 0, mq.ErrUnknownMember
}

func (m *Machine) join(c mq.Join) any {
	l, rejection := m.logOf(c.Log)
	if rejection != nil {
		return rejection
	}
	if c.Group == "" {
		return mq.ErrBadName
	}
	if c.SessionTimeout < 0 || c.SessionTimeout > 30*time.Minute {
		return mq.ErrBadOption
	}
	timeout := c.SessionTimeout
	if timeout == 0 {
		timeout = 45 * time.Second
	}
	i := slices.IndexFunc(l.groups, func(g *group) bool { return g.name == c.Group })
	if i < 0 {
		i = len(l.groups)
		g := &group{name: c.Group}
		for p := range l.partitions {
			g.committed = append(g.committed, mq.PartitionOffset{Partition: uint32(p)})
		}
		l.groups = append(l.groups, g)
	}
	g := l.groups[i]
	joining := member{id: c.Member, timeout: timeout, deadline: m.now + timeout}
	at := slices.IndexFunc(g.members, func(gm member) bool { return gm.id == c.Member })
	if at >= 0 {
		g.members[at] = joining
	} else {
		g.members = append(g.members, joining)
		slices.SortFunc(g.members, func(a, b member) int { return cmp.Compare(a.id, b.id) })
		m.rebalance(g)
	}
	joined := mq.Joined{Generation: g.generation}
	for p := range l.partitions {
		if g.owner(p) == c.Member {
			joined.Partitions = append(joined.Partitions, g.committed[p])
		}
	}
	return joined
}

func (m *Machine) heartbeat(c mq.Heartbeat) any {
	g, i, rejection := m.member(c.Log, c.Group, c.Member, c.Generation, true)
	if rejection != nil {
		return rejection
	}
	g.members[i].deadline = m.now + g.members[i].timeout
	return nil
}

func (m *Machine) leave(c mq.Leave) any {
	g, i, rejection := m.member(c.Log, c.Group, c.Member, 0, false)
	if rejection != nil {
		return rejection
	}
	g.members = slices.Delete(g.members, i, i+1)
	m.rebalance(g)
	return nil
}

func (m *Machine) commit(c mq.Commit) any {
	_, p, rejection := m.partitionOf(c.Log, c.Partition)
	if rejection != nil {
		return rejection
	}
	g, _, rejection := m.member(c.Log, c.Group, c.Member, c.Generation, true)
	if rejection != nil {
		return rejection
	}
	if g.owner(int(c.Partition)) != c.Member {
		return mq.ErrNotAssigned
	}
	if c.Offset > uint64(len(p.records)) {
		return mq.ErrOffsetOutOfRange
	}
	if before := g.committed[c.Partition]; before.Committed && c.Offset < before.Offset {
		return nil // committed offsets never decrease
	}
	g.committed[c.Partition] = mq.PartitionOffset{Partition: c.Partition, Committed: true, Offset: c.Offset}
	return nil
}

func (m *Machine) describeGroup(c mq.DescribeGroup) any {
	l, rejection := m.logOf(c.Log)
	if rejection != nil {
		return rejection
	}
	var state mq.GroupState
	for _, g := range l.groups {
		if g.name == c.Group {
			state.Generation, state.Partitions = g.generation, slices.Clone(g.committed)
			for _, gm := range g.members {
				state.Members = append(state.Members, gm.id)
			}
		}
	}
	return state
}

// owner returns the member to which a partition is assigned. It computes the size of each member's
// range by dealing out the partitions round-robin.
func (g *group) owner(partition int) mq.ConsumerID {
	dealt := make([]int, len(g.members))
	for p := range g.committed {
		dealt[p%len(g.members)]++
	}
	i := 0
	for partition >= dealt[i] {
		partition -= dealt[i]
		i++
	}
	return g.members[i].id
}

func (m *Machine) rebalance(g *group) {
	m.generations++
	g.generation = m.generations
}

func (m *Machine) expireMembers(g *group) {
	before := len(g.members)
	g.members = slices.DeleteFunc(g.members, func(gm member) bool { return gm.deadline <= m.now })
	if len(g.members) < before {
		m.rebalance(g)
	}
}

package lab

import (
	"slices"

	"quorumlab/lab/queue"
	"quorumlab/mq"
)

// This file applies settings to scenarios that use the replicated logs of package mq.

// hasReplicatedLog reports whether the scenario has publishers and a consumer group that reads a
// log, and specifies a load for every client.
func (d *draft) hasReplicatedLog() bool {
	m, _ := d.messaging()
	return len(m.Roles) == len(d.Clients) && len(clientsWith[queue.Publisher](m)) > 0 && len(membersOf(m)) > 0
}

// membersOf returns the client indexes of the members of the first consumer group. Settings do not
// affect any other log readers.
func membersOf(m queue.Messaging) (members []int) {
	var first queue.Follower
	for _, i := range clientsWith[queue.Follower](m) {
		f := m.Roles[i].(queue.Follower)
		if first.Group == "" {
			first = f
		}
		if f.Group != "" && f.Group == first.Group && f.Log == first.Log {
			members = append(members, i)
		}
	}
	return members
}

func (d *draft) replicatedLogEdits() appliers {
	all := appliers{"partitions": onQueue(setPartitions)}
	if m, _ := d.messaging(); !m.Roles[membersOf(m)[0]].(queue.Follower).CommitFirst {
		all["commit-interval"] = onQueue(setCommitInterval)
	}
	if d.hasWorkQueue() { // the remaining settings apply to the work queue instead
		return all
	}
	all["publish-rate"] = onQueue(setPublishRate)
	all["burst"] = onQueue(setBurst)
	all["work-time"] = onMembers(func(_ *queue.Follower, l *Load, v settingValue) { l.Think = v.duration })
	all["prefetch"] = onMembers(func(f *queue.Follower, _ *Load, v settingValue) { f.Max = int(v.number) })
	all["consumers"] = onQueue(func(d *draft, m *queue.Messaging, v settingValue) {
		d.resizeConsumers(m, membersOf(*m), int(v.number))
	})
	return all
}

// onMembers returns an applier that calls edit for each member of the first consumer group.
func onMembers(edit func(f *queue.Follower, load *Load, v settingValue)) func(*draft, settingValue) {
	return onQueue(func(d *draft, m *queue.Messaging, v settingValue) {
		for _, i := range membersOf(*m) {
			f := m.Roles[i].(queue.Follower)
			edit(&f, &d.Clients[i], v)
			m.Roles[i] = f
		}
	})
}

func setCommitInterval(_ *draft, m *queue.Messaging, v settingValue) {
	m.Push = true // even with terms=own
	for _, i := range membersOf(*m) {
		f := m.Roles[i].(queue.Follower)
		f.CommitEvery = v.duration
		m.Roles[i] = f
	}
}

func setPartitions(_ *draft, m *queue.Messaging, v settingValue) {
	m.Push = true // even with terms=own
	log := m.Roles[membersOf(*m)[0]].(queue.Follower).Log
	m.Declarations = slices.Clone(m.Declarations)
	for i, c := range m.Declarations {
		if d, ok := c.(mq.DeclareLog); ok && d.Log == log {
			d.Options.Partitions = uint32(v.number)
			m.Declarations[i] = d
		}
	}
	editPublishers(m, func(p *queue.Publisher) {
		if p.Log == log {
			p.Partition = 0
			p.Spread = true
		}
	})
}

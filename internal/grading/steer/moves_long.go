package steer

import "slices"

// The moves of long runs take as many steps as a backlog needs.

// burst gives the actor new commands, and delivers nothing. It returns their operations.
func (d *driver) burst(commands int) []*operation {
	known := len(d.clients.operations)
	for range commands {
		d.do(action{kind: request, server: d.actor.id, operation: d.labels + 1})
	}
	return slices.Clone(d.clients.operations[known:])
}

// retry repeats unanswered writes after a flow, as long as that helps. A busy leader may refuse commands, and
// then no server would fall further behind than the leader's window.
func (d *driver) retry(writes []*operation, servers []*machine, done func() bool) {
	if len(servers) < d.majority() {
		return // no answers are due
	}
	completed := func(o *operation) bool { return o.completed }
	for round := 0; d.actor.leads() && !done(); round++ {
		before := len(writes)
		writes = slices.DeleteFunc(writes, completed)
		accepted := before - len(writes)
		if len(writes) == 0 || round > 0 && accepted == 0 {
			return
		}
		for _, o := range writes[:min(len(writes), 2*accepted+1)] {
			d.do(action{kind: request, server: d.actor.id, operation: o.label})
		}
		d.loseOutbox()
		d.flow(servers, done)
	}
}

// loseOutbox loses what the actor has sent to other servers, so that it has to send its backlog at once.
func (d *driver) loseOutbox() {
	d.actor.outbox = slices.DeleteFunc(d.actor.outbox, func(m *message) bool { return m.to != m.from })
}

// makeLeader lets a server run for election until it wins, or has tried a few times. The voters don't hear of
// the result.
func (d *driver) makeLeader(m *machine, voters []*machine) {
	d.actor = m
	d.group = groupOf(voters) | 1<<m.id
	elections := m.elections
	elected := func() bool { return m.elections > elections }
	for attempt := 0; attempt < 5 && !elected(); attempt++ {
		if attempt == 3 {
			d.wakeVoters()
		}
		d.changedAt = len(d.actions)
		d.campaign(m)
		d.drain(elected)
	}
}

// flow lets the actor work with some servers until they have its log, nothing changes any more, or done
// reports true.
func (d *driver) flow(servers []*machine, done func() bool) {
	m := d.actor
	d.group = groupOf(servers) | 1<<m.id
	d.changedAt = len(d.actions)
	lags := func(other *machine) bool {
		return other.status.Last < m.status.Last || other.lastTerm != m.lastTerm || other.status.Applied < m.status.Applied
	}
	d.drain(done)
	for !done() && !d.stalled() && (m.leads() || len(d.leaders) == 0) {
		began := len(d.actions)
		d.wake(m)
		d.drain(done)
		if len(d.actions) == began || d.changedAt <= began && !slices.ContainsFunc(servers, lags) {
			return
		}
	}
}

// stalled reports whether the run has ended, or no log has changed for long. A leader may need a few steps
// for each entry to find out where a follower's log differs.
func (d *driver) stalled() bool {
	return d.ended() || len(d.actions)-d.changedAt > 3*d.servers*(len(d.clients.operations)+maxTicks)
}

// drain delivers what the actor has sent to its group, and all that this causes. Answers come first, so the
// actor can act on a part of a backlog before the rest arrives.
func (d *driver) drain(done func() bool) {
	var replies, others []*message
	enqueue := func(sent []*message) {
		for _, m := range sent {
			switch {
			case m.arrived || !d.group.has(m.to):
			case m.isReply && m.to == d.actor.id:
				replies = append(replies, m)
			default:
				others = append(others, m)
			}
		}
	}
	enqueue(d.actor.outbox)
	for len(replies)+len(others) > 0 && !done() && !d.stalled() {
		queue := &others
		if len(replies) > 0 {
			queue = &replies
		}
		m := (*queue)[0]
		*queue = (*queue)[1:]
		enqueue(d.deliver(m))
	}
	d.actor.outbox = slices.DeleteFunc(d.actor.outbox, func(m *message) bool { return m.arrived || !d.group.has(m.to) })
}

// fill commits commands on all servers, until the actor's log ends at an index.
func (d *driver) fill(index int) {
	const atOnce = 16
	d.flow(d.machines, never)
	for last := -1; last < int(d.actor.status.Last); {
		last = int(d.actor.status.Last)
		d.burst(min(atOnce, index-last))
		d.actor.outbox = nil // the next heartbeat needs fewer messages
		d.flow(d.machines, never)
	}
}

// untilCommit returns a function that reports whether the actor has committed more than now.
func (d *driver) untilCommit() func() bool {
	m := d.actor
	committed := m.status.Committed
	return func() bool { return m.status.Committed > committed }
}

// untilChanges returns a function that reports whether the logs have changed a number of times from now on.
func (d *driver) untilChanges(count int) func() bool {
	end := d.changes + count
	return func() bool { return d.changes >= end }
}

package steer

import "slices"

// This file contains the scheduling helpers for runs that build up a large backlog of log entries.
// Unlike the other helpers, they keep delivering messages until the backlog has been processed.

// burst submits the given number of client writes to the leader, d.actor, without delivering any
// messages between servers. It returns the new operations.
func (d *driver) burst(commands int) []*operation {
	known := len(d.clients.operations)
	for range commands {
		d.do(action{kind: request, server: d.actor.id, operation: d.labels + 1})
	}
	return slices.Clone(d.clients.operations[known:])
}

// retry resubmits writes that have received no response, for as long as retrying makes progress. A
// leader may reject commands while too many are in flight, so without retries no follower would
// ever lag by more than that number of entries.
func (d *driver) retry(writes []*operation, servers []*machine, done func() bool) {
	if len(servers) < d.majority() {
		return // a minority cannot complete any writes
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

// loseOutbox drops the undelivered messages from the leader, d.actor, to other servers, which
// forces the leader to resend all the unacknowledged entries together.
func (d *driver) loseOutbox() {
	d.actor.outbox = slices.DeleteFunc(d.actor.outbox, func(m *message) bool { return m.to != m.from })
}

// makeLeader lets m run for election among the voters until it wins, giving up after five attempts.
// The voters are not informed of the result.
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

// flow lets the leader, d.actor, replicate its log to the given servers until they have caught up.
// It stops early if the leader steps down, the run stops making progress, or done returns true.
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

// stalled reports whether the run has ended or no log has changed for many steps. The threshold
// grows with the number of operations, because a leader may need several steps per entry to find
// where a follower's log diverges.
func (d *driver) stalled() bool {
	return d.ended() || len(d.actions)-d.changedAt > 3*d.servers*(len(d.clients.operations)+maxTicks)
}

// drain delivers the pending messages from the leader or candidate, d.actor, to the servers in
// d.group, followed by all the messages that result. Replies to d.actor take priority, so that it
// can act on the first acknowledgements before its remaining messages arrive.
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

// fill commits commands on all servers until the log of the leader, d.actor, reaches the given
// index.
func (d *driver) fill(index int) {
	const atOnce = 16
	d.flow(d.machines, never)
	for last := -1; last < int(d.actor.status.Last); {
		last = int(d.actor.status.Last)
		d.burst(min(atOnce, index-last))
		d.actor.outbox = nil // the next heartbeat replicates these commands in fewer messages
		d.flow(d.machines, never)
	}
}

// untilCommit returns a stop condition that becomes true once the leader, d.actor, has advanced its
// commit index beyond the current value.
func (d *driver) untilCommit() func() bool {
	m := d.actor
	committed := m.status.Committed
	return func() bool { return m.status.Committed > committed }
}

// untilChanges returns a stop condition that becomes true once count more handler calls have
// changed a server's log, commit index or applied index.
func (d *driver) untilChanges(count int) func() bool {
	end := d.changes + count
	return func() bool { return d.changes >= end }
}

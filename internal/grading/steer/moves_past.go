package steer

import (
	"math/rand/v2"
	"slices"

	"quorumlab/node"
)

// These moves repeat the past. A server that is out of date gets earlier requests and messages again, and must
// not take them for news. Whatever it uses to match an answer with its question has to survive that.

// driveRedelivery gives a server a past, perhaps in several lives, lets the others go on without it, and repeats the past.
func driveRedelivery(w *world, r *rand.Rand) {
	drive(w, r, oneOf(r, 0, 0, 0, 20))
	d := &driver{world: w, r: r}
	if w.Reads {
		d.reads = oneOf(r, 0, 0.3)
	}
	if w.ReadsSkipLog {
		d.reads = oneOf(r, 0.5, 0.9)
	}
	m := d.anyServer()
	d.serve(oneOf(r, m, m, m, d.anyServer()))
	for range oneOf(r, 0, 0, 4, 10) { // its counters get higher than in a later life
		d.wake(m)
	}
	for range oneOf(r, 0, 0, 1, 1, 2) {
		if w.Restarts && d.chance(0.6) {
			d.do(action{kind: restart, server: m.id})
		} else {
			d.leaveBehind(m)
		}
		d.serve(m)
		if d.chance(0.5) { // new answers to old messages
			for _, other := range d.machines {
				d.repeat(d.historyOf(other))
			}
		}
	}
	d.leaveBehind(m)
	for range oneOf(r, 1, 2, 3) {
		past := d.historyOf(m)
		d.provokeRequests(m)
		d.repeat(past)
	}
	if d.chance(0.5) { // what it now believes may spread
		d.spread(m)
		d.electAndWrite(oneOf(r, m, d.anyServer()))
	}
}

// driveLateReplies leaves a leader behind with a minority, and repeats what it has ever sent to the others. Their
// answers bring it news from a later term, which it must not pass on as its own.
func driveLateReplies(w *world, r *rand.Rand) {
	d := &driver{world: w, r: r}
	m := d.anyServer()
	if d.chance(0.3) { // it has had to catch up
		d.leaveBehind(m)
		d.group |= 1 << m.id
		d.wake(d.actor)
		d.exchange(maxWaves, never)
	}
	if w.Restarts && d.chance(0.2) {
		d.do(action{kind: restart, server: m.id})
	}
	d.electAmong(m, d.around(m, d.majority()))
	minority := d.around(m, d.servers-d.majority())
	d.write(m, minority)
	if !d.electWithout(minority) {
		return
	}
	for range 1 + w.snapshotEvery {
		d.write(d.actor, d.group)
	}
	for _, other := range d.machines {
		if minority.has(other.id) {
			continue
		}
		d.deliverSome(m, d.redeliverRequests(m, other))
		d.actor = m
		d.group = minority
		d.wake(m)
		d.exchange(maxWaves, never)
	}
}

// redeliverRequests delivers the first messages from one server to another again. It returns the answers, apart from
// refusals, which would bring the sender up to date.
func (d *driver) redeliverRequests(from, to *machine) (replies []*message) {
	sent := slices.DeleteFunc(slices.Clone(to.inbox), func(m *message) bool { return m.from != from.id })
	for _, m := range sent[:min(len(sent), maxDeliveries)] {
		replies = append(replies, d.deliver(m)...)
	}
	return slices.DeleteFunc(replies, func(m *message) bool {
		refuser, ok := m.body.(node.Refuser)
		return m.to != from.id || ok && refuser.Refuses()
	})
}

// serve elects a server, and gives it some requests. The answers to its messages may stay under way.
func (d *driver) serve(m *machine) {
	d.electAmong(m, d.around(m, oneOf(d.r, d.majority(), d.servers)))
	d.exchange(maxWaves, never)
	for range oneOf(d.r, 0, 1, 1, 2, 4) {
		d.request(m, d.chance(d.reads))
		if len(d.sent) == 0 {
			d.wake(m)
		}
		d.exchange(oneOf(d.r, 1, maxWaves, maxWaves, maxWaves), never)
	}
}

// leaveBehind lets the other servers elect a leader, and complete a write.
func (d *driver) leaveBehind(m *machine) {
	d.electWithout(1 << m.id)
	d.write(d.actor, d.group)
}

// provokeRequests makes a server wait for answers, perhaps after a restart.
func (d *driver) provokeRequests(m *machine) {
	if d.Restarts && d.chance(0.2) {
		d.do(action{kind: restart, server: m.id})
	}
	if d.chance(0.2) || !m.leads() && d.chance(0.6) {
		d.wake(m)
	}
	for range oneOf(d.r, 1, 1, 2) {
		d.request(m, d.chance(d.reads))
	}
}

// historyOf returns the requests and messages that were sent to a server, oldest first. It leaves out the messages of
// later terms, which would bring the server up to date.
func (d *driver) historyOf(m *machine) (past []action) {
	inbox := m.inbox
	for i, a := range d.actions {
		if a.kind == request && a.server == m.id {
			past = append(past, action{kind: request, server: m.id, operation: a.operation, reads: a.reads})
		}
		for len(inbox) > 0 && inbox[0].step <= i+1 {
			if inbox[0].term <= m.status.Term {
				past = append(past, action{kind: delivery, server: m.id, message: inbox[0].origin})
			}
			inbox = inbox[1:]
		}
	}
	return past
}

// repeat takes some earlier actions again: all or a random half, in their order or in any.
func (d *driver) repeat(past []action) {
	if d.chance(0.3) {
		past = slices.DeleteFunc(past, func(action) bool { return d.chance(0.5) })
	}
	if d.chance(0.3) {
		d.r.Shuffle(len(past), func(i, j int) { past[i], past[j] = past[j], past[i] })
	}
	for _, a := range past[max(len(past)-maxDeliveries, 0):] {
		d.do(a)
	}
}

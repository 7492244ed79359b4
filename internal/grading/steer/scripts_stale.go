package steer

import (
	"math/rand/v2"
	"slices"
)

// In these scripts, a server is out of date in some way, gets a message, and then has to act on what it believes.

// driveOldLeader lets an old leader learn something of a later term, and only then gives it new requests.
func driveOldLeader(w *world, r *rand.Rand) {
	d := &driver{world: w, r: r}
	m := d.anyServer()
	minority := d.around(m, d.servers-d.majority())
	if d.chance(0.8) { // it has had to catch up, so it has asked one of the others for what it lacks
		d.electWithout(minority)
		d.write(d.actor, d.group)
		d.settle(d.actor, groupOf(d.machines))
	}
	d.electAmong(m, oneOf(r, groupOf(d.machines), d.around(m, d.majority())))
	d.settle(m, d.group)
	if d.chance(0.2) {
		d.write(m, oneOf(r, minority, d.group))
	}
	if !d.electWithout(minority) {
		return
	}
	successor := d.actor
	others := d.group
	for range oneOf(r, 1, max(w.snapshotEvery, 1)) {
		d.write(successor, others)
	}
	d.settle(successor, others)
	d.deliverOneKind(d.laterTermMessages(m, minority))
	d.actor = m
	for range oneOf(r, 1, 1, 2) {
		d.write(m, minority)
	}
	d.settle(m, minority)
	if w.Reads && d.chance(0.5) {
		d.request(m, true)
	}
	if d.chance(0.5) { // what it now believes may spread
		d.settle(m, groupOf(d.machines))
	}
}

// settle lets a server send its heartbeat to a group, and delivers all that follows.
func (d *driver) settle(m *machine, reached group) {
	d.actor = m
	d.group = reached
	d.exchange(maxWaves, never)
	if m.leads() {
		d.wake(m)
		d.exchange(maxWaves, never)
	}
}

// laterTermMessages returns messages of later terms that can reach a server in a minority. Mostly they are new answers to its
// old messages, because the others would simply depose it.
func (d *driver) laterTermMessages(m *machine, minority group) (replies []*message) {
	for _, other := range d.machines {
		if !minority.has(other.id) {
			replies = append(replies, d.redeliverRequests(m, other)...)
		}
	}
	if len(replies) > 0 && d.chance(0.7) {
		return replies
	}
	return slices.DeleteFunc(slices.Clone(m.inbox), func(news *message) bool { return news.arrived || news.term <= m.status.Term })
}

// deliverOneKind chooses one of the types of some messages, and delivers those of that type in their order.
// Another type could bring the receiver up to date.
func (d *driver) deliverOneKind(messages []*message) {
	var kinds []*message
	for _, m := range messages {
		if !slices.ContainsFunc(kinds, func(known *message) bool { return known.kind == m.kind }) {
			kinds = append(kinds, m)
		}
	}
	if len(kinds) == 0 {
		return
	}
	kind := oneOf(d.r, kinds...).kind
	chosen := slices.DeleteFunc(messages, func(m *message) bool { return m.kind != kind })
	for _, m := range chosen[max(len(chosen)-maxDeliveries, 0):] {
		d.do(action{kind: delivery, server: m.to, message: m.origin})
	}
}

// driveAcrossRestart lets a server do the same before and after a restart, as leader, follower or candidate. The
// second time, the others have gone on without it, and it gets the answers from the first time.
func driveAcrossRestart(w *world, r *rand.Rand) {
	d := &driver{world: w, r: r}
	all := groupOf(d.machines)
	m := d.anyServer()
	leader := oneOf(r, m, d.anyServer())
	runs := d.chance(0.3) // for election
	reads := w.ReadsSkipLog && d.chance(0.8)
	requests := oneOf(r, 1, 1, 2, 3)
	ask := func() {
		d.actor = m
		if runs {
			d.campaign(m)
			return
		}
		for range requests {
			d.do(action{kind: request, server: m.id, operation: d.labels + 1, reads: reads})
		}
	}
	join := func() {
		if !runs && !leader.leads() {
			d.electAmong(leader, all)
		}
		d.settle(leader, all)
	}

	join()
	if reads {
		d.write(leader, all)
		d.settle(leader, all)
	}
	before := len(m.inbox)
	ask()
	d.group = all
	d.exchange(oneOf(r, 1, maxWaves, maxWaves), never)
	replies := slices.Clone(m.inbox[before:])

	d.do(action{kind: restart, server: m.id})
	join()
	if leader == m || !leader.leads() || d.chance(0.3) {
		d.leaveBehind(m)
	} else {
		d.write(leader, all&^(1<<m.id))
	}
	for range oneOf(r, 1, 1, 2) { // a second attempt has a higher term
		ask()
	}
	d.group = 1 << m.id
	d.exchange(maxWaves, never)
	d.deliverOneKind(replies)
	d.write(m, oneOf(r, all, d.around(m, d.majority())))
}

package steer

import "slices"

// These limits end an exchange in which messages cause ever more messages.
const (
	maxWaves      = 12
	maxDeliveries = 40
)

// exchange delivers what the actor has sent to its group, then the answers, and so on: one wave of
// messages after the other.
func (d *driver) exchange(waves int, done func() bool) {
	wave := d.firstWave()
	left := maxDeliveries
	shuffled := d.chance(0.3)
	for ; waves > 0 && len(wave) > 0; waves-- {
		if shuffled {
			d.r.Shuffle(len(wave), func(i, j int) { wave[i], wave[j] = wave[j], wave[i] })
		}
		var next []*message
		for _, m := range wave {
			if left == 0 || done() {
				return
			}
			if d.ignoresItself && m.from == m.to {
				continue
			}
			left--
			next = append(next, d.deliver(m)...)
		}
		wave = slices.DeleteFunc(next, func(m *message) bool { return !d.group.has(m.to) })
	}
}

// firstWave takes the messages to the group out of the actor's outbox. It returns all of them, a
// random half, or the newest one for each server.
func (d *driver) firstWave() (wave []*message) {
	const (
		all = iota
		half
		newest
	)
	which := oneOf(d.r, all, all, half, newest, newest)
	var reached group
	var rest []*message
	for _, m := range slices.Backward(d.actor.outbox) {
		switch {
		case m.arrived || m.term != d.actor.status.Term && d.Leaders:
		case !d.group.has(m.to):
			rest = append(rest, m)
		case which == newest && reached.has(m.to):
		case which == half && len(d.actor.outbox) > d.servers && d.chance(0.5):
		default:
			reached |= 1 << m.to
			wave = append(wave, m)
		}
	}
	slices.Reverse(rest)
	slices.Reverse(wave)
	d.actor.outbox = rest
	return wave
}

// deliver delivers a message, and returns those that it causes.
func (d *driver) deliver(m *message) []*message {
	d.do(action{kind: delivery, server: m.to, message: m.origin, torn: d.chance(d.tornRate)})
	caused := slices.Clone(d.sent)
	if len(caused) > 0 && m.to != d.actor.id && d.chance(d.restartRate) {
		d.do(action{kind: restart, server: m.to})
	}
	return caused
}

// maybeDeliverLate may deliver late messages to a server that has just begun something new.
func (d *driver) maybeDeliverLate(m *machine) {
	if !d.chance(d.lateRate) {
		return
	}
	var replies []*message
	for _, old := range m.inbox {
		if old.isReply && old.term < m.status.Term {
			replies = append(replies, old)
		}
	}
	if len(replies) == 0 || d.chance(0.3) {
		replies = m.inbox
	}
	d.deliverSome(m, replies)
}

// deliverLate delivers old messages to a server, which may have got them before.
func (d *driver) deliverLate() {
	m := d.proposer()
	if m == nil || d.chance(0.6) {
		m = d.anyServer()
	}
	d.deliverSome(m, m.inbox)
}

// deliverSome chooses one of some old messages. It delivers this one, or also those of the same type and
// term from the other servers, because it may take a majority of them to do harm.
func (d *driver) deliverSome(m *machine, among []*message) {
	if len(among) == 0 {
		return
	}
	chosen := oneOf(d.r, among...)
	for range d.r.IntN(3) { // prefer one that is new to the server
		if chosen.arrived {
			chosen = oneOf(d.r, among[len(among)/2:]...)
		}
	}
	late := []*message{chosen}
	if d.chance(0.6) {
		late = nil
		var senders group
		for _, old := range slices.Backward(among) {
			if old.kind == chosen.kind && old.term == chosen.term && !senders.has(old.from) {
				senders |= 1 << old.from
				late = append(late, old)
			}
		}
	}
	completed := d.chance(0.3)
	for _, old := range late {
		d.do(action{kind: delivery, server: m.id, message: old.origin, torn: d.chance(d.tornRate)})
		if completed && len(d.sent) > 0 {
			reply := oneOf(d.r, d.sent...)
			d.do(action{kind: delivery, server: reply.to, message: reply.origin})
		}
	}
}

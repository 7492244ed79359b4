package steer

import (
	"cmp"
	"slices"

	"quorumlab/node"
)

// elect lets a server run for election, mostly among a bare majority. The others don't hear of the
// result.
func (d *driver) elect() {
	d.chooseCandidate()
	d.holdElection()
}

// electWithout holds an election of which some servers don't hear. They must be a minority.
func (d *driver) electWithout(absent group) bool {
	present := slices.DeleteFunc(d.byLog(), func(m *machine) bool { return absent.has(m.id) })[:d.majority()]
	d.actor = present[len(present)-1]
	d.group = groupOf(present)
	return d.holdElection()
}

func groupOf(servers []*machine) (g group) {
	for _, m := range servers {
		g |= 1 << m.id
	}
	return g
}

// reelectOldLeader begins like Figure 8 of the Raft paper. A leader's entries reach only a minority. Another
// leader is elected without them, and may replace them. Then the first one runs for election again.
func (d *driver) reelectOldLeader() {
	first := d.proposer()
	if first == nil {
		d.elect()
		return
	}
	for range oneOf(d.r, 1, 2, 3, 4) {
		d.request(first, false)
	}
	minority := d.around(first, d.servers-d.majority())
	d.actor = first
	d.group = minority
	d.exchange(maxWaves, never)
	if !d.electWithout(minority) {
		return
	}
	second := d.actor
	if d.chance(0.3) {
		d.request(second, false)
	}
	d.group = oneOf(d.r, 0, 1<<first.id, 1<<first.id, d.group|1<<first.id) | 1<<second.id
	d.exchange(maxWaves, never)
	d.actor = first
	d.group = d.around(first, d.majority())
	if d.holdElection() && d.chance(0.5) {
		d.spread(first)
	}
}

func never() bool { return false }

// holdElection lets the actor ask its group for votes, and reports whether it has won.
func (d *driver) holdElection() bool {
	m := d.actor
	elections := m.elections
	elected := func() bool { return m.elections > elections }
	// The first attempts may only teach it the newest term.
	for attempt := 0; attempt < 3 && !elected(); attempt++ {
		d.campaign(m)
		d.maybeDeliverLate(m)
		waves := oneOf(d.r, 1, 2, 4, 4, 4, 4, 4, 4, 4, 4)
		if !d.Leaders && len(d.leaders) == 0 {
			waves = oneOf(d.r, 1, 2, 2, 2, 2, 4) // it may go on with phase 2 without becoming leader
		}
		d.exchange(waves, elected)
		if waves == 1 || d.chance(0.1) {
			break
		}
		if attempt == 1 && !elected() && d.chance(0.3) {
			d.wakeVoters()
		}
	}
	if elected() {
		d.maybeDeliverLate(m)
	}
	return elected()
}

// chooseCandidate sets the actor, and the group of its voters.
func (d *driver) chooseCandidate() {
	ranked := d.byLog()
	m := oneOf(d.r, ranked[d.majority()-1], ranked[d.majority()-1], d.anyServer())
	if len(d.leaders) > 1 && d.chance(0.35) {
		m = oneOf(d.r, d.leaders[:len(d.leaders)-1]...)
	}
	for m.leads() && m == d.leaders[len(d.leaders)-1] {
		m = d.anyServer()
	}
	d.actor = m
	d.group = d.around(m, oneOf(d.r, d.majority()-1, d.majority(), d.majority(), d.majority(), d.servers))
	if d.chance(0.5) { // the voters that know least
		voters := slices.DeleteFunc(ranked, func(voter *machine) bool { return voter == m })
		d.group = groupOf(voters[:d.majority()-1]) | 1<<m.id
	}
}

// byLog returns the servers, those with the oldest logs first. The oldest one that can win an election
// is the most likely to lack something.
func (d *driver) byLog() []*machine {
	ranked := slices.Clone(d.machines)
	d.r.Shuffle(len(ranked), func(i, j int) { ranked[i], ranked[j] = ranked[j], ranked[i] })
	slices.SortStableFunc(ranked, func(a, b *machine) int {
		return cmp.Or(cmp.Compare(a.lastTerm, b.lastTerm), cmp.Compare(a.status.Last, b.status.Last))
	})
	return ranked
}

// noteLastTerm keeps the term of the server's last entry up to date.
func (m *machine) noteLastTerm() {
	if log, ok := m.handler.(node.LogReporter); ok && m.status.Last >= m.status.First {
		m.lastTerm = log.LogEntry(m.status.Last).Term
	}
}

// campaign makes a server ask the others for their support. Without leaders, it needs a command first.
func (d *driver) campaign(m *machine) {
	m.outbox = nil
	if !d.Leaders && d.Writes && d.chance(0.7) {
		d.request(m, false)
	}
	if len(m.outbox) == 0 {
		d.wake(m)
	}
}

// wakeVoters is for servers that refuse to vote until their own timer has expired.
func (d *driver) wakeVoters() {
	for _, m := range d.machines {
		if m != d.actor && d.group.has(m.id) {
			d.wake(m)
		}
	}
}

// compete lets two servers run for election at once, and delivers their messages in any order.
func (d *driver) compete() {
	var inFlight []*message
	for range 2 {
		d.actor = d.anyServer()
		d.campaign(d.actor)
		inFlight = append(inFlight, d.actor.outbox...)
	}
	d.group = 0
	for left := oneOf(d.r, 2, 4, 6) * d.servers; left > 0 && len(inFlight) > 0; left-- {
		i := d.r.IntN(len(inFlight))
		m := inFlight[i]
		inFlight = slices.Delete(inFlight, i, i+1)
		to := d.machines[m.to-1]
		caused := d.deliver(m)
		if !to.leads() || d.chance(0.3) { // a winner would end the competition
			inFlight = append(inFlight, caused...)
		}
	}
}

package sequence

import (
	"slices"
	"time"

	"quorumlab/internal/narrative/causal"
	"quorumlab/node"
	"quorumlab/sim"
)

// This file creates the points on the lifelines. A point that no arrow touches, such as a change of
// role, remains pending until the next event shows whether it belongs to a column or to a break.

// point returns the point at which a call sends or receives a message.
func (b *builder) point(call causal.Index) *Point {
	point := b.points[call]
	if point == nil {
		point = b.newCallPoint(call)
	} else if !slices.Contains(b.pending, point) {
		return point
	}
	b.pending = slices.DeleteFunc(b.pending, func(pending *Point) bool { return pending == point })
	b.place(point)
	return point
}

func (b *builder) newCallPoint(call causal.Index) *Point {
	point := &Point{Machine: b.MachineOf(call), Call: call, At: b.Calls[call].At, position: positionOf(call)}
	if point.position >= b.start { // otherwise the previous page shows the mark
		point.Mark = b.marks[call]
	}
	b.points[call] = point
	return point
}

func (b *builder) newIncidentPoint(id node.ID, s step) *Point {
	return &Point{Machine: id, Call: causal.None, At: s.at, After: b.conditionAfter(id, s.incident), position: s.position}
}

// precedes reports whether a pending point belongs before the column that starts at p. The call that
// sends the column's first message does not.
func (point *Point) precedes(p position) bool {
	if point.Call == causal.None {
		return point.position <= p
	}
	return positionAfter(point.Call) < p
}

// place adds a point to the panel, after the pending points on its lifeline.
func (b *builder) place(point *Point) {
	b.settle(b.lastColumn(), false, func(pending *Point) bool { return pending.Machine == point.Machine })
	b.panel.Points = append(b.panel.Points, point)
}

// settle adds the selected pending points to the panel, in the column c.
func (b *builder) settle(c *Column, trailing bool, selects func(*Point) bool) {
	b.pending = slices.DeleteFunc(b.pending, func(point *Point) bool {
		if !selects(point) {
			return false
		}
		point.Column, point.Trailing = c, trailing
		b.panel.Points = append(b.panel.Points, point)
		return true
	})
}

// addCall adds a call that has a mark or changes a role, unless an arrow already ends there.
func (b *builder) addCall(s step) {
	call := *s.call
	if b.addNote(s) || b.points[call] != nil {
		return
	}
	point := b.newCallPoint(call)
	if point.Mark == Timeout && b.stepsDown(call) {
		point.Column = b.addColumn(NoteColumn, s.position, s.at, false)
		point.Column.Top = []Line{{Bold: b.Hosts.Of(point.Machine) + " steps"}, {Bold: "down"}}
		if !b.heardMajority(call) {
			point.Column.Top = append(point.Column.Top, Line{Plain: "no quorum"})
		}
		b.place(point)
		return
	}
	isPlainBoot := point.Mark == NoMark && b.Calls[call].Event == sim.Started && b.story == nil
	if _, marked := b.marks[call]; !marked || isPlainBoot || point.Mark == Timeout {
		b.pending = append(b.pending, point)
		return
	}
	point.Column = b.lastColumn()
	if point.Mark == Elected && !b.followsMessage(call) {
		point.Column = b.addTakeover(s)
	} else if point.Column == nil || point.Column.Kind < RequestColumn || b.needsBreak(s.at) {
		point.Column = b.addColumn(RepairColumn, s.position, s.at, false)
	}
	b.place(point)
	b.advance(s.at)
}

// heardMajority reports whether a majority responded to a server while one of its timers was running.
func (r *run) heardMajority(timeout causal.Index) bool {
	id := r.MachineOf(timeout)
	heard := map[node.ID]bool{id: true}
	for call := timeout; call > r.Calls[timeout].Cause; call = r.Calls[call].Before {
		if m := r.Deliveries[call]; m != nil && r.IsResponseType(m) {
			heard[m.From] = true
		}
	}
	return 2*len(heard) > len(r.membersKnownTo(id, timeout))
}

// followsMessage reports whether a message contributed to the election in a call.
func (e *Episode) followsMessage(elected causal.Index) bool {
	_, supported := e.firstSupport[elected]
	return supported || e.Trigger(elected) != nil
}

// addTakeover adds the column in which a server becomes the leader without any votes, as a backup
// or a single server does. The column includes the server's timeout.
func (b *builder) addTakeover(s step) *Column {
	origin := b.Origin(*s.call)
	start, at := s.position, s.at
	timeout := b.isPendingTimeout(origin, at)
	if timeout {
		start, at = positionOf(origin), b.Calls[origin].At
	}
	c := b.addColumn(NoteColumn, start, at, b.Calls[origin].Event == sim.Expired)
	c.Top = newLeaderLines()
	if timeout {
		b.settle(c, false, func(point *Point) bool { return point.Call == origin })
	}
	return c
}

func newLeaderLines() []Line { return []Line{{Bold: "New"}, {Bold: "leader"}} }

// isPendingTimeout reports whether a call is a timeout that can start the column of an event at the
// given time. A slow disk may delay that event until after others, which must not be reordered.
func (b *builder) isPendingTimeout(call causal.Index, at time.Duration) bool {
	pending := b.marks[call] == Timeout && slices.Contains(b.pending, b.points[call])
	return pending && positionOf(call) >= b.gap && b.Calls[call].At >= b.latest && at-b.Calls[call].At <= b.noticeable()
}

// firstConcurrentTimeout returns the timeout at which to start the column of a request that is sent at
// the given time. A competing candidate may have timed out first, and still be syncing its disk.
func (b *builder) firstConcurrentTimeout(origin causal.Index, at time.Duration) causal.Index {
	for _, point := range b.pending {
		isRecent := point.Call != causal.None && point.Call < origin && at-point.At <= b.long
		if isRecent && b.isPendingTimeout(point.Call, at) {
			return point.Call
		}
	}
	return origin
}

// lastEventIn returns the time of the last event that is drawn in a column.
func (p *Panel) lastEventIn(c *Column) time.Duration {
	latest := c.At
	for _, a := range slices.Concat(c.Requests, c.Responses) {
		for _, point := range []*Point{a.Sent, a.Received} {
			if point != nil {
				latest = max(latest, point.At)
			}
		}
	}
	for _, point := range p.Points {
		if point.Column == c && point.Mark != Expiry { // a lease expires before the call that shows it
			latest = max(latest, point.At)
		}
	}
	return latest
}

// explainPoints adds legend notes for the commits and restarts whose effects depend on the disks.
func (b *builder) explainPoints() {
	for _, point := range b.panel.Points {
		id := point.Machine
		if point.Mark == Commit && b.commitsBeforeSync(point.Call) {
			b.addNotation("followers alone form a quorum while the leader's disk is syncing")
		}
		if point.Mark != Restart {
			continue
		}
		before := b.StatusAfter(b.LastCallBefore(id, point.position.call()))
		after := b.StatusAfter(b.LastCallBefore(id, b.panel.After.Next))
		if after.Committed < min(before.Committed, after.Last) {
			b.addNotation("a restart may forget which entries are committed")
		}
	}
}

// commitsBeforeSync reports whether a majority acknowledged an entry before the leader had synced it.
func (e *Episode) commitsBeforeSync(commit causal.Index) bool {
	leader, index := e.MachineOf(commit), e.StatusAfter(commit).Committed
	since := e.storedSince(commit, index)
	stored := make(map[node.ID]bool)
	for call := commit; call > since; call = e.Calls[call].Before {
		if c := e.Calls[call]; c.Event == sim.Synced && c.Cause >= since {
			return false
		}
		if m := e.Deliveries[call]; e.chosen[m] == quorum && e.Covers(m, index) {
			stored[m.From] = true
		}
	}
	return len(e.BegunSyncs) > 0 && 2*len(stored) > len(e.membersKnownTo(leader, commit))
}

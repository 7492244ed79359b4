package sequence

import (
	"maps"
	"math"
	"slices"

	"quorumlab/internal/narrative/causal"
	"quorumlab/node"
	"quorumlab/rsm"
	"quorumlab/sim"
)

// audit compares the changes that the servers made during a panel with the events that it draws.
type audit struct {
	builder    *builder
	arrivals   map[causal.Index]*message
	departures map[causal.Index][]*message
	servers    map[node.ID]*omissions
	announced  map[*message]uint64 // the sender's visible commit index
	shown      cut                 // at which the logs were last shown

	surprise *surprise // the first one, or nil
}

// omissions is the part of a server's state that a reader cannot derive from a panel.
type omissions struct {
	entries      map[uint64]causal.Index // maps a log index to the omitted call that changed it
	committed    uint64                  // highest commit index that has a visible cause
	lastCommit   causal.Index            // latest call that advanced the real commit index
	vote         causal.Index            // latest change of term, if it was omitted, or else None
	reconfigures bool                    // whether a drawn request for a membership change awaits its entry
	requested    map[string]int          // for each command, the number of drawn requests that await an entry
}

// surprise is a drawn event that depends on omitted calls.
type surprise struct {
	position position
	causes   []causal.Index // in order
}

const entireLog = math.MaxUint64

// causes returns the omitted calls that changed the log up to an index, in order.
func (o *omissions) causes(last uint64) (calls []causal.Index) {
	for index, call := range o.entries {
		if index <= last {
			calls = append(calls, call)
		}
	}
	slices.Sort(calls)
	return slices.Compact(calls)
}

// newAudit follows the panel from the logs at its start to those at its end.
func (b *builder) newAudit() *audit {
	a := &audit{
		builder:    b,
		arrivals:   make(map[causal.Index]*message),
		departures: make(map[causal.Index][]*message),
		servers:    make(map[node.ID]*omissions),
		announced:  make(map[*message]uint64),
	}
	for _, c := range b.panel.Columns {
		for _, arrow := range slices.Concat(c.Requests, c.Responses) {
			m := arrow.message
			if arrow.Sent != nil {
				a.departures[m.Cause] = append(a.departures[m.Cause], m)
			}
			if arrow.Received != nil {
				a.arrivals[m.Received] = m
			}
		}
	}
	a.reset(b.panel.Before.Sampled)
	start := b.logsAt
	for _, c := range b.panel.Columns {
		if c.Logs != nil {
			// These logs show the later changes, of which a folded series of operations has thousands.
			a.follow(start, a.afterLastMessage(c.position))
			a.reset(c.Logs.Sampled)
			start = c.position
		}
	}
	end := b.panel.After.Next
	for _, next := range b.panel.After.Sampled {
		end = max(end, next)
	}
	a.follow(start, positionBefore(end))
	return a
}

// afterLastMessage returns the position that follows the last drawn departure or arrival before end.
func (a *audit) afterLastMessage(end position) (p position) {
	for call := range a.arrivals {
		if positionOf(call) < end {
			p = max(p, positionOf(call)+1)
		}
	}
	for call := range a.departures {
		if positionAfter(call) < end {
			p = max(p, positionAfter(call)+1)
		}
	}
	return p
}

func (a *audit) reset(shown cut) {
	a.shown = shown
	for id, next := range shown {
		a.servers[id] = &omissions{
			entries:    make(map[uint64]causal.Index),
			committed:  a.builder.StatusAfter(a.builder.LastCallBefore(id, next)).Committed,
			lastCommit: causal.None,
			vote:       causal.None,
			requested:  make(map[string]int),
		}
	}
}

func (a *audit) follow(start, end position) {
	for p := start; p < min(end, positionBefore(a.builder.FinalCall()+1)); p++ {
		call := p.call()
		if p == positionBefore(call) {
			continue
		}
		switch o := a.servers[a.builder.MachineOf(call)]; {
		case o == nil:
		case p == positionAfter(call):
			for _, m := range a.departures[call] {
				a.send(o, m)
			}
		case a.shown[a.builder.MachineOf(call)] <= call && call < a.builder.panel.After.Sampled[a.builder.MachineOf(call)]:
			a.handle(o, call)
		}
	}
}

func (a *audit) dependsOn(p position, causes []causal.Index) {
	if a.surprise == nil && len(causes) > 0 {
		a.surprise = &surprise{p, causes}
	}
}

// reach returns the highest log index on which a message depends. If the protocol does not label its
// messages, we assume that they are about the entry that the episode follows.
func (e *Episode) reach(m *message) uint64 {
	if last := e.Label(m).Last; last != 0 {
		return last
	}
	if !isLabelled(m) && e.focus != 0 {
		return e.focus
	}
	return entireLog
}

func isLabelled(m *message) bool {
	_, ok := m.Body.(node.DiagramLabeler)
	return ok
}

func (a *audit) send(o *omissions, m *message) {
	if !m.BetweenServers() {
		return
	}
	a.announced[m] = o.committed
	// A leader's broadcast shows the entries that it has appended, even without the clients' requests.
	if a.builder.LeadsAfter(m.Cause) && !a.builder.IsResponseType(m) {
		maps.DeleteFunc(o.entries, func(index uint64, call causal.Index) bool {
			mayCarry := a.builder.Covers(m, index) || !isLabelled(m)
			return mayCarry && a.builder.proposes(call, index) && a.builder.StatusAfter(call).Term == a.builder.StatusAfter(m.Cause).Term
		})
	}
	a.dependsOn(positionAfter(m.Cause), o.causes(a.builder.reach(m)))
	if m.Rejects() && a.builder.IsVote(m) && o.vote != causal.None {
		a.dependsOn(positionAfter(m.Cause), []causal.Index{o.vote})
	}
}

// proposes reports whether a call stored a leader's own entry at index.
func (r *run) proposes(call causal.Index, index uint64) bool {
	return r.LeadsAfter(call) && r.Entry(call, index).Term == r.StatusAfter(call).Term
}

func (a *audit) markOf(call causal.Index) Mark {
	if point := a.builder.points[call]; point != nil {
		return point.Mark
	}
	return NoMark
}

func (a *audit) handle(o *omissions, call causal.Index) {
	if m := a.arrivals[call]; m != nil {
		if request, ok := m.Body.(rsm.Request); ok {
			o.requested[string(request.Command)]++
		}
		if _, ok := m.Body.(rsm.ChangeMembership); ok {
			o.reconfigures = true
		}
		if m.BetweenServers() && !a.builder.IsResponseType(m) && !a.builder.LeadsAfter(call) {
			a.dependsOn(positionOf(call), o.causes(a.builder.reach(m)))
		}
	}
	for _, index := range a.builder.ChangedIndexes(call) {
		if !a.showsChange(o, call, index) {
			o.entries[index] = call
		} else if a.builder.Calls[call].Event == sim.Started {
			delete(o.entries, index) // the restart has visibly discarded the entry
		}
	}
	before, after := a.builder.StatusAfter(a.builder.Calls[call].Before), a.builder.StatusAfter(call)
	trigger := a.arrivals[a.builder.Origin(call)]
	if after.Term > before.Term {
		o.vote = call
		if trigger != nil || a.markOf(call) == Timeout {
			o.vote = causal.None
		}
	}
	if after.Committed > before.Committed {
		o.lastCommit = call
	}
	switch {
	case a.markOf(call) == Commit:
		a.commit(o, call)
	case trigger != nil && trigger.BetweenServers():
		announced, known := a.announced[trigger]
		if !known {
			announced = min(a.servers[trigger.From].committed, a.builder.StatusAfter(trigger.Cause).Committed)
		}
		o.committed = max(o.committed, min(announced, after.Committed))
	}
}

// showsChange reports whether the panel shows why a call changed the entry at index.
func (a *audit) showsChange(o *omissions, call causal.Index, index uint64) bool {
	if a.builder.Calls[call].Event == sim.Started {
		isTruncated := index > a.builder.StatusAfter(call).Last
		return isTruncated && slices.ContainsFunc(a.builder.panel.Points, func(point *Point) bool {
			return point.Mark == Restart && point.position == positionBefore(call)
		})
	}
	if m := a.builder.Trigger(call); m != nil && m.From == m.To { // the server's own copy of a broadcast
		return a.departures[m.Cause] != nil || a.markOf(call) == Commit
	}
	if !a.builder.proposes(call, index) {
		early := a.builder.bufferedCarrier(call, index)
		if early != nil && a.builder.arrives[early.Received] == nil && a.arrivals[early.Received] == nil {
			return false
		}
		return a.arrivals[a.builder.Origin(call)] != nil
	}
	if name := a.builder.Entry(call, index).Name; o.reconfigures && name != "" && name != "no-op" {
		o.reconfigures = false
		return true
	}
	command := a.builder.Entry(call, index).Command
	if o.requested[command] > 0 {
		o.requested[command]--
		return true
	}
	if a.markOf(call) != Elected {
		return false
	}
	// A new leader appends a no-op, or adopts the values of its predecessors.
	return command == "" || index <= a.builder.StatusBefore(call).Last || index <= a.builder.StatusAfter(a.builder.Calls[call].Cause).Last
}

// commit advances the visible commit index over the entries whose quorum is drawn. A commit is only
// marked together with the quorum for one of its entries, which reveals the size of a quorum.
func (a *audit) commit(o *omissions, call causal.Index) {
	var responses []*message
	for m, p := range a.builder.chosen {
		isDrawn := a.arrivals[m.Received] == m || p > optional
		hasArrived := m.To == a.builder.MachineOf(call) && m.BetweenServers() && m.DeliveredBy(call)
		if isDrawn && hasArrived && positionOf(m.Received) >= a.builder.Episode.start {
			responses = append(responses, m)
		}
	}
	count := func(index uint64) int {
		senders := make(map[node.ID]bool)
		for _, m := range responses {
			if a.builder.Acknowledges(m, index) {
				senders[m.From] = true
			}
		}
		return len(senders)
	}
	committed, needed := a.builder.StatusAfter(call).Committed, 0
	for index := a.builder.StatusBefore(call).Committed + 1; index <= committed; index++ {
		needed = max(needed, count(index))
	}
	needed = min(needed, len(a.builder.membersKnownTo(a.builder.MachineOf(call), call))/2)
	for o.committed < committed && count(o.committed+1) >= needed {
		o.committed++
	}
}

// unexplained returns the omitted calls that changed a server's final log up to an index.
func (a *audit) unexplained(id node.ID, last uint64) []causal.Index {
	o, logs := a.servers[id], a.builder.panel.After
	calls := o.causes(last)
	// The next page may show entries that lie outside this excerpt.
	committed := a.builder.StatusAfter(a.builder.LastCallBefore(id, logs.Sampled[id])).Committed
	if a.builder.panel.Continues && committed > o.committed && o.lastCommit != causal.None {
		return append(calls, o.lastCommit)
	}
	for i, cell := range logs.Cells[id] {
		if cell.Committed && logs.Indexes[i] > o.committed && o.lastCommit != causal.None {
			return append(calls, o.lastCommit)
		}
	}
	return calls
}

// unexplainedRoles returns the points at which a role changes without an arrow or a mark.
func (a *audit) unexplainedRoles() (points []*Point) {
	roles := make(map[node.ID]node.Role)
	for _, lane := range a.builder.panel.Lanes {
		roles[lane.Machine] = lane.Initial.Role
	}
	for _, point := range a.builder.panel.Points {
		// A follower is drawn like a server without a role.
		changes := max(roles[point.Machine], node.FollowerRole) != max(point.After.Role, node.FollowerRole)
		roles[point.Machine] = point.After.Role
		needsMark := a.arrivals[point.Call] == nil || point.After.Role == node.LeaderRole
		if changes && needsMark && point.Mark == NoMark {
			points = append(points, point)
		}
	}
	return points
}

// markOmissions marks the changes whose causes the panel does not draw.
func (a *audit) markOmissions() {
	a.builder.panel.After.Skipped = make(map[node.ID]bool)
	for id := range a.servers {
		a.builder.panel.After.Skipped[id] = len(a.unexplained(id, entireLog)) > 0
	}
	for _, point := range a.unexplainedRoles() {
		switch c := point.Column; {
		case c == nil || c.Kind != WaitColumn:
			point.Mark = Skipped
		case !c.summarises:
			c.summarises = true
			c.Bottom = append(c.Bottom, Line{Plain: omissionNote})
		}
	}
}

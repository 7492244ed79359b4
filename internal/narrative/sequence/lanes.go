package sequence

import (
	"maps"
	"slices"

	"quorumlab/internal/narrative/causal"
	"quorumlab/node"
)

// involves reports whether a machine has a lane in the episode. Members always have one, whereas
// clients and spare servers need a message.
func (e *Episode) involves(id node.ID) bool {
	if e.outline != nil {
		return e.outline.hasLane(id)
	}
	for m := range e.chosen {
		if m.From == id || m.To == id {
			return true
		}
	}
	if slices.ContainsFunc(e.faults, func(i int) bool { return e.Incidents[i].Machine == id }) {
		return true
	}
	if !causal.IsServer(id) {
		return false
	}
	for server := range e.ServerIDs() {
		for _, p := range []position{e.start, e.end + 1} {
			if slices.Contains(e.membersKnownTo(server, p.nextCall()), id) {
				return true
			}
		}
	}
	return false
}

// serverLanes returns the servers that have a lane.
func (e *Episode) serverLanes() []node.ID {
	return slices.DeleteFunc(slices.Collect(e.ServerIDs()), func(id node.ID) bool { return !e.involves(id) })
}

// addLanes adds the lifelines, with the clients above the servers, and their conditions.
func (b *builder) addLanes() {
	p := b.panel
	clients := make(map[node.ID]bool)
	for m := range b.arrows {
		clients[m.From], clients[m.To] = true, true
	}
	for _, point := range p.Points {
		clients[point.Machine] = true
	}
	for _, c := range p.Columns {
		if c.client != 0 {
			clients[c.client] = true
		}
	}
	machines := slices.DeleteFunc(slices.Sorted(maps.Keys(clients)), causal.IsServer)
	machines = append(machines, b.serverLanes()...)
	for _, id := range machines {
		isSpare := causal.IsServer(id) && !slices.Contains(b.initialMembers(), id)
		p.Lanes = append(p.Lanes, Lane{Machine: id, Spare: isSpare, Name: b.Hosts.Of(id), Initial: b.conditionBefore(id, b.start)})
	}
	p.Points = slices.DeleteFunc(p.Points, func(point *Point) bool { return !slices.Contains(machines, point.Machine) })
	for _, point := range p.Points {
		if point.Call != causal.None {
			point.After = b.conditionBefore(point.Machine, point.position+1)
		}
	}
}

// mergeClients puts all clients on one lifeline if they take turns. A script uses a new client for
// each operation, and their lanes would crowd out the logs.
func (p *Panel) mergeClients() {
	n := slices.IndexFunc(p.Lanes, func(lane Lane) bool { return causal.IsServer(lane.Machine) })
	var turns []node.ID
	for _, point := range p.Points {
		if !causal.IsServer(point.Machine) {
			turns = append(turns, point.Machine)
		}
	}
	namesClient := func(c *Column) bool {
		isShared := c.Kind == RequestColumn && len(c.Requests) > 1
		return isShared || c.Kind == NoteColumn
	}
	if n < 2 || len(slices.Compact(turns)) != n || slices.ContainsFunc(p.Columns, namesClient) {
		return
	}
	p.Lanes = slices.Delete(p.Lanes, 1, n)
	p.Lanes[0].Name = "Clients"
	shared := p.Lanes[0].Machine // higher than every server, and lower than the other clients
	for _, point := range p.Points {
		point.Machine = min(point.Machine, shared)
	}
	for _, c := range p.Columns {
		for _, a := range slices.Concat(c.Requests, c.Responses) {
			a.From, a.To = min(a.From, shared), min(a.To, shared)
		}
	}
}

// conditionBefore returns the condition of a machine just before a position.
func (r *run) conditionBefore(id node.ID, p position) Condition {
	count := 0
	for count < len(r.Incidents) && positionBefore(r.Incidents[count].Next) < p {
		count++
	}
	return r.condition(id, p.nextCall(), r.Incidents[:count])
}

// conditionAfter returns the condition of a machine just after an incident.
func (r *run) conditionAfter(id node.ID, incident *causal.Incident) Condition {
	count := 1
	for &r.Incidents[count-1] != incident {
		count++
	}
	return r.condition(id, incident.Next, r.Incidents[:count])
}

// condition returns the condition of a machine before the call next, given all earlier incidents.
func (r *run) condition(id node.ID, next causal.Index, incidents []causal.Incident) Condition {
	last := r.LastCallBefore(id, next)
	c := Condition{Role: r.StatusAfter(last).Role}
	var cut []causal.Link
	for _, incident := range incidents {
		switch {
		case incident.Kind == causal.LinksChanged:
			cut = incident.Cut
		case incident.Machine != id:
		case incident.Kind == causal.Crashed, incident.Kind == causal.Restarted:
			c.Down = incident.Kind == causal.Crashed
			if last < incident.Next {
				c.Role = node.NoRole
			}
		default:
			c.Paused = incident.Kind == causal.Paused
		}
	}
	c.Isolated = r.isIsolated(id, next, cut)
	return c
}

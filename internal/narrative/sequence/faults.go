package sequence

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"quorumlab/internal/narrative/causal"
	"quorumlab/internal/text/names"
	"quorumlab/node"
	"quorumlab/sim"
)

// majorIncidents returns the incidents that get a labelled column. If there are too many, those are
// the incidents that explain the episode and the last few. The others only appear on the lifelines.
func (e *Episode) majorIncidents() map[*causal.Incident]bool {
	remaining := [...]int{Everything: 8, WithoutWrite: 6, Condensed: 4, Minimal: 2}[e.detail]
	major := make(map[*causal.Incident]bool)
	isMajorAt := make(map[time.Duration]bool) // simultaneous incidents usually share a column
	for _, i := range e.faults {
		isMajorAt[e.Incidents[i].At] = true
	}
	for _, s := range slices.Backward(e.steps()) {
		if s.incident == nil || !e.affectsLanes(s.incident) {
			continue
		}
		if !isMajorAt[s.at] && remaining > 0 && !e.isOmitted(s.position) {
			isMajorAt[s.at] = true
			remaining--
		}
		major[s.incident] = isMajorAt[s.at]
	}
	return major
}

// affectsLanes reports whether an incident affects a machine that has a lane, or a link between two
// such machines.
func (e *Episode) affectsLanes(incident *causal.Incident) bool {
	if incident.Kind != causal.LinksChanged {
		return incident.Machine == 0 || e.involves(incident.Machine)
	}
	var before []causal.Link
	for i := 0; &e.Incidents[i] != incident; i++ {
		if e.Incidents[i].Kind == causal.LinksChanged {
			before = e.Incidents[i].Cut
		}
	}
	return !slices.Equal(e.betweenLanes(before), e.betweenLanes(incident.Cut))
}

// betweenLanes returns the links for which both ends have a lane.
func (e *Episode) betweenLanes(links []causal.Link) []causal.Link {
	shown := e.serverLanes()
	return slices.DeleteFunc(slices.Clone(links), func(l causal.Link) bool {
		return !slices.Contains(shown, l.From) || !slices.Contains(shown, l.To)
	})
}

func (b *builder) addIncident(s step) {
	incident := s.incident
	if incident.Machine != 0 && !b.involves(incident.Machine) {
		return
	}
	var points []*Point
	switch incident.Kind {
	case causal.FaultBegan:
	case causal.LinksChanged:
		for id := range b.ServerIDs() {
			points = append(points, b.newIncidentPoint(id, s))
		}
	default:
		point := b.newIncidentPoint(incident.Machine, s)
		point.Mark = map[causal.IncidentKind]Mark{causal.Crashed: Crash, causal.Restarted: Restart}[incident.Kind]
		points = append(points, point)
	}
	isLabelled := b.major[incident] || b.endsBriefOutage(incident)
	if !isLabelled || b.followsFromLabel(incident) {
		b.pending = append(b.pending, points...)
		return
	}
	if incident.Kind == causal.Resumed && b.story == nil {
		b.generation += 2 // the messages that were waiting arrive in separate columns
	}
	c := b.incidentColumn(s)
	for _, point := range points {
		point.Column = c
		b.place(point)
	}
}

// endsBriefOutage reports whether an incident in a failing run is a restart that promptly follows a
// visible crash. If the next break hid the restart, the server would seem to be down throughout that break.
func (b *builder) endsBriefOutage(incident *causal.Incident) bool {
	if b.Violation == nil || incident.Kind != causal.Restarted || b.needsBreak(incident.At) {
		return false
	}
	return slices.ContainsFunc(slices.Concat(b.panel.Points, b.pending), func(point *Point) bool {
		return point.Machine == incident.Machine && point.Mark == Crash && point.At == b.latest
	})
}

// followsFromLabel reports whether a script's links change only because of faults that have their own
// labels, such as a clog. An additional "Partition" column would look like another fault.
func (r *run) followsFromLabel(change *causal.Incident) bool {
	if change.Kind != causal.LinksChanged || !r.isScript() {
		return false
	}
	causes := slices.DeleteFunc(slices.Concat(r.Incidents, r.FaultEnds), func(other causal.Incident) bool {
		return other.Fault == nil || other.At != change.At || sim.TraitsOf(other.Fault).Affects != sim.PartLinks
	})
	return len(causes) > 0 && !slices.ContainsFunc(causes, func(cause causal.Incident) bool { return !isNotable(cause.Fault) })
}

// simultaneousLabels returns the distinct labels of the drawn faults that begin with an incident.
func (e *Episode) simultaneousLabels(incident *causal.Incident) (labels []string) {
	for _, s := range e.steps() {
		if other := s.incident; other != nil && other.Kind == causal.FaultBegan && other.At == incident.At && !isOperatorRequest(other.Fault) {
			labels = names.AppendNew(labels, e.describeFault(other.Fault))
		}
	}
	return labels
}

// incidentColumn returns the column of an incident. Simultaneous incidents of one kind share it.
func (b *builder) incidentColumn(s step) *Column {
	kind, lines := b.describeIncident(s.incident)
	last := b.lastColumn()
	shares := last != nil && last.Kind == kind && last.At == s.at && s.at == b.latest && len(last.Top) > 0 && last.Top[0] == lines[0]
	if shares && s.incident.Kind == causal.FaultBegan { // only the label distinguishes such faults
		shares = slices.Equal(last.Top, lines)
	}
	if shares {
		if s.incident.Kind != causal.Restarted || len(lines) > 1 { // keep the note about lost state
			last.Top = lines
		}
		if s.incident.Kind == causal.Restarted && len(last.Top) > 1 {
			b.nameDamagedServers(last, s.incident)
		}
		return last
	}
	c := b.addColumn(kind, s.position, s.at, false)
	c.Top = lines
	c.ClusterWide = s.incident.Machine == 0
	return c
}

// nameDamagedServers names the servers to which a note about lost state applies, in a column that
// contains multiple restarts up to latest. A note that applies to all of them needs no names.
func (b *builder) nameDamagedServers(c *Column, latest *causal.Incident) {
	var damaged []node.ID
	var note []Line
	restarts := 0
	for i := range b.Incidents {
		restart := &b.Incidents[i]
		if restart.Kind != causal.Restarted || restart.At != latest.At || restart.Order > latest.Order {
			continue
		}
		restarts++
		if _, lines := b.describeIncident(restart); len(lines) > 1 && lines[1] == c.Top[1] {
			damaged = append(damaged, restart.Machine)
			note = lines
		}
	}
	if note != nil && len(damaged) < restarts {
		note[len(note)-1].Plain += " on " + b.names(damaged)
		c.Top = note
	}
}

func (e *Episode) describeIncident(incident *causal.Incident) (ColumnKind, []Line) {
	switch incident.Kind {
	case causal.Crashed:
		if w := e.foldedWrite; w != nil && w.crash == incident {
			return FaultColumn, []Line{{Bold: "Crash"}, {Plain: "during"}, {Plain: w.command}}
		}
		return FaultColumn, []Line{{Bold: "Crash"}}
	case causal.Restarted:
		if e.followsWipe(incident) {
			return RepairColumn, []Line{{Bold: "Restart"}, {Plain: "with empty"}, {Plain: "disk"}}
		}
		if e.losesPromise(incident) {
			return RepairColumn, []Line{{Bold: "Restart"}, {Plain: "promise"}, {Plain: "forgotten"}}
		}
		if e.HasLogs() && e.StatusAfter(incident.Next).Last < e.StatusAfter(e.LastCallBefore(incident.Machine, incident.Next)).Last {
			if e.crashedWhileSyncing(incident) {
				return RepairColumn, []Line{{Bold: "Restart"}, {Plain: "unsynced"}, {Plain: "tail lost"}}
			}
			return RepairColumn, []Line{{Bold: "Restart"}, {Plain: "log tail"}, {Plain: "lost"}}
		}
		return RepairColumn, []Line{{Bold: "Restart"}}
	case causal.Paused:
		return FaultColumn, []Line{{Bold: "Pause"}}
	case causal.Resumed:
		return RepairColumn, []Line{{Bold: "Resume"}}
	case causal.FaultBegan:
		label := e.describeFault(incident.Fault)
		if isOperatorRequest(incident.Fault) {
			return RepairColumn, wrapLabel("Operator", label)
		}
		const maxColumns = 2 // a page cannot end between simultaneous faults
		if labels := e.simultaneousLabels(incident); len(labels) > maxColumns {
			label = fmt.Sprintf("%s, and %d more", labels[0], len(labels)-1)
		}
		return FaultColumn, wrapLabel("Fault", label)
	}
	cut := e.betweenLanes(incident.Cut)
	if len(cut) == 0 {
		return RepairColumn, []Line{{Bold: "Partition"}, {Bold: "heals"}}
	}
	return FaultColumn, append([]Line{{Bold: "Partition"}}, e.describeCut(cut)...)
}

// crashedWhileSyncing reports whether the crash before a restart interrupted a disk sync.
func (r *run) crashedWhileSyncing(restart *causal.Incident) bool {
	for _, crash := range slices.Backward(r.Incidents) {
		if crash.Kind == causal.Crashed && crash.Machine == restart.Machine && crash.Order < restart.Order {
			return crash.Syncing
		}
	}
	return false
}

// followsWipe reports whether a server's disk was wiped between its previous call and its restart.
func (r *run) followsWipe(restart *causal.Incident) bool {
	previous := r.LastCallBefore(restart.Machine, restart.Next)
	wiped := slices.ContainsFunc(r.Incidents, func(began causal.Incident) bool {
		return began.Fault != nil && sim.TraitsOf(began.Fault).Wipes && previous < began.Next && began.Order < restart.Order
	})
	return wiped && r.StatusAfter(previous).Last > 0 && r.StatusAfter(restart.Next).Last == 0
}

// isOperatorRequest reports whether an element of a fault schedule is a request rather than a failure.
func isOperatorRequest(f sim.Fault) bool {
	t := sim.TraitsOf(f)
	return t.Successor != "" || t.Members != ""
}

// addStandingPartition adds a column for a partition that began before the episode.
func (b *builder) addStandingPartition() {
	cut := b.betweenLanes(b.cutBefore(b.start))
	if len(cut) > 0 && slices.Equal(cut, b.betweenLanes(b.cutBefore(b.start+1))) {
		lines := append([]Line{{Bold: "Partition"}}, b.describeCut(cut)...)
		b.panel.Columns = append(b.panel.Columns, &Column{Kind: FaultColumn, At: b.latest, Top: lines, position: b.start})
	}
}

// cutBefore returns the links that are cut just before a position.
func (r *run) cutBefore(p position) (cut []causal.Link) {
	for _, incident := range r.Incidents {
		if incident.Kind == causal.LinksChanged && positionBefore(incident.Next) < p {
			cut = incident.Cut
		}
	}
	return cut
}

// describeCut names the cut links, which must be between lanes, in at most two lines.
func (e *Episode) describeCut(cut []causal.Link) []Line {
	servers := e.serverLanes()
	// Senders that cannot reach the same set of receivers form a group.
	type group struct{ from, to []node.ID }
	var groups []group
	for _, id := range servers {
		var to []node.ID
		for _, link := range cut {
			if link.From == id {
				to = append(to, link.To)
			}
		}
		i := slices.IndexFunc(groups, func(g group) bool { return slices.Equal(g.to, to) })
		if i >= 0 {
			groups[i].from = append(groups[i].from, id)
		} else if to != nil {
			groups = append(groups, group{[]node.ID{id}, to})
		}
	}
	if len(groups) == 1 {
		return []Line{{Plain: e.names(groups[0].from) + " cannot send"}, {Plain: "to " + e.names(groups[0].to)}}
	}
	if len(groups) == 2 && slices.Equal(groups[0].from, groups[1].to) && slices.Equal(groups[1].from, groups[0].to) {
		small, large := groups[0].from, groups[1].from
		if len(small) > len(large) {
			small, large = large, small
		}
		if len(small)+len(large) == len(servers) && len(small) < len(large) {
			return []Line{{Plain: "isolates"}, {Plain: e.names(small)}}
		}
		return []Line{{Plain: "splits " + e.names(small)}, {Plain: "from " + e.names(large)}}
	}
	var links []string
	for _, link := range cut {
		switch {
		case !slices.Contains(cut, causal.Link{From: link.To, To: link.From}):
			links = append(links, e.Hosts.Of(link.From)+"→"+e.Hosts.Of(link.To))
		case link.From < link.To:
			links = append(links, e.Hosts.Of(link.From)+"–"+e.Hosts.Of(link.To))
		}
	}
	if len(links) > 4 {
		pairs := make(map[causal.Link]bool)
		for _, link := range cut {
			pairs[causal.Link{From: min(link.From, link.To), To: max(link.From, link.To)}] = true
		}
		n := len(servers)
		return []Line{{Plain: fmt.Sprint("cuts ", len(pairs))}, {Plain: fmt.Sprintf("of %d links", n*(n-1)/2)}}
	}
	half := (len(links) + 1) / 2
	return []Line{{Plain: "cuts " + strings.Join(links[:half], ", ")}, {Plain: strings.Join(links[half:], ", ")}}
}

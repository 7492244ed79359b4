package report

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"quorumlab/internal/measure/served"
	messages "quorumlab/internal/simulation/describe"
	"quorumlab/internal/simulation/hosts"
	"quorumlab/internal/simulation/runrecord"
	"quorumlab/lab"

	"quorumlab/node"
	"quorumlab/plots"
	"quorumlab/sim"
)

// Size limits for space-time diagrams.
const (
	maxFigureEvents   = 350    // events in a standalone diagram, by default
	maxReportEvents   = 10_000 // events in an HTML report
	maxDiagramClients = 16     // clients that are given a lifeline
)

// spaceTime replays the run and returns a space-time diagram of the time window w.
func (r runRenderer) spaceTime(w lab.Window, o *runrecord.Overview) plots.Diagram {
	limit := maxFigureEvents
	if w.Length > 0 {
		limit = maxReportEvents
	}
	s := r.Result.Stretch(w, o.Times, limit)
	d := r.diagram(s, o, r.Result.CloseUp(s.First, s.Last)).Diagram
	d.Caption += w.Flags()
	return d
}

// diagram is a space-time diagram under construction.
type diagram struct {
	plots.Diagram
	close    *runrecord.CloseUp
	hosts    hosts.Names
	machines []node.ID       // machines that have a lifeline, from top to bottom
	inFlight map[uint64]int  // arrow index of each in-flight message, by message ID
	lineOf   map[node.ID]int // lifeline index of each machine
}

// diagram builds a space-time diagram from the recorded events in c.
func (r runRenderer) diagram(s runrecord.Stretch, o *runrecord.Overview, c *runrecord.CloseUp) *diagram {
	d := &diagram{
		Diagram: plots.Diagram{
			Title:   fmt.Sprintf("%s (%s, space-time diagram)", titleOf(r.Result.Scenario), cmp.Or(r.Result.Protocol.Family, r.Result.Protocol.Name)),
			Caption: captionOf(r.Result, r.Result.Command()),
			Start:   s.Start, End: s.End, Focus: s.Focus, FocusLabel: s.Label,
			Types: o.MessageTypes(),
		},
		close: c, hosts: r.hosts(), inFlight: make(map[uint64]int), lineOf: make(map[node.ID]int),
	}
	if s.Note != "" {
		d.Notes = append(d.Notes, strings.ToUpper(s.Note[:1])+s.Note[1:])
	}
	d.Faults = r.Result.Plot().Faults
	d.chooseMachines()
	blamed := make(map[int64]bool)
	for _, op := range r.Result.Report.Core {
		blamed[op.Call] = true
	}
	for i, id := range d.machines {
		d.lineOf[id] = i
		l := plots.Lifeline{Name: r.hosts().Of(id)}
		if int(id) <= c.Servers {
			l.Stretches = stretches(o.Tracks[id-1], shadesOf(o), r.Result.Length)
		} else {
			l.Calls = r.calls(l.Name, blamed)
		}
		d.Lifelines = append(d.Lifelines, l)
	}
	for i := range c.Events {
		d.add(i, &c.Events[i])
	}
	for _, i := range d.inFlight {
		d.Arrows[i].Arrived = s.End
	}
	return d
}

// chooseMachines selects the machines to draw: every server, and up to maxDiagramClients of the
// clients that have events in the window.
func (d *diagram) chooseMachines() {
	for i := range d.close.Servers {
		d.machines = append(d.machines, node.ID(i+1))
	}
	var clients []node.ID
	for _, e := range d.close.Events {
		if int(e.Machine) > d.close.Servers && !slices.Contains(clients, e.Machine) {
			clients = append(clients, e.Machine)
		}
	}
	slices.Sort(clients)
	if hidden := len(clients) - maxDiagramClients; hidden > 0 {
		clients = clients[:maxDiagramClients]
		d.Notes = append(d.Notes, fmt.Sprintf("%d clients and their messages are not shown.", hidden))
	}
	d.machines = append(d.machines, clients...)
}

// stretches converts a server's role changes into periods of constant role and term.
func stretches(track []runrecord.Turn, shades map[uint64]int, end time.Duration) []plots.Stretch {
	var all []plots.Stretch
	for i, t := range track {
		s := plots.Stretch{Start: t.At, End: end, Part: partOf(t.View), Reign: shades[t.View.Reign], Label: t.View.Label()}
		if i+1 < len(track) {
			s.End = track[i+1].At
		}
		all = append(all, s)
	}
	return all
}

// partOf returns the role to draw for a server in state v.
func partOf(v runrecord.View) plots.Part {
	if !v.Up {
		return plots.Down
	}
	switch v.Kind {
	case node.FollowerRole:
		return plots.Following
	case node.CandidateRole:
		return plots.Standing
	case node.LeaderRole:
		return plots.Leading
	}
	return plots.Plain
}

// shadesOf assigns a colour index to each term or ballot. Consecutive terms get different colours,
// and so do consecutive terms that had a leader.
func shadesOf(o *runrecord.Overview) map[uint64]int {
	const count = 5 // number of colours that package plots cycles through
	led := make(map[uint64]bool)
	for _, track := range o.Tracks {
		for _, t := range track {
			led[t.View.Reign] = led[t.View.Reign] || partOf(t.View) == plots.Leading
		}
	}
	shades := map[uint64]int{0: 0}
	last, leader := 0, -1
	for _, term := range slices.Sorted(maps.Keys(led)) {
		if term == 0 {
			continue
		}
		last = (last + 1) % count
		if led[term] {
			if last == leader {
				last = (last + 1) % count
			}
			leader = last
		}
		shades[term] = last
	}
	return shades
}

// calls returns the operations of the named client.
func (r runRenderer) calls(name string, blamed map[int64]bool) []plots.Call {
	var all []plots.Call
	for _, o := range r.Result.Operations {
		if fmt.Sprintf("C%d", o.Machine) == name {
			all = append(all, plots.Call{
				Start: o.Called, End: o.Ended, Outcome: served.PlotOutcome(o.Outcome), Blamed: blamed[o.Call],
				Label: r.Result.Readable(o).Text(),
			})
		}
	}
	return all
}

// add adds an event to the diagram, unless its machine has no lifeline.
func (d *diagram) add(index int, e *sim.Event) {
	line, shown := d.lineOf[e.Machine]
	if !shown {
		return
	}
	incident := func(kind plots.IncidentKind, label string) {
		d.Lifelines[line].Incidents = append(d.Lifelines[line].Incidents, plots.Incident{At: e.At, Kind: kind, Label: label, Event: index + 1})
	}
	switch e.Kind {
	case sim.Sent:
		d.send(index, e, e.Machine, e.Peer, e.At)
	case sim.Delivered:
		d.arrive(index, e)
	case sim.Dropped:
		d.lose(index, e)
	case sim.Expired:
		incident(plots.TimerExpired, d.close.Timers[index])
	case sim.Synced:
		if e.Err != nil {
			incident(plots.SyncFailed, e.Err.Error())
		} else {
			incident(plots.SyncEnded, "disk sync completes")
		}
	case sim.Started:
		incident(plots.Booted, "starts")
	case sim.Crashed:
		incident(plots.Crashed, "crashes")
	case sim.Exited:
		incident(plots.Crashed, fmt.Sprintf("exits: %v", e.Err))
	case sim.Noted:
		incident(plots.Noted, d.hosts.Note(e.Note))
	}
}

// send adds an arrow for an in-flight message and returns its index. It returns false if either
// endpoint has no lifeline.
func (d *diagram) send(index int, e *sim.Event, from, to node.ID, at time.Duration) (arrow int, shown bool) {
	source, known := d.lineOf[from]
	target, knownToo := d.lineOf[to]
	if !known || !knownToo {
		return 0, false
	}
	d.Arrows = append(d.Arrows, plots.Arrow{
		From: source, To: target, Sent: at, Fate: plots.UnderWay, Event: index + 1,
		Type: messages.Name(e.Message), Label: lab.MessageText(e.Message),
		Refusal: messages.IsRefusal(e.Message),
	})
	d.inFlight[e.MessageID] = len(d.Arrows) - 1
	return len(d.Arrows) - 1, true
}

func (d *diagram) arrive(index int, e *sim.Event) {
	if i, shown := d.finishFlight(index, e, e.Peer, e.Machine); shown {
		d.Arrows[i].Arrived, d.Arrows[i].Fate = e.At, plots.Arrives
		if e.Duplicate {
			d.Arrows[i].Fate = plots.Copied
		}
	}
}

func (d *diagram) lose(index int, e *sim.Event) {
	if i, shown := d.finishFlight(index, e, e.Machine, e.Peer); shown {
		d.Arrows[i].Arrived = e.At
		d.Arrows[i].Fate = plots.Lost
		d.Arrows[i].Reason = e.Reason.String()
	}
}

// finishFlight records that a message is no longer in flight and returns the index of its arrow,
// creating the arrow if necessary.
func (d *diagram) finishFlight(index int, e *sim.Event, from, to node.ID) (arrow int, shown bool) {
	if arrow, shown = d.inFlight[e.MessageID]; !shown { // sent before the window, or a duplicate
		sent, known := d.close.SentAt[e.MessageID]
		if !known {
			sent = d.sentBefore(e)
		}
		arrow, shown = d.send(index, e, from, to, sent)
	}
	delete(d.inFlight, e.MessageID)
	return arrow, shown
}

// sentBefore returns the time at which the original copy of a duplicated message was sent, or the
// start of the window if that is unknown.
func (d *diagram) sentBefore(e *sim.Event) time.Duration {
	for i := range d.close.Events {
		if o := &d.close.Events[i]; o.Kind == sim.Sent && o.MessageID == e.MessageID {
			return o.At
		}
	}
	return d.Start
}

package sequence

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"quorumlab/internal/narrative/causal"
	"quorumlab/internal/text/digits"
	"quorumlab/node"
)

// outline arranges an episode without logs as one column per round, where a round is a request or a
// broadcast together with its responses. Concurrent rounds are drawn one after the other as long as
// every machine sees its events in the real order. Otherwise, the message that was overtaken stays
// in flight and arrives in a later column.
type outline struct {
	topic    string // the part of the subject that is true of any protocol
	lanes    []Lane
	notation []string
	describe func(*Column) // sets the kind and the labels of a column with arrows

	events   []*outlineEvent
	requests map[*message]*message // by response
	marks    map[causal.Index]Mark

	columns    []*Column
	points     map[*Column][]*Point
	departed   map[*message]bool // messages whose departure has been drawn
	conditions map[node.ID]Condition
	latest     time.Duration // time of the last event that was drawn
	minWait    time.Duration // shortest idle time that gets a break
}

// outlineEvent is a broadcast, an arrival or a note.
type outlineEvent struct {
	position position
	at       time.Duration
	machine  node.ID // zero for a note about all machines
	order    int     // of a fault, as in causal.Incident
	drawn    bool

	sent []*message

	arrived *message
	ignored bool // the arrival has no effect, so it never needs a separate column

	note       *Column // nil if the note only changes the lifelines
	mark       Mark
	conditions map[node.ID]Condition
}

func newOutline(topic string, describe func(*Column)) *outline {
	return &outline{
		topic:      topic,
		describe:   describe,
		requests:   make(map[*message]*message),
		marks:      make(map[causal.Index]Mark),
		points:     make(map[*Column][]*Point),
		departed:   make(map[*message]bool),
		conditions: make(map[node.ID]Condition),
	}
}

func (o *outline) add(event *outlineEvent) *outlineEvent {
	o.events = append(o.events, event)
	return event
}

// addSend adds the departure of messages that one call sent.
func (o *outline) addSend(messages ...*message) *outlineEvent {
	m := messages[0]
	return o.add(&outlineEvent{position: positionAfter(m.Cause), at: m.Sent, machine: m.From, sent: messages})
}

// outlineArrival adds the arrival of m, unless it never arrives or takes effect after the episode.
func (e *Episode) outlineArrival(m *message, ignored bool) {
	if !m.Delivered() {
		return
	}
	if p := positionOf(m.Received); ignored || p <= e.end {
		e.outline.add(&outlineEvent{position: p, at: e.Calls[m.Received].At, machine: m.To, arrived: m, ignored: ignored})
	}
}

// outlineMessage adds the departure and the arrival of m.
func (e *Episode) outlineMessage(m *message) {
	e.outline.addSend(m)
	e.outlineArrival(m, false)
}

// outlineNote adds a column for a call that sends no visible message.
func (e *Episode) outlineNote(call causal.Index, mark Mark, lines ...Line) *outlineEvent {
	note := &Column{Kind: NoteColumn, Top: lines}
	return e.outline.add(&outlineEvent{position: positionOf(call), at: e.Calls[call].At, machine: e.MachineOf(call), mark: mark, note: note})
}

func (o *outline) hasLane(id node.ID) bool {
	return slices.ContainsFunc(o.lanes, func(lane Lane) bool { return lane.Machine == id })
}

// outlineFaults adds the faults that affect the lanes. Unless labelled is true, they get no columns
// and appear only on the lifelines.
func (e *Episode) outlineFaults(labelled bool) {
	o := e.outline
	for _, change := range e.faultChanges() {
		if p := positionBefore(change.Next); labelled && p <= e.end && change.lastsUntil >= e.start {
			o.add(&outlineEvent{position: max(p, e.start), at: change.At, order: change.Order, note: change.column()})
		}
	}
	for i := range e.Incidents {
		incident := &e.Incidents[i]
		p := positionBefore(incident.Next)
		isVisible := incident.Kind == causal.LinksChanged || o.hasLane(incident.Machine)
		if !isVisible || p < e.start || p > e.end {
			continue
		}
		event := o.add(&outlineEvent{position: p, at: incident.At, order: incident.Order, machine: incident.Machine})
		event.conditions = make(map[node.ID]Condition)
		event.mark = map[causal.IncidentKind]Mark{causal.Crashed: Crash, causal.Restarted: Restart}[incident.Kind]
		for _, lane := range o.lanes {
			if incident.Machine == 0 || incident.Machine == lane.Machine {
				event.conditions[lane.Machine] = e.conditionAfter(lane.Machine, incident)
			}
		}
		if labelled {
			kind, lines := e.describeIncident(incident)
			event.note = &Column{Kind: kind, Top: lines, ClusterWide: incident.Machine == 0}
		}
	}
}

// arrangeOutline turns the events into columns.
func (e *Episode) arrangeOutline() {
	o := e.outline
	slices.SortStableFunc(o.events, func(a, b *outlineEvent) int {
		return cmp.Or(cmp.Compare(a.position, b.position), cmp.Compare(a.at, b.at), cmp.Compare(a.order, b.order))
	})
	latencies := []time.Duration{0}
	for _, event := range o.events {
		if event.arrived != nil {
			latencies = append(latencies, event.at-event.arrived.Sent)
		}
	}
	slices.Sort(latencies)
	o.minWait = max(4*latencies[len(latencies)/2], 50*time.Millisecond)
	for i, lane := range o.lanes {
		o.lanes[i].Initial = withoutCandidacy(e.conditionBefore(lane.Machine, e.start))
		o.conditions[lane.Machine] = o.lanes[i].Initial
	}
	for i, event := range o.events {
		switch {
		case event.drawn || event.ignored:
		case event.sent == nil && event.arrived == nil:
			o.drawNote(event)
		default:
			o.drawRound(o.events[i:])
		}
	}
	if v := e.Violation; v != nil {
		c := &Column{Kind: ViolationColumn, Top: []Line{{Bold: "Violation"}}}
		if !v.InLastCall {
			c.Top = append(c.Top, Line{Plain: "by now"})
		}
		o.addColumn(c, &outlineEvent{position: e.end, at: v.At})
	}
}

// withoutCandidacy hides the candidate role, because an outline omits the messages of elections.
func withoutCandidacy(c Condition) Condition {
	if c.Role != node.LeaderRole {
		c.Role = node.NoRole
	}
	return c
}

// addColumn appends the column that starts with an event, after a break if there was a long wait.
func (o *outline) addColumn(c *Column, first *outlineEvent) {
	c.At, c.position = first.at, first.position
	if n := len(o.columns); n > 0 {
		c.position = max(c.position, o.columns[n-1].position+1) // pages need distinct positions
		if wait := first.at - o.latest; wait >= o.minWait {
			label := []Line{{Bold: "Wait"}, {Plain: "+" + digits.Duration(wait)}}
			o.columns = append(o.columns, &Column{Kind: WaitColumn, At: o.latest, Top: label, position: c.position})
		}
	}
	o.columns = append(o.columns, c)
	o.latest = max(o.latest, first.at)
}

func (o *outline) drawNote(event *outlineEvent) {
	var c *Column
	if n := len(o.columns); n > 0 {
		c = o.columns[n-1]
	}
	if note := event.note; note != nil {
		if slices.ContainsFunc(o.lanes, func(lane Lane) bool { return lane.Machine == event.machine && lane.Below }) {
			note.Top, note.Bottom = nil, note.Top
		}
		isSimultaneous := c != nil && c.At == event.at && slices.Equal(c.Top, note.Top) && slices.Equal(c.Bottom, note.Bottom)
		if !isSimultaneous {
			c = note
			o.addColumn(c, event)
		}
	}
	for i, lane := range o.lanes {
		id := lane.Machine
		condition, changes := event.conditions[id]
		if changes {
			o.conditions[id] = withoutCandidacy(condition)
		}
		switch {
		case c == nil:
			o.lanes[i].Initial = o.conditions[id]
		case changes || id == event.machine:
			o.points[c] = append(o.points[c], &Point{
				Machine: id, Call: causal.None, At: event.at, Mark: event.mark, After: o.conditions[id],
				Column: c, Trailing: event.note == nil,
			})
		}
	}
}

// drawRound adds a column with the first event and as much of its round as can follow immediately.
func (o *outline) drawRound(events []*outlineEvent) {
	c := &Column{}
	o.addColumn(c, events[0])
	blocked := make(map[node.ID]bool) // machines with an earlier event that belongs to another column
	for _, event := range events {
		if event.drawn {
			continue
		}
		if event.at-o.latest >= o.minWait {
			break
		}
		isNext := !blocked[event.machine] && !blocked[0]
		condition := o.conditions[event.machine]
		mayOvertake := event.ignored && !condition.Down && !condition.Paused
		if isNext || mayOvertake {
			event.drawn = o.extendRound(c, event)
		}
		if event.drawn {
			o.latest = max(o.latest, event.at)
		} else if isShading := event.machine == 0 && event.note == nil; !event.ignored && !isShading {
			blocked[event.machine] = true
		}
	}
	o.describe(c)
}

// extendRound adds an event to a column if it belongs to the column's round, and reports whether it
// does.
func (o *outline) extendRound(c *Column, event *outlineEvent) bool {
	arrowOf := func(m *message) *Arrow {
		return &Arrow{ID: m.ID, From: m.From, To: m.To, Lost: m.Dropped && !m.Delivered(), Response: o.requests[m] != nil, message: m}
	}
	if m := event.arrived; m != nil {
		for _, a := range slices.Concat(c.Requests, c.Responses) {
			if a.message == m {
				a.Received = o.pointIn(c, m.Received, event)
				return true
			}
		}
		if len(c.Requests) > 0 && !o.arrivesWith(c.Requests[0], m) {
			return false
		}
		a := arrowOf(m)
		a.Received = o.pointIn(c, m.Received, event)
		c.Requests = append(c.Requests, a)
		return true
	}
	if event.sent == nil {
		return false
	}
	arrows, call := &c.Requests, event.sent[0].Cause
	if len(c.Requests) > 0 {
		request := o.requests[event.sent[0]]
		if !slices.ContainsFunc(c.Requests, func(a *Arrow) bool { return a.message == request && a.Received != nil }) {
			return false
		}
		arrows = &c.Responses
	}
	sent := o.pointIn(c, call, event)
	for _, m := range event.sent {
		a := arrowOf(m)
		a.Sent = sent
		o.departed[m] = true
		*arrows = append(*arrows, a)
	}
	return true
}

// arrivesWith reports whether m can share the column of a delayed arrival: both belong to the same
// broadcast, or both respond to it.
func (o *outline) arrivesWith(first *Arrow, m *message) bool {
	a, b := first.message, m
	if o.requests[a] != nil && o.requests[b] != nil {
		a, b = o.requests[a], o.requests[b]
	}
	return first.Sent == nil && a.Cause == b.Cause && a.Name == b.Name && o.departed[m]
}

// pointIn returns the point of a call in a column. A server's call that completes the previous round
// and starts this one has a single point.
func (o *outline) pointIn(c *Column, call causal.Index, event *outlineEvent) *Point {
	isCall := func(p *Point) bool { return p.Call == call }
	if i := slices.IndexFunc(o.points[c], isCall); i >= 0 {
		return o.points[c][i]
	}
	point := &Point{Machine: event.machine, Call: call, At: event.at, Mark: o.marks[call], After: o.conditions[event.machine]}
	delete(o.marks, call)
	if n := len(o.columns); n > 1 && len(c.Requests) == 0 {
		previous := o.points[o.columns[n-2]]
		if i := slices.IndexFunc(previous, isCall); i >= 0 {
			point = previous[i]
		}
	}
	o.points[c] = append(o.points[c], point)
	return point
}

// shareLane puts the clients with a role on one lifeline if there are many of them, as there are
// when a loop creates a client for each step. A client that crashes or pauses keeps its lane.
func (o *outline) shareLane(role string) {
	const maxLanes = 4
	var clients []node.ID
	for _, lane := range o.lanes {
		fails := slices.ContainsFunc(o.events, func(event *outlineEvent) bool {
			return event.machine == lane.Machine && event.conditions != nil
		})
		if strings.HasPrefix(lane.Name, role) && !fails {
			clients = append(clients, lane.Machine)
		}
	}
	if len(clients) <= maxLanes {
		return
	}
	shared := func(id node.ID) node.ID {
		if slices.Contains(clients, id) {
			return clients[0]
		}
		return id
	}
	o.lanes = slices.DeleteFunc(o.lanes, func(lane Lane) bool { return shared(lane.Machine) != lane.Machine })
	o.lanes[slices.IndexFunc(o.lanes, func(lane Lane) bool { return lane.Machine == clients[0] })].Name = role + "s"
	for _, c := range o.columns {
		for _, a := range slices.Concat(c.Requests, c.Responses) {
			a.From, a.To = shared(a.From), shared(a.To)
		}
		for _, point := range o.points[c] {
			point.Machine = shared(point.Machine)
		}
	}
}

// fold replaces the middle of each long series of repeated columns with a break that counts them.
// The first and the last repetition remain.
func (o *outline) fold() {
	const maxPeriod, minRepetitions = 8, 4
	var patterns []string
	for _, c := range o.columns {
		patterns = append(patterns, o.patternOf(c))
	}
	var folded []*Column
	for i := 0; i < len(o.columns); i++ {
		for period := 1; period <= maxPeriod && o.columns[i].Kind >= RequestColumn; period++ {
			length := period
			for i+length < len(patterns) && patterns[i+length] == patterns[i+length-period] {
				length++
			}
			if count := length / period; count >= minRepetitions {
				last := i + (count-1)*period
				folded = append(folded, o.columns[i:i+period]...)
				folded = append(folded, foldedColumn(o.columns[i+period:last], count-2))
				i = last
				break
			}
		}
		folded = append(folded, o.columns[i])
	}
	o.columns = folded
}

// patternOf returns a string that is the same for columns that differ only in values and numbers.
func (o *outline) patternOf(c *Column) string {
	pattern := fmt.Sprint(c.Kind)
	for _, line := range slices.Concat(c.Top, c.Bottom) {
		pattern += " " + line.Bold
	}
	for _, a := range slices.Concat(c.Requests, c.Responses) {
		pattern += fmt.Sprint(" ", a.From, a.To, a.Label.Name, a.Lost, a.Received == nil)
	}
	for _, point := range o.points[c] {
		pattern += fmt.Sprint(" ", point.Machine, point.Mark, point.After)
	}
	return pattern
}

// foldedColumn returns the break that replaces count repetitions, and names the values in them.
func foldedColumn(omitted []*Column, count int) *Column {
	var values []string
	seen := make(map[string]bool)
	for _, c := range omitted {
		for _, a := range slices.Concat(c.Requests, c.Responses) {
			if value := a.Label.Payload; value != "" && !seen[value] {
				seen[value] = true
				values = append(values, value)
			}
		}
	}
	label := []Line{{Bold: fmt.Sprint(count, " more")}, {Bold: "times"}}
	if len(values) > 0 {
		label = append(label, Line{Plain: listValues(values)})
	}
	c := &Column{Kind: WaitColumn, At: omitted[0].At, Top: label, position: omitted[0].position}
	if len(omitted[0].Top) == 0 {
		c.Top, c.Bottom = nil, label
	}
	return c
}

// outlinePanel returns one page of the outline.
func (e *Episode) outlinePanel(page Page) *Panel {
	o := e.outline
	p := &Panel{Name: e.Name, Notation: o.notation, Continues: page.end != 0}
	initial := make(map[node.ID]Condition)
	added := make(map[*Point]bool)
	for _, c := range o.columns {
		if p.Continues && c.position >= page.end {
			break
		}
		isShown := c.position >= max(page.start, e.start)
		if isShown {
			p.Columns = append(p.Columns, c)
		}
		for _, point := range o.points[c] {
			if !isShown {
				initial[point.Machine] = point.After
			} else if !added[point] {
				added[point] = true
				p.Points = append(p.Points, point)
			}
		}
	}
	for _, lane := range o.lanes {
		if condition, changed := initial[lane.Machine]; changed {
			lane.Initial = condition
		}
		p.Lanes = append(p.Lanes, lane)
	}
	return p
}

// machines returns the machines that send or receive any message in the outline, in order.
func (o *outline) machines() []node.ID {
	used := make(map[node.ID]bool)
	for _, event := range o.events {
		for _, m := range event.sent {
			used[m.From], used[m.To] = true, true
		}
	}
	return slices.Sorted(maps.Keys(used))
}

// spanScript sets the episode's range to a script's steps, or to the run up to its violation.
func (e *Episode) spanScript(from time.Duration) {
	e.Stepwise = e.Until != 0
	e.start, e.end = positionBefore(e.FirstCallAt(from)), positionBefore(e.FirstCallAt(e.Until+1))
	if e.Violation != nil {
		e.start, e.end = 0, positionAfter(e.violatingCall())
	}
}

// isScriptStep reports whether a client's request lies in the episode. The harness's final reads
// are included only if the run failed.
func (e *Episode) isScriptStep(request *message) bool {
	isOwn := request.Sent < e.Until || e.Violation != nil
	return isOwn && e.spansCall(request.Cause)
}

func (e *Episode) spansCall(call causal.Index) bool {
	return e.start <= positionOf(call) && positionOf(call) <= e.end
}

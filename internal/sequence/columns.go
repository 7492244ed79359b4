package sequence

import (
	"cmp"
	"maps"
	"math"
	"slices"
	"time"

	"quorumlab/internal/worlds/causal"
	"quorumlab/node"
)

// Page is a range of an episode's events. The zero value is the entire episode.
type Page struct{ start, end position }

// Pages returns the pages that start where previous ends, from the shortest to the longest. Each
// ends between two columns, except for the last, which reaches the end of the episode. Pages
// returns nil if previous reaches that end. The first pages follow a nil previous.
func (e *Episode) Pages(previous *Page) []Page {
	var start position
	if previous != nil {
		if previous.end == 0 {
			return nil
		}
		start = previous.end
	}
	var pages []Page
	columns := e.Panel(Page{start: start}).Columns
	for i, c := range columns {
		// A wait stays with the event that ends it, and the violation with the event that causes it.
		separable := i > 0 && columns[i-1].Kind != WaitColumn && c.Kind != ViolationColumn
		if separable && c.position > columns[0].position && c.position > start {
			pages = append(pages, Page{start, c.position})
		}
	}
	return append(pages, Page{start: start})
}

// builder turns the steps on one page into a panel.
type builder struct {
	*Episode
	panel      *Panel
	start, end position

	long       time.Duration
	latest     time.Duration // time of the last event that was drawn
	started    bool          // whether latest is valid
	generation int
	informed   map[node.ID]bool // machines that have received a message in the current generation

	points  map[causal.Index]*Point
	pending map[node.ID]*Point // changes of role whose column is not known yet
	arrows  map[*message]*Arrow
	columns map[*message]*Column
}

// Panel returns the columns, lifelines and logs for one page of the episode.
func (e *Episode) Panel(page Page) *Panel {
	b := &builder{
		Episode:  e,
		panel:    &Panel{Name: e.Name},
		start:    max(page.start, e.start),
		end:      cmp.Or(page.end, math.MaxInt),
		long:     e.longWait(),
		informed: make(map[node.ID]bool),
		points:   make(map[causal.Index]*Point),
		pending:  make(map[node.ID]*Point),
		arrows:   make(map[*message]*Arrow),
		columns:  make(map[*message]*Column),
	}
	if page.start == 0 {
		b.addStandingPartition()
	}
	for _, s := range e.steps() {
		switch {
		case s.position >= b.end:
		case s.position >= b.start:
			b.add(s)
		case s.call == nil:
			b.advance(s.at)
		}
	}
	if page.end == 0 {
		b.panel.Elapsed, b.panel.Outcome = e.Elapsed, e.Outcome
		b.addViolation()
	}
	b.finish()
	return b.panel
}

func (b *builder) add(s step) {
	switch {
	case s.sent != nil:
		b.addSend(s)
	case s.received != nil:
		b.addDelivery(s)
	case s.call != nil:
		b.addCall(s)
	case s.incident != nil:
		b.addIncident(s)
	case s.skip != nil:
		b.addSkip(s)
	}
}

func (b *builder) advance(to time.Duration) {
	b.latest = max(b.latest, to)
	b.started = true
}

// point returns the point of a call, creating it if necessary.
func (b *builder) point(call causal.Index) *Point {
	if b.points[call] == nil {
		b.points[call] = b.addPoint(b.machineOf(call), call, positionOf(call), b.Calls[call].At)
		if positionOf(call) >= b.start { // otherwise the previous page shows the mark
			b.points[call].Mark = b.marks[call]
		}
	}
	return b.points[call]
}

func (b *builder) addPoint(id node.ID, call causal.Index, p position, at time.Duration) *Point {
	if pending := b.pending[id]; pending != nil && pending.position < p {
		b.panel.Points = append(b.panel.Points, pending)
	}
	delete(b.pending, id)
	point := &Point{Machine: id, Call: call, At: at, position: p}
	b.panel.Points = append(b.panel.Points, point)
	return point
}

// settlePending draws the changes of role that happened up to the given time in column c.
func (b *builder) settlePending(until time.Duration, c *Column) {
	for _, id := range slices.Sorted(maps.Keys(b.pending)) {
		if point := b.pending[id]; point.At <= until {
			point.Column = c
			b.panel.Points = append(b.panel.Points, point)
			delete(b.pending, id)
		}
	}
}

func (b *builder) lastColumn() *Column {
	if n := len(b.panel.Columns); n > 0 {
		return b.panel.Columns[n-1]
	}
	return nil
}

// isOpen reports whether arrows can still end in a column without crossing too many others.
func (b *builder) isOpen(c *Column) bool { return c != nil && c.generation >= b.generation-1 }

// addColumn appends a column for an event, preceded by a break if the event follows a long wait.
func (b *builder) addColumn(kind ColumnKind, p position, at time.Duration, afterTimeout bool) *Column {
	if wait := at - b.latest; b.started && wait > b.long {
		name := "Wait"
		if afterTimeout {
			name = "Timeout"
		}
		b.addBreak(p, Line{Bold: name}, Line{Plain: "+" + formatDuration(wait)})
	}
	c := &Column{Kind: kind, position: p, generation: b.generation}
	b.panel.Columns = append(b.panel.Columns, c)
	b.settlePending(at, nil)
	b.advance(at)
	return c
}

func (b *builder) addBreak(p position, lines ...Line) {
	b.settlePending(b.latest+b.long, nil)
	b.generation += 2 // no arrow crosses a break
	c := &Column{Kind: WaitColumn, Top: lines, position: p, generation: b.generation}
	b.panel.Columns = append(b.panel.Columns, c)
	b.settlePending(math.MaxInt64, c)
}

// addSkip adds the column that summarises collapsed rounds. It also absorbs the wait before them.
func (b *builder) addSkip(s step) {
	until := b.Calls[min(s.skip.end.nextCall(), b.lastCall())].At
	if !b.started {
		b.advance(s.at)
	}
	b.addBreak(s.position, Line{Bold: s.skip.lines[0]}, Line{Bold: s.skip.lines[1]}, Line{Plain: "+" + formatDuration(max(0, until-b.latest))})
	b.advance(until)
}

func (b *builder) addCall(s step) {
	call := *s.call
	mark, marked := b.marks[call]
	switch {
	case b.addNote(s):
	case b.points[call] != nil:
	case mark == Timeout: // gets its point together with the first message that it causes
	case marked:
		point := b.point(call)
		point.Column = b.lastColumn()
		if point.Column == nil || s.at-b.latest > b.long {
			point.Column = b.addColumn(RepairColumn, s.position, s.at, false)
		}
		b.advance(s.at)
	default:
		id := b.machineOf(call)
		b.pending[id] = &Point{Machine: id, Call: call, At: s.at, position: s.position}
		if b.isSkipped(s.position) && b.lastColumn() != nil && b.lastColumn().Kind == WaitColumn {
			b.pending[id].Column = b.lastColumn()
		}
	}
}

func (b *builder) newArrow(m *message) *Arrow {
	label, replaced := b.labels[m]
	if !replaced {
		label = b.label(m)
	}
	if queued, ok := b.queueLabelOf(m); ok {
		label = queued.diagramLabel()
	}
	a := &Arrow{ID: m.id, From: m.From, To: m.To, Label: label, Rejection: m.rejects(), message: m}
	a.Lost = m.Dropped && !m.delivered()
	a.Response = b.responses[m] != nil || m.betweenServers() && b.isResponseType(m) || !causal.IsServer(m.To)
	b.arrows[m] = a
	return a
}

func (b *builder) addSend(s step) {
	m := s.sent
	request := b.responses[m]
	var c *Column
	switch {
	case request != nil && b.arrows[request] != nil && b.arrows[request].Received != nil && b.isOpen(b.columns[request]):
		c = b.columns[request]
		c.Responses = append(c.Responses, b.newArrow(m))
	case b.chosen[m] == optional && (request != nil || s.position > b.Episode.end):
		return
	default:
		c = b.addRequest(s)
	}
	b.columns[m] = c
	b.arrows[m].Sent = b.point(m.Cause)
	if s.position <= b.Episode.end {
		b.advance(s.at)
	}
}

// addRequest adds a message to the last column if it belongs there, and otherwise to a new column.
func (b *builder) addRequest(s step) *Column {
	m := s.sent
	a := b.newArrow(m)
	start, at := s.position, s.at
	origin := b.origin(m.Cause)
	timeout := b.marks[origin] == Timeout && b.points[origin] == nil && positionOf(origin) >= b.start
	if timeout {
		start, at = positionOf(origin), b.Calls[origin].At
	}
	c := b.lastColumn()
	if !b.joins(c, a) || at-b.latest > b.long {
		if b.informed[m.From] {
			b.generation++
			clear(b.informed)
		}
		c = b.addColumn(b.kindOf(m), start, at, timeout)
	}
	if timeout {
		b.point(origin).Column = c
	}
	c.Requests = append(c.Requests, a)
	return c
}

func (b *builder) kindOf(m *message) ColumnKind {
	switch {
	case !causal.IsServer(m.From) && (m.Request != 0 || b.responseTo(m) == nil):
		return RequestColumn
	case !causal.IsServer(m.To):
		return ReplyColumn
	case b.campaigns(m) || b.isVote(m) || b.StatusAfter(m.Cause).Role == node.CandidateRole:
		return ElectionColumn
	}
	return ReplicationColumn
}

// joins reports whether a request is part of the broadcast in c, or concurrent with it.
func (b *builder) joins(c *Column, a *Arrow) bool {
	const maxVariants = 2 // the label above a column has space for two
	if c == nil || len(c.Requests) == 0 || c.Kind != b.kindOf(a.message) {
		return false
	}
	if _, ok := b.queueLabelOf(a.message); ok {
		return b.joinsQueueColumn(c, a)
	}
	for _, other := range c.Requests {
		sameLink := other.From == a.From && other.To == a.To
		follows := other.To == a.From && other.message.deliveredBy(b.origin(a.message.Cause))
		if other.Label.Name != a.Label.Name || other.Sent == nil || sameLink || follows {
			return false
		}
	}
	for _, response := range c.Responses {
		if response.To == a.From && response.Received != nil && a.Label != c.Requests[0].Label {
			return false
		}
	}
	return len(variantsOf(append(slices.Clip(c.Requests), a))) <= maxVariants
}

func (b *builder) addDelivery(s step) {
	m := s.received
	a, c := b.arrows[m], b.columns[m]
	switch {
	case a != nil && b.isOpen(c) && (b.chosen[m] > optional || s.at-b.latest <= b.long):
	case b.chosen[m] == optional:
		return
	default:
		// The message took so long that its arrival needs a separate column.
		a = b.newArrow(m)
		c = b.addColumn(b.kindOf(m), s.position, s.at, false)
		c.Requests = append(c.Requests, a)
		b.columns[m] = c
	}
	a.Received = b.point(m.received)
	b.informed[m.To] = true
	if s.position <= b.Episode.end {
		b.advance(s.at)
	}
}

func (b *builder) addViolation() {
	if b.Violation == nil {
		return
	}
	c := b.addColumn(ViolationColumn, b.Episode.end, b.Violation.At, false)
	c.Top = wrapLabel("Violation", b.Violation.Name)
}

// finish completes the panel once all steps have been added.
func (b *builder) finish() {
	b.settlePending(math.MaxInt64, nil)
	p := b.panel
	slices.SortStableFunc(p.Points, func(x, y *Point) int { return cmp.Compare(x.position, y.position) })
	for _, c := range p.Columns {
		if c.Kind < RequestColumn {
			continue
		}
		c.Responses = slices.DeleteFunc(c.Responses, func(a *Arrow) bool { return a.Received == nil && !a.Lost })
		for _, a := range c.Responses {
			a.Late = b.isLate(a, c)
		}
		b.labelColumn(c)
	}
	b.addLanes()
	if b.story != nil {
		b.finishQueuePanel()
		return
	}
	b.addLogs()
}

// isLate reports whether a response arrived after its receiver had acted on a quorum.
func (b *builder) isLate(a *Arrow, c *Column) bool {
	if a.Received == nil || a.Rejection || b.chosen[a.message] > optional {
		return false
	}
	return slices.ContainsFunc(c.Responses, func(other *Arrow) bool {
		decisive := other.To == a.To && other.Received != nil && !other.Rejection && b.chosen[other.message] > optional
		if !decisive || other.Received.position > a.Received.position {
			return false
		}
		mark := other.Received.Mark
		return mark == Elected || mark == Commit || other.message.content().Vote && c.Requests[0].message.PreVote
	})
}

package sequence

import (
	"cmp"
	"regexp"
	"slices"

	"quorumlab/internal/narrative/causal"
	"quorumlab/node"
)

// In the life of a message, each label is on the side of its client: above the lifelines for the
// producer, and below them for the consumers. A confirmation and a delivery that a server sends
// together can therefore share a column.

// maxQueueLines limits the height of the labels on each side of a column.
const maxQueueLines = 4

// queueLabelOf returns the label of a message between a client and a server in a queue episode.
func (e *Episode) queueLabelOf(m *message) (label queueLabel, ok bool) {
	if e.story != nil {
		label, ok = e.story.labels[m]
	}
	return label, ok
}

func (e *Episode) isBelow(a *Arrow) bool { return e.story.consumers[a.From] || e.story.consumers[a.To] }

// joinsQueueColumn reports whether a server sends a together with the arrows in c, and whether the
// column has space for its label.
func (b *builder) joinsQueueColumn(c *Column, a *Arrow) bool {
	return c.Kind == ReplyColumn && !slices.ContainsFunc(c.Requests, func(other *Arrow) bool {
		competes := b.isBelow(other) == b.isBelow(a) && other.Label != a.Label
		return other.Sent == nil || other.message.Cause != a.message.Cause || other.To == a.To || competes
	})
}

// addNote adds the column of a call's note, and reports whether the call has a note.
func (b *builder) addNote(s step) bool {
	if b.story == nil {
		return false
	}
	faults := b.story.faultNotes[*s.call]
	for _, fault := range faults {
		c := b.addColumn(fault.kind, s.position, fault.At, false)
		c.Top, c.ClusterWide = fault.lines, true
	}
	if b.story.notes[*s.call] == nil {
		return faults != nil && b.marks[*s.call] == NoMark && !b.changesCondition(*s.call)
	}
	c := b.addColumn(NoteColumn, s.position, cmp.Or(b.story.deadlines[*s.call], s.at), false)
	c.Top = b.story.notes[*s.call]
	b.point(*s.call).Column = c
	return true
}

// labelQueueColumn labels a column of messages between clients and servers. It reports whether c is
// such a column.
func (b *builder) labelQueueColumn(c *Column) bool {
	if _, ok := b.queueLabelOf(c.Requests[0].message); !ok {
		return false
	}
	for i, a := range slices.Concat(c.Requests, c.Responses) {
		label := b.story.labels[a.message]
		a.Rejection = label.rejects
		a.Response = !causal.IsServer(a.To) && !label.delivers
		side := &c.Top
		if b.isBelow(a) {
			side = &c.Bottom
		}
		if i < len(c.Requests) && len(*side) > 0 {
			continue // the same message for another consumer
		}
		if i >= len(c.Requests) && !label.rejects && len(*side) > 1 && b.detail >= Condensed {
			continue // a third line for "OK" would cost a large cluster its second panel
		}
		*side = append(*side, label.lines()...)
		if a.Sent == nil {
			*side = append(*side, Line{Plain: "(sent earlier)"})
		}
	}
	return true
}

// finishQueuePanel moves the consumers and their labels below the servers.
func (b *builder) finishQueuePanel() {
	p := b.panel
	var consumers []Lane
	for i := range p.Lanes {
		switch lane := &p.Lanes[i]; {
		case b.story.consumers[lane.Machine]:
			lane.Name, lane.Below = "Consumer "+lane.Name, true
			consumers = append(consumers, *lane)
		case !causal.IsServer(lane.Machine):
			lane.Name = "Producer " + lane.Name
		}
	}
	p.Lanes = append(slices.DeleteFunc(p.Lanes, func(lane Lane) bool { return lane.Below }), consumers...)

	crash := b.crashBeforeProcessing(b.story.QueueMessage, b.story.life)
	for _, c := range p.Columns {
		if crash != nil && c.Kind == FaultColumn && c.At == crash.At {
			c.Top = append(c.Top, Line{Plain: "before processing"}, Line{Plain: shorten(b.story.Body)})
		}
		if c.Kind < RequestColumn && c.Kind != WaitColumn && c.Kind != ViolationColumn && b.concernsOnlyConsumers(c) {
			c.Top, c.Bottom = nil, c.Top
		}
		c.Top, c.Bottom = limitLines(c.Top), limitLines(c.Bottom)
	}
	p.Notation = append(b.queueNotation(), p.Notation...)
}

func (b *builder) concernsOnlyConsumers(c *Column) bool {
	var machines []node.ID
	for _, point := range b.panel.Points {
		if point.Column == c {
			machines = append(machines, point.Machine)
		}
	}
	return len(machines) > 0 && !slices.ContainsFunc(machines, func(id node.ID) bool { return !b.story.consumers[id] })
}

func limitLines(lines []Line) []Line {
	if len(lines) <= maxQueueLines {
		return lines
	}
	return append(slices.Clip(lines[:maxQueueLines-1]), Line{Plain: "…"})
}

// generatedBody matches the body of a simulated producer's message.
var generatedBody = regexp.MustCompile(`^(C\d+)-(\d+)$`)

func (b *builder) queueNotation() (notation []string) {
	if generatedBody.MatchString(b.story.Body) {
		notation = append(notation, generatedBody.ReplaceAllString(b.story.Body, "$0: message $2 from $1"))
	}
	if b.story.Poison {
		notation = append(notation, shorten(b.story.Body)+" is a poison message")
	} else if b.isPoisonVictim(b.story.QueueMessage, b.story.life) {
		notation = append(notation, shorten(b.story.Body)+" is valid; a poison message crashes its consumer")
	}
	switch {
	case b.story.omitsReplication && !b.showsPublishReplication():
		notation = append(notation, "replication is omitted")
	case b.story.omitsReplication:
		notation = append(notation, "replication of the consumers' commands is omitted")
	case b.story.omitsOtherCommit:
		notation = append(notation, "replication of unrelated commands is omitted")
	}
	if b.story.omitsElection {
		notation = append(notation, "election messages are omitted")
	}
	return append(notation, b.groupNotation()...)
}

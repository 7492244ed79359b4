package lab

import (
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"
	"time"

	"quorumlab/internal/worlds/describe"
	"quorumlab/internal/worlds/picture"
	"quorumlab/lab/internal/peek"
	"quorumlab/node"
	"quorumlab/rsm"
	"quorumlab/sim"
)

// CloseUp records a part of a run: every event, and the state of the servers.
type CloseUp struct {
	first, last uint64 // numbers of the events
	Events      []sim.Event
	Timers      []string // names of expired timers, by event
	SentAt      map[uint64]time.Duration
	Base        []ServerState // state of each server before the first event
	States      []ServerState
	Entries     []EntryChange
	Insights    []InsightChange
	Messages    []string    // the protocol's list of message types, if it has one
	Legend      node.Legend // of the protocol, if it has one
	Affected    []Affected
	Picture     *picture.Board // of a service that describes itself, or nil

	world   observed
	length  time.Duration // that the run will probably have, or zero
	Servers int
	calls   []int // by server: index of the event that its handler is processing
	number  uint64
	faults  int                        // of the run, if it is known
	begun   []sim.Fault                // faults whose targets are about to be resolved
	known   []map[uint64]node.LogEntry // by server and log index
	before  []View
	texts   []string // last description of each server
	extras  []string // last content of each state machine

	insights map[int]InsightChange // the last one of each server
	disks    []Disk                // by server

	content   func(id node.ID) string // of a server's state machine
	describer rsm.CommandDescriber    // or nil
	commands  map[string]string       // their descriptions: each server has the same ones
	based     bool
}

// ServerState is the state of a server after an event.
type ServerState struct {
	Event  int    `json:"e"` // counted from 0
	Server int    `json:"m"` // likewise
	View   View   `json:"v"`
	Text   string `json:"t"`           // the server's own description
	Extra  string `json:"q,omitempty"` // content of its state machine
}

// Affected says what a fault has affected, without clients.
type Affected struct {
	Fault   sim.Fault
	Servers []node.ID
	Links   [][2]node.ID
}

// EntryChange is a log entry that an event has changed.
type EntryChange struct {
	Event  int    `json:"e"`
	Server int    `json:"m"`
	Place  uint64 `json:"i"`
	Entry  Entry  `json:"x"`
}

// Record is [Run] with a close-up of the whole run.
func Record(s Scenario, p Protocol, seed uint64) (*Result, *CloseUp) {
	t := NewTape(s, p, seed)
	t.Record(math.MaxInt64, math.MaxInt)
	if failed := t.longer; failed != nil {
		t = newTape(&failed.plan)
		t.Record(math.MaxInt64, math.MaxInt)
	}
	return t.Result(), t.CloseUp
}

// CloseUp repeats the run and records the events with the given numbers.
func (r *Result) CloseUp(first, last uint64) *CloseUp {
	c := newCloseUp(first, last, r.Scenario.Servers+r.Scenario.Spares)
	c.describeCommandsOf(r.Scenario)
	c.faults = len(r.Faults)
	r.watched(c)
	if !c.based {
		c.takeBase()
	}
	return c
}

func newCloseUp(first, last uint64, servers int) *CloseUp {
	c := &CloseUp{
		first: first, last: last, Servers: servers, SentAt: make(map[uint64]time.Duration),
		calls: make([]int, servers), known: make([]map[uint64]node.LogEntry, servers), before: make([]View, servers), texts: make([]string, servers),
		extras: make([]string, servers), insights: make(map[int]InsightChange), disks: make([]Disk, servers),
	}
	for i := range c.known {
		c.known[i] = make(map[uint64]node.LogEntry)
	}
	return c
}

// describeCommandsOf makes the commands of a scenario the texts of log entries.
func (c *CloseUp) describeCommandsOf(s Scenario) {
	if machine := s.Workload.Machine; machine != nil {
		c.describer = logDescriber(machine())
		c.commands = make(map[string]string)
	}
}

func (c *CloseUp) begin(w observed, describe func(id node.ID) string) {
	c.world, c.content = w, describe
}

// complete reports whether all events are recorded, and what each fault has affected.
func (c *CloseUp) complete() bool { return c.number > c.last && len(c.Affected) >= c.faults }

// Observe implements sim.Observer.
func (c *CloseUp) Observe(e *sim.Event) {
	c.number = e.Number
	c.noteFaults(e)
	if e.Number < c.first {
		switch e.Kind {
		case sim.Sent:
			c.SentAt[e.MessageID] = e.At
		case sim.Delivered, sim.Dropped:
			delete(c.SentAt, e.MessageID)
		}
		return
	}
	if e.Number > c.last {
		return
	}
	if !c.based {
		c.takeBase()
	}
	c.Events = append(withCapacity(c, c.Events), *e)
	name := ""
	if e.Kind == sim.Expired {
		name = describe.Timer(c.world.Handler(e.Machine), e.Timer)
	}
	c.Timers = append(withCapacity(c, c.Timers), name)
	if e.Machine == 0 || int(e.Machine) > c.Servers {
		return
	}
	switch e.Kind {
	case sim.Delivered, sim.Expired, sim.Synced, sim.Started:
		c.calls[e.Machine-1] = len(c.Events) - 1
	case sim.Crashed, sim.Exited:
		c.calls[e.Machine-1] = len(c.Events) - 1
		c.add(e.Machine, nil)
	}
}

// noteFaults records what faults affect, as soon as the world knows it.
func (c *CloseUp) noteFaults(e *sim.Event) {
	for _, f := range c.begun {
		machines, links := c.world.Affected(f)
		client := func(id node.ID) bool { return int(id) > c.Servers }
		c.Affected = append(c.Affected, Affected{
			f, slices.DeleteFunc(machines, client),
			slices.DeleteFunc(links, func(link [2]node.ID) bool { return client(link[0]) || client(link[1]) }),
		})
	}
	c.begun = c.begun[:0]
	if e.Kind == sim.FaultBegan {
		c.begun = append(c.begun, e.Note.(sim.Fault))
	}
}

// withCapacity returns a list with room for another element. It guesses how long the list will be from the
// share of the run that is over, because copying long lists costs more than the rest of a recording.
func withCapacity[E any](c *CloseUp, list []E) []E {
	if len(list) < cap(list) {
		return list
	}
	more := 1.0
	if now := c.world.Now(); now > c.length/8 { // the beginning tells little
		more = min(more, max(1.02*float64(c.length)/float64(now)-1, 0.05))
	}
	return slices.Grow(list, max(int(more*float64(len(list))), 64))
}

// baseEntries is the number of log entries that are recorded before the first event.
const baseEntries = 48

// takeBase records the state of the servers before the first event.
func (c *CloseUp) takeBase() {
	c.based = true
	c.SentAt = maps.Clone(c.SentAt)
	for i := range c.Servers {
		h := c.world.Handler(node.ID(i + 1))
		v := viewOf(h)
		c.before[i] = v
		c.texts[i] = describeHandler(h)
		c.extras[i] = c.extra(node.ID(i+1), h)
		c.Base = append(c.Base, ServerState{Event: -1, Server: i, View: v, Text: c.texts[i], Extra: c.extras[i]})
		if v.First > 0 {
			c.compare(i, h, v, max(v.First, v.Last+1-min(v.Last, baseEntries)), -1)
		}
		c.addInsight(i, h, v, -1)
	}
}

func (c *CloseUp) afterCall(id node.ID, h node.Handler) {
	if int(id) > c.Servers {
		return
	}
	if lister, ok := h.(node.MessageLister); ok && c.Messages == nil {
		c.Messages = lister.MessageTypes()
	}
	if r, ok := h.(node.LegendReporter); ok && c.Legend.Replies == nil && c.Legend.Fields == nil {
		c.Legend = r.Legend()
	}
	if c.based && c.number <= c.last && c.world.Handler(id) != nil { // otherwise it has exited
		c.add(id, h)
	}
}

// add records the state of a server after a call of its handler, if it has changed.
func (c *CloseUp) add(id node.ID, h node.Handler) {
	i := int(id) - 1
	v, text, extra := viewOf(h), describeHandler(h), c.extras[i]
	if v.Applied != c.before[i].Applied || v.Applied == 0 {
		extra = c.extra(id, h)
	}
	event := c.calls[i]
	changed := v != c.before[i] || text != c.texts[i] || extra != c.extras[i]
	if v.First > 0 {
		// Committed entries should never change, so only the last one is compared, and only if the
		// server has changed.
		from := v.Committed + 1
		if changed {
			from = min(v.Committed, c.before[i].Committed)
		}
		c.compare(i, h, v, max(v.First, from, v.Last+1-min(v.Last, 1024)), event)
	}
	if changed {
		c.States = append(withCapacity(c, c.States), ServerState{Event: event, Server: i, View: v, Text: text, Extra: extra})
	}
	c.before[i] = v
	c.texts[i] = text
	c.extras[i] = extra
	c.addInsight(i, h, v, event)
}

// compare records which entries of a log have changed, from a place on. If that one has, those before it
// are compared too.
func (c *CloseUp) compare(server int, h node.Handler, v View, from uint64, event int) {
	from = max(from, 1)
	if from > v.Last {
		return
	}
	for index := from; index >= max(v.First, 1) && c.compareEntry(server, h, index, event); {
		index--
	}
	for index := from + 1; index <= v.Last; index++ {
		c.compareEntry(server, h, index, event)
	}
}

// compareEntry reports whether it has found another entry than before in the same place.
func (c *CloseUp) compareEntry(server int, h node.Handler, index uint64, event int) (replaced bool) {
	entry := logEntryOf(h, index)
	old, any := c.known[server][index]
	if old == entry {
		return false
	}
	c.known[server][index] = entry
	c.disks[server].Stored = min(c.disks[server].Stored, index-1)
	c.Entries = append(withCapacity(c, c.Entries), EntryChange{event, server, index, c.describe(entry)})
	return any
}

// describe describes an entry of a log. Its text is the command, if the state machine can describe it.
func (c *CloseUp) describe(e node.LogEntry) Entry {
	shown := Entry{e.Term, e.TermName, e.Text}
	if shown.Term == "" && e.Term > 0 {
		shown.Term = strconv.FormatUint(e.Term, 10)
	}
	switch {
	case c.describer == nil:
	case e.Command != "":
		text, any := c.commands[e.Command]
		if !any {
			text = c.describer.DescribeCommand([]byte(e.Command))
			c.commands[e.Command] = text
		}
		shown.Text = text
	case e.Name != "":
		shown.Text = e.Name
	}
	return shown
}

// RequestText returns the command of a client's request. It returns nothing for other messages, and if the
// state machine can't describe commands.
func (c *CloseUp) RequestText(m node.Message) string {
	if request, ok := m.(rsm.Request); ok && c.describer != nil && len(request.Command) > 0 {
		return c.describer.DescribeCommand(request.Command)
	}
	return ""
}

// extra returns the content of a server's state machine.
func (c *CloseUp) extra(id node.ID, h node.Handler) string {
	if h == nil {
		return ""
	}
	return c.content(id)
}

func describeHandler(h node.Handler) string {
	if h == nil {
		return "down"
	}
	if s, ok := h.(fmt.Stringer); ok {
		return s.String() // stateOf is slower, and recordings describe servers after every event
	}
	return peek.State(h)
}

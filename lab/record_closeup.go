package lab

import (
	"fmt"
	"maps"
	"math"
	"slices"
	"sort"
	"strconv"
	"time"

	"quorumlab/internal/simulation/describe"
	"quorumlab/internal/simulation/runrecord"
	"quorumlab/lab/internal/peek"
	"quorumlab/node"
	"quorumlab/sim"
)

// closeUpRecorder is a watcher that fills in a CloseUp.
type closeUpRecorder struct {
	*runrecord.CloseUp
	first, last uint64 // range of event numbers to record, inclusive

	world  observed
	length time.Duration // estimated length of the run, or zero if unknown
	calls  []int         // index of the event that each server is currently handling
	number uint64
	faults int                        // number of faults in the run, or zero if unknown
	begun  []sim.Fault                // faults that have begun but whose targets are not yet resolved
	known  []map[uint64]node.LogEntry // last recorded log entries, by server and log index
	before []runrecord.View
	texts  []string // last recorded description of each server
	extras []string // last recorded contents of each state machine

	insights map[int]runrecord.InsightChange // last recorded insight of each server
	disks    []runrecord.Disk                // indexed by server

	content  func(id node.ID) string // returns the contents of a server's state machine
	commands map[string]string       // cache of command descriptions, shared by all servers
	based    bool
	exited   exits
}

// Record is like [Run], but also returns a detailed recording of the whole run.
func Record(s Scenario, p Protocol, seed uint64) (*Result, *runrecord.CloseUp) {
	t := NewTape(s, p, seed)
	t.Record(math.MaxInt64, math.MaxInt)
	if failed := t.longer; failed != nil {
		t = newTape(&failed.plan)
		t.Record(math.MaxInt64, math.MaxInt)
	}
	return t.Result(), t.CloseUp
}

// CloseUp exists for Quorumlab's reports. It repeats the run and records the events numbered from
// first to last, inclusive.
func (r *Result) CloseUp(first, last uint64) *runrecord.CloseUp {
	return recordCloseUp(r, first, last).CloseUp
}

// recordCloseUp implements [Result.CloseUp], and returns the finished recorder.
func recordCloseUp(r *Result, first, last uint64) *closeUpRecorder {
	c := newCloseUpRecorder(first, last, r.Scenario.Servers+r.Scenario.Spares)
	c.describeCommandsOf(r.Scenario)
	c.faults = len(r.Faults)
	r.watched(c)
	if !c.based {
		c.takeBase()
	}
	return c
}

func newCloseUpRecorder(first, last uint64, servers int) *closeUpRecorder {
	c := &closeUpRecorder{
		CloseUp: &runrecord.CloseUp{Servers: servers, SentAt: make(map[uint64]time.Duration)},
		first:   first, last: last,
		calls: make([]int, servers), known: make([]map[uint64]node.LogEntry, servers),
		before: make([]runrecord.View, servers), texts: make([]string, servers),
		extras: make([]string, servers), insights: make(map[int]runrecord.InsightChange), disks: make([]runrecord.Disk, servers),
	}
	for i := range c.known {
		c.known[i] = make(map[uint64]node.LogEntry)
	}
	return c
}

// describeCommandsOf makes the recording label log entries with descriptions of their commands, as
// provided by the scenario's state machine.
func (c *closeUpRecorder) describeCommandsOf(s Scenario) {
	if machine := s.Workload.Machine; machine != nil {
		m := machine()
		c.Describer = logDescriber(m)
		if c.Describer == nil && m != nil && s.Workload.Driver == nil {
			c.Describer = rawCommands{}
		}
		c.commands = make(map[string]string)
	}
}

func (c *closeUpRecorder) begin(w observed, describe func(id node.ID) string) {
	c.world, c.content = w, describe
	if simulated, ok := w.(*sim.World); ok {
		c.Conditions = []runrecord.Condition{{}}
		simulated.WatchMachines(func(id node.ID) { c.noteMachine(simulated, id) })
		simulated.WatchCuts(c.noteCuts)
	}
}

// noteMachine records whether a server is paused, and whether a fault is wiping its disk.
func (c *closeUpRecorder) noteMachine(w *sim.World, id node.ID) {
	if int(id) > c.Servers {
		return
	}
	c.changeCondition(func(now *runrecord.Condition) {
		now.Paused = withServer(now.Paused, id, w.Paused(id))
		if w.DiskState(id).Wiped {
			now.Wiped = withServer(now.Wiped, id, true)
		}
	})
}

// noteCuts records the links between servers that are cut.
func (c *closeUpRecorder) noteCuts(connected func(from, to node.ID) bool) {
	var cut [][2]int
	for from := range c.Servers {
		for to := range c.Servers {
			if from != to && !connected(node.ID(from+1), node.ID(to+1)) {
				cut = append(cut, [2]int{from, to})
			}
		}
	}
	c.changeCondition(func(now *runrecord.Condition) { now.Cut = cut })
}

// changeCondition applies change to a copy of the latest condition, and records the result if it
// differs. The function must replace the condition's slices rather than modify them.
func (c *closeUpRecorder) changeCondition(change func(now *runrecord.Condition)) {
	if c.Conditions == nil {
		return
	}
	before := c.Conditions[len(c.Conditions)-1]
	now := before
	now.At = c.world.Now()
	change(&now)
	if !slices.Equal(now.Paused, before.Paused) || !slices.Equal(now.Wiped, before.Wiped) || !slices.Equal(now.Cut, before.Cut) {
		c.Conditions = append(c.Conditions, now)
	}
}

// withServer returns a copy of a sorted list of server indexes that includes or excludes a server.
func withServer(servers []int, id node.ID, included bool) []int {
	servers = slices.DeleteFunc(slices.Clone(servers), func(server int) bool { return server == int(id)-1 })
	if included {
		servers = append(servers, int(id)-1)
		slices.Sort(servers)
	}
	return servers
}

// complete reports whether all requested events, and the targets of all faults, have been recorded.
func (c *closeUpRecorder) complete() bool { return c.number > c.last && len(c.Affected) >= c.faults }

// Observe implements sim.Observer.
func (c *closeUpRecorder) Observe(e *sim.Event) {
	c.exited.note(e)
	c.number = e.Number
	c.noteFaults(e)
	if e.Kind == sim.Started {
		c.changeCondition(func(now *runrecord.Condition) { now.Wiped = withServer(now.Wiped, e.Machine, false) })
	}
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

// noteFaults records the targets of each fault. The world resolves them after it emits FaultBegan,
// so they are recorded on the following event.
func (c *closeUpRecorder) noteFaults(e *sim.Event) {
	for _, f := range c.begun {
		machines, links := c.world.Affected(f)
		client := func(id node.ID) bool { return int(id) > c.Servers }
		c.Affected = append(c.Affected, runrecord.Affected{
			Fault:   f,
			Servers: slices.DeleteFunc(machines, client),
			Links:   slices.DeleteFunc(links, func(link [2]node.ID) bool { return client(link[0]) || client(link[1]) }),
		})
	}
	c.begun = c.begun[:0]
	if e.Kind == sim.FaultBegan {
		c.begun = append(c.begun, e.Note.(sim.Fault))
	}
}

// withCapacity returns list with capacity for at least one more element. It extrapolates the final
// length from the fraction of the run that has elapsed, because repeatedly copying long slices
// would dominate the cost of recording.
func withCapacity[E any](c *closeUpRecorder, list []E) []E {
	if len(list) < cap(list) {
		return list
	}
	more := 1.0
	if now := c.world.Now(); now > c.length/8 { // the start of a run is too short to extrapolate from
		more = min(more, max(1.02*float64(c.length)/float64(now)-1, 0.05))
	}
	return slices.Grow(list, max(int(more*float64(len(list))), 64))
}

// baseEntries is the maximum number of log entries to record for each server's initial state.
const baseEntries = 48

// takeBase records the state of the servers just before the first recorded event.
func (c *closeUpRecorder) takeBase() {
	c.based = true
	c.SentAt = maps.Clone(c.SentAt)
	for i := range c.Servers {
		h := c.world.Handler(node.ID(i + 1))
		if c.exited[node.ID(i+1)] {
			h = nil
		}
		v := viewOf(h)
		c.before[i] = v
		c.texts[i] = describeHandler(h)
		c.extras[i] = c.extra(node.ID(i+1), h)
		c.Base = append(c.Base, runrecord.ServerState{Event: -1, Server: i, View: v, Text: c.texts[i], Extra: c.extras[i]})
		if v.First > 0 {
			c.compare(i, h, v, max(v.First, v.Last+1-min(v.Last, baseEntries)), -1)
		}
		c.addInsight(i, h, v, -1)
	}
}

func (c *closeUpRecorder) afterCall(id node.ID, h node.Handler) {
	if int(id) > c.Servers {
		return
	}
	if lister, ok := h.(node.MessageLister); ok && c.Messages == nil {
		c.Messages = lister.MessageTypes()
	}
	if r, ok := h.(node.LegendReporter); ok && c.Legend.Replies == nil && c.Legend.Fields == nil {
		c.Legend = r.Legend()
	}
	if c.based && c.number <= c.last && c.world.Handler(id) != nil && !c.exited[id] {
		c.add(id, h)
	}
}

// add records a server's state after a handler call, if the state has changed.
func (c *closeUpRecorder) add(id node.ID, h node.Handler) {
	i := int(id) - 1
	v, text, extra := viewOf(h), describeHandler(h), c.extras[i]
	if v.Applied != c.before[i].Applied || v.Applied == 0 {
		extra = c.extra(id, h)
	}
	event := c.calls[i]
	changed := v != c.before[i] || text != c.texts[i] || extra != c.extras[i]
	if v.First > 0 {
		// Committed entries should never change, so compare only the last committed entry, and only
		// if the server's state has changed.
		from := v.Committed + 1
		if changed {
			from = min(v.Committed, c.before[i].Committed)
		}
		c.compare(i, h, v, max(v.First, from, v.Last+1-min(v.Last, 1024)), event)
	}
	if changed {
		c.States = append(withCapacity(c, c.States), runrecord.ServerState{Event: event, Server: i, View: v, Text: text, Extra: extra})
	}
	c.before[i] = v
	c.texts[i] = text
	c.extras[i] = extra
	c.addInsight(i, h, v, event)
}

// compare records the changes to a server's log, starting at index from. If the entry at that index
// was replaced, it also scans backwards for earlier replaced entries.
func (c *closeUpRecorder) compare(server int, h node.Handler, v runrecord.View, from uint64, event int) {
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

// compareEntry records the log entry at index if it is new or has changed, and reports whether it
// replaced a previously recorded entry.
func (c *closeUpRecorder) compareEntry(server int, h node.Handler, index uint64, event int) (replaced bool) {
	entry := logEntryOf(h, index)
	old, any := c.known[server][index]
	if old == entry {
		return false
	}
	c.known[server][index] = entry
	c.disks[server].Stored = min(c.disks[server].Stored, index-1)
	c.Entries = append(withCapacity(c, c.Entries), runrecord.EntryChange{
		Event: event, Server: server, Place: index, Entry: c.describe(entry),
	})
	return any
}

// describe converts a log entry to its display form. The text is a description of the command, if
// the state machine provides one.
func (c *closeUpRecorder) describe(e node.LogEntry) runrecord.Entry {
	shown := runrecord.Entry{Mark: e.Term, Term: e.TermName, Text: e.Text}
	switch {
	case e.Term == 0: // Paxos can learn a chosen value without its ballot
		shown.Term = ""
	case shown.Term == "":
		shown.Term = strconv.FormatUint(e.Term, 10)
	}
	switch {
	case c.Describer == nil:
	case e.Command != "":
		text, any := c.commands[e.Command]
		if !any {
			text = c.Describer.DescribeCommand([]byte(e.Command))
			c.commands[e.Command] = text
		}
		shown.Text = text
	case e.Name != "":
		shown.Text = e.Name
	}
	return shown
}

// extra returns the contents of a server's state machine, or "" if the server is down.
func (c *closeUpRecorder) extra(id node.ID, h node.Handler) string {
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
		// Avoid peek.State if possible. It is slower, and this runs after every event.
		return s.String()
	}
	return peek.State(h)
}

// addInsight records a server's insight if it has changed. The handler h is nil if the server is
// down.
func (c *closeUpRecorder) addInsight(server int, h node.Handler, v runrecord.View, event int) {
	now, disk := runrecord.InsightChange{Event: event, Server: server}, &c.disks[server]
	if h == nil {
		if _, known := c.insights[server]; !known {
			return
		}
		left := *disk
		now.Disk = &left
	} else {
		reporter, ok := h.(node.InsightReporter)
		if !ok {
			return
		}
		now.Insight = reporter.Insight()
		if timers, ok := c.world.(timerWorld); ok && now.Timeout > 0 {
			now.Deadline = timers.Deadline(node.ID(server+1), now.Timer)
		}
		disk.First = v.First
		disk.Last = v.Last
		disk.Stored = min(disk.Stored, v.Last)
		if now.Synced {
			disk.Stored = v.Last
			disk.Term = v.Term
			disk.Summary = now.Summary
		}
	}
	if before, known := c.insights[server]; !known || !looksTheSame(now, before) {
		c.Insights = append(withCapacity(c, c.Insights), now)
		c.insights[server] = now
	}
}

// timerWorld is implemented by worlds in which timers have deadlines. In an exploration, they
// don't.
type timerWorld interface {
	Deadline(id node.ID, t node.Timer) time.Duration
}

// looksTheSame reports whether the player draws two insights in the same way.
func looksTheSame(c, b runrecord.InsightChange) bool {
	return c.Deadline == b.Deadline && c.Disk == b.Disk && c.Role == b.Role && c.Summary == b.Summary && c.Needed == b.Needed &&
		c.Vote == b.Vote && slices.Equal(c.Votes, b.Votes) && slices.Equal(c.Followers, b.Followers)
}

// Window selects the time range of a run that a space-time diagram shows. The zero value selects
// the time around the violation or, if there is none, around the first fault.
type Window struct {
	At     time.Duration // time to focus on; if zero, it is chosen automatically
	Length time.Duration // length of the range; if zero, a readable length is chosen
}

// Flags returns the command-line flags that select the window, each preceded by a space.
func (w Window) Flags() (flags string) {
	if w.At > 0 {
		flags += fmt.Sprintf(" --at %v", w.At)
	}
	if w.Length > 0 {
		flags += fmt.Sprintf(" --window %v", w.Length)
	}
	return flags
}

// Validate returns an error for the first invalid field.
func (w Window) Validate() error {
	switch {
	case w.At < 0:
		return fmt.Errorf("at: %v is negative", w.At)
	case w.Length < 0:
		return fmt.Errorf("window: %v is negative", w.Length)
	}
	return nil
}

// Stretch exists for Quorumlab's reports. It selects at most limit events to show for window w. The
// times argument contains the time of every event in the run, as in [runrecord.Overview].Times.
func (r *Result) Stretch(w Window, times []time.Duration, limit int) runrecord.Stretch {
	s := runrecord.Stretch{First: 1, Last: uint64(len(times)), End: r.Length}
	s.Focus, s.Label = r.focus(w)
	if s.Focus > r.Length {
		s.Focus, s.Label = r.Length, s.Label+", which is after the end of the run"
	}
	before := 0.3 // fraction of the range that precedes the focus
	if w.At == 0 && r.Violation != "" {
		before = 0.9
	}
	low, high := 0, len(times)
	if w.Length > 0 {
		s.Start = max(s.Focus-time.Duration(before*float64(w.Length)), 0)
		s.End = min(s.Start+w.Length, r.Length)
		low, high = indicesBetween(times, s.Start, s.End)
	}
	if high-low > limit {
		all := high - low
		middle := sort.Search(len(times), func(i int) bool { return times[i] >= s.Focus })
		low = max(low, min(middle-int(before*float64(limit)), high-limit))
		high = low + limit
		s.Start, s.End = times[low], times[high-1]
		if w.Length > 0 {
			s.Note = fmt.Sprintf("The requested window contains %d events, of which %d are shown; ", all, limit)
		}
	}
	s.First, s.Last = uint64(low+1), uint64(high)
	s.Note += r.windowNote(s, len(times))
	return s
}

// indicesBetween returns the half-open range of indexes whose times are between start and end,
// inclusive.
func indicesBetween(times []time.Duration, start, end time.Duration) (low, high int) {
	low = sort.Search(len(times), func(i int) bool { return times[i] >= start })
	high = sort.Search(len(times), func(i int) bool { return times[i] > end })
	return low, high
}

// windowNote returns a note that explains which of the run's events s covers, given the total
// number of events. It returns "" if s covers the whole run.
func (r *Result) windowNote(s runrecord.Stretch, all int) string {
	shown := int(s.Last + 1 - s.First)
	if shown == all {
		return ""
	}
	return fmt.Sprintf("this view covers %d of the run's %d events, from %v to %v in a run of %v.",
		shown, all, s.Start.Round(time.Microsecond), s.End.Round(time.Microsecond), r.Length.Round(time.Microsecond))
}

// focus returns the most interesting time of a run and a label for it.
func (r *Result) focus(w Window) (time.Duration, string) {
	if w.At > 0 {
		return w.At, fmt.Sprintf("%v", w.At)
	}
	if r.Violation != "" {
		name := r.Failure.invariantLabel()
		if name == "" {
			name = "violation"
		}
		return r.FailedAt(), name
	}
	var first time.Duration
	label := ""
	for _, f := range r.Faults {
		if start, _ := f.Window(); label == "" || start < first {
			first, label = start, sim.Describe(f).Short
		}
	}
	for _, l := range r.Leaders {
		if label != "" && l.At > first {
			return first, label
		}
	}
	if label == "" && len(r.Leaders) > 0 {
		return r.Leaders[0].At, "first leader"
	}
	return min(first, r.Length), label
}

// Between returns the range of events that occur from start to end, inclusive, given the time of
// every event in the run.
func (r *Result) Between(start, end time.Duration, times []time.Duration) runrecord.Stretch {
	low, high := indicesBetween(times, start, end)
	s := runrecord.Stretch{First: uint64(low + 1), Last: uint64(high), Start: start, End: end}
	s.Note = r.windowNote(s, len(times))
	return s
}

package slide

import (
	"time"

	"quorumlab/internal/narrative/sequence"
	"quorumlab/lab"
	"quorumlab/node"
	"quorumlab/sim"
)

// observation is the test's record of a run. It shares no code with package causal, so that it can
// reveal mistakes in recording as well as in selection. Calls are numbered in the order in which
// they happen, as in a sequence.Point.
type observation struct {
	world    *sim.World
	servers  int
	calls    []observedCall
	messages map[uint64]*observedMessage
	sent     []*observedMessage
	changes  map[node.ID][]change
	crashes  map[machineAt]bool
	boots    map[machineAt]bool
	cuts     []observedCut
	losses   []time.Duration // times at which messages were lost between running, connected servers

	// logs contains the entries shown on the slides, read just before each call listed in Logs.Sampled.
	logs   map[int]map[node.ID]observedLog
	wanted map[int][]uint64

	handlers map[node.ID]node.Handler // kept after a crash, because a slide shows the last log
	latest   map[node.ID]int          // number of each machine's latest call
	unread   node.ID                  // server whose status after its latest call is not yet known
	polled   time.Duration            // when readPauses last ran
	current  map[node.ID]sequence.Condition
	members  map[node.ID][]node.ID // as last reported by each server
}

type machineAt struct {
	machine node.ID
	at      time.Duration
}

type observedCall struct {
	machineAt
	kind          sim.Kind
	timer         string
	message       *observedMessage // nil unless the call delivered a message
	before, after node.Status
}

type observedMessage struct {
	id         uint64
	from, to   node.ID
	body       node.Message
	sentBy     int
	receivedBy []int // has multiple elements if the network duplicated the message
	dropped    bool
}

// change records a machine's new condition. If inCall is true, the change occurred during call next-1.
// Otherwise, it occurred between calls next-1 and next.
type change struct {
	sequence.Condition
	at     time.Duration
	next   int
	inCall bool
}

type observedCut struct {
	at    time.Duration
	links map[[2]node.ID]bool
}

type observedLog struct {
	status  node.Status
	entries map[uint64]node.LogEntry
}

// observe repeats a run, and reads the log entries that the given panels show.
func observe(r *lab.Result, panels []*panel) (o *observation, sameRun bool) {
	o = &observation{
		servers:  r.Scenario.Servers + r.Scenario.Spares,
		messages: make(map[uint64]*observedMessage),
		changes:  make(map[node.ID][]change),
		crashes:  make(map[machineAt]bool),
		boots:    make(map[machineAt]bool),
		logs:     make(map[int]map[node.ID]observedLog),
		wanted:   make(map[int][]uint64),
		handlers: make(map[node.ID]node.Handler),
		latest:   make(map[node.ID]int),
		current:  make(map[node.ID]sequence.Condition),
		members:  make(map[node.ID][]node.ID),
	}
	for id := node.ID(1); o.isServer(id); id++ {
		for member := range r.Scenario.Servers {
			o.members[id] = append(o.members[id], node.ID(member+1))
		}
	}
	for _, p := range panels {
		for _, logs := range logsOf(p.Panel) {
			for _, next := range logs.Sampled {
				o.wanted[int(next)] = append(o.wanted[int(next)], logs.Indexes...)
			}
		}
	}
	prepare := func(w *sim.World) {
		o.world = w
		w.Observe(o)
		w.WatchCuts(o.observeLinks)
	}
	if r.Err == nil {
		sameRun = r.Observe(prepare)
	} else { // Result.Observe does not repeat a run that ended with an error
		sameRun = lab.Observe(r.Scenario, r.Protocol, r.Seed, prepare).Fingerprint == r.Fingerprint
	}
	o.readServer()
	o.readLogs()
	return o, sameRun
}

func (o *observation) isServer(id node.ID) bool { return int(id) <= o.servers }

func (o *observation) Observe(e *sim.Event) {
	switch e.Kind {
	case sim.Noted: // the handler is still running
	case sim.Sent:
		m := &observedMessage{id: e.MessageID, from: e.Machine, to: e.Peer, body: e.Message, sentBy: o.latest[e.Machine]}
		o.messages[m.id] = m
		o.sent = append(o.sent, m)
	case sim.Dropped:
		o.messages[e.MessageID].dropped = true
		if o.isServer(e.Machine) && o.isServer(e.Peer) && e.Reason != sim.Cut && e.Reason != sim.MachineDown {
			o.losses = append(o.losses, e.At)
		}
	case sim.Crashed, sim.Exited:
		if e.Kind == sim.Exited && o.unread == e.Machine { // the call was aborted, so its state is not valid
			call := &o.calls[o.latest[e.Machine]]
			call.after, o.unread = call.before, 0
		}
		o.readServer()
		o.readPauses()
		o.crashes[machineAt{e.Machine, e.At}] = true
		o.update(e.Machine, false, func(c *sequence.Condition) { c.Down, c.Role = true, node.NoRole })
	case sim.FaultBegan, sim.FaultEnded:
		o.readServer()
		o.readPauses()
	default:
		o.observeCall(e)
	}
}

func (o *observation) observeCall(e *sim.Event) {
	o.readServer()
	o.readPauses()
	o.readLogs()
	call := observedCall{machineAt: machineAt{e.Machine, e.At}, kind: e.Kind, timer: e.TimerName}
	if e.Kind == sim.Started {
		o.boots[call.machineAt] = true
		o.update(e.Machine, false, func(c *sequence.Condition) { c.Down = false })
	} else {
		call.before = o.calls[o.latest[e.Machine]].after
	}
	if e.Kind == sim.Delivered {
		call.message = o.messages[e.MessageID]
		call.message.receivedBy = append(call.message.receivedBy, len(o.calls))
	}
	o.latest[e.Machine] = len(o.calls)
	o.calls = append(o.calls, call)
	if o.isServer(e.Machine) {
		o.handlers[e.Machine] = o.world.Handler(e.Machine)
		o.unread = e.Machine
	}
}

// readServer records the status of the server that handled the latest call.
func (o *observation) readServer() {
	id := o.unread
	if id == 0 {
		return
	}
	o.unread = 0
	call := &o.calls[o.latest[id]]
	if call.kind == sim.Started { // the handler did not exist when the call began
		o.handlers[id] = o.world.Handler(id)
	}
	switch handler := o.handlers[id].(type) {
	case node.StatusReporter:
		call.after = handler.Status()
	case node.Leader:
		if term, leads := handler.Leads(); leads {
			call.after = node.Status{Role: node.LeaderRole, Term: term}
		}
	}
	if len(call.after.Members) > 0 {
		o.members[id] = call.after.Members
	}
	o.update(id, true, func(c *sequence.Condition) { c.Role, c.Isolated = call.after.Role, o.lacksMajority(id) })
}

func (o *observation) readPauses() {
	for id := node.ID(1); o.isServer(id); id++ {
		paused := o.world.Paused(id)
		if paused == o.current[id].Paused {
			continue
		}
		o.update(id, false, func(c *sequence.Condition) { c.Paused = paused })
		if paused { // a fault takes effect after its event, so the pause began with the previous event
			o.changes[id][len(o.changes[id])-1].at = o.polled
		}
	}
	o.polled = o.world.Now()
}

func (o *observation) readLogs() {
	indexes, wanted := o.wanted[len(o.calls)]
	if !wanted {
		return
	}
	logs := make(map[node.ID]observedLog)
	for id, handler := range o.handlers {
		log := observedLog{o.calls[o.latest[id]].after, make(map[uint64]node.LogEntry)}
		for _, index := range indexes {
			if max(log.status.First, 1) <= index && index <= log.status.Last {
				log.entries[index] = handler.(node.LogReporter).LogEntry(index)
			}
		}
		logs[id] = log
	}
	o.logs[len(o.calls)] = logs
}

func (o *observation) observeLinks(connected func(from, to node.ID) bool) {
	o.readServer()
	cut := observedCut{o.world.Now(), make(map[[2]node.ID]bool)}
	for id := node.ID(1); o.isServer(id); id++ {
		for other := node.ID(1); o.isServer(other); other++ {
			if other != id && !connected(id, other) {
				cut.links[[2]node.ID{id, other}] = true
			}
		}
	}
	o.cuts = append(o.cuts, cut)
	for id := node.ID(1); o.isServer(id); id++ {
		o.update(id, false, func(c *sequence.Condition) { c.Isolated = o.lacksMajority(id) })
	}
}

// lacksMajority reports whether a server is unable to reach a majority of the members that it knows of.
func (o *observation) lacksMajority(id node.ID) bool {
	if len(o.cuts) == 0 {
		return false
	}
	cut, reached := o.cuts[len(o.cuts)-1].links, 0
	for _, other := range o.members[id] {
		if !cut[[2]node.ID{id, other}] && !cut[[2]node.ID{other, id}] {
			reached++
		}
	}
	return reached < len(o.members[id])/2+1
}

func (o *observation) update(id node.ID, inCall bool, edit func(*sequence.Condition)) {
	c := o.current[id]
	edit(&c)
	if c == o.current[id] {
		return
	}
	o.current[id] = c
	at := o.world.Now()
	if inCall {
		at = o.calls[len(o.calls)-1].at
	}
	o.changes[id] = append(o.changes[id], change{c, at, len(o.calls), inCall})
}

// conditionAfter returns a machine's condition immediately after a call.
func (o *observation) conditionAfter(id node.ID, call int) (c sequence.Condition) {
	for _, change := range o.changes[id] {
		if change.next <= call || change.next == call+1 && change.inCall {
			c = change.Condition
		}
	}
	return c
}

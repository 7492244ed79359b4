package critical

import (
	"reflect"
	"slices"
	"sync"
	"time"

	"quorumlab/internal/study/served"
	"quorumlab/internal/worlds/describe"
	"quorumlab/lab/workload"
	"quorumlab/node"
	"quorumlab/rsm"
	"quorumlab/sim"
)

// index is the place of a call among those of a run. Calls and messages contain no pointers, so that
// millions of them cost the garbage collector nothing.
type index int32

const none index = -1

// call is a call of a handler.
type call struct {
	machine  node.ID
	event    sim.Kind // Delivered, Expired, Synced or Started
	leads    bool     // before the call
	responds bool     // it sends a client the outcome of a request
	delayed  bool     // its timer had a delay, and didn't just collect a batch
	cause    index
	before   index  // the previous call of its machine
	name     nameID // of its message or timer
	message  uint64 // the ID, or zero

	began   time.Duration // a sync: when the disk was done with the earlier ones
	ready   time.Duration // the message arrived, the timer expired, or the sync ended
	resumed time.Duration // ready, or the end of a pause after that
	at      time.Duration
	done    time.Duration // its CPU time was over
}

// message is a message that was sent.
type message struct {
	from, to node.ID
	cause    index
	name     nameID
	sent     time.Duration
	onWire   served.Span // when it occupied its link; empty at the time of sending if the bandwidth has no limit

	request   int32 // the number of its requestID, from 1; zero unless it is an rsm.Request or an rsm.Reply
	redirects bool
	candidacy bool
	preVote   bool
	dropped   bool
	lost      bool   // dropped, although its link and its receiver worked
	term      uint64 // of a candidate, if it reports one
}

// requestID is the same for all tries of an operation, and for their answers.
type requestID struct {
	session  rsm.ClientID
	sequence uint64
}

// loss is a message that the network has dropped, although its link and receiver worked.
type loss struct {
	at       time.Duration
	from, to node.ID
	name     nameID
}

// mark is a node.Mark that a server has noted.
type mark struct {
	call index
	text node.Mark
}

// machine is what a recorder remembers of a machine.
type machine struct {
	calls  []index
	starts []index
	timers []setTimer
	syncs  []begunSync // that have not ended, oldest first

	// These are known of the next call before its event.
	inInbox  served.Span
	syncedBy index

	resumed  time.Duration
	diskIdle time.Duration
}

type setTimer struct {
	by      index
	delayed bool
}

type begunSync struct {
	by     index
	number node.Sync
}

// nameID is the place of a name in Recorder.names.
type nameID int32

// Recorder records the calls of a run, and the cause of each.
type Recorder struct {
	world    *sim.World
	calls    []call
	messages []message // by ID - 1
	losses   []loss    // between servers
	marks    []mark
	servers  []machine // by ID - 1
	clients  []machine
	requests map[requestID]int32
	// lostResponses has the numbers of the requests whose answers were dropped.
	lostResponses map[int32]bool
	lostReplies   map[int32][]loss // by request, including redirects
	cuts          map[clientLink][]served.Span

	names  []string
	byName map[string]nameID
	types  []messageType // there are so few that a search is faster than a map
}

type messageType struct {
	goType reflect.Type
	name   nameID
}

// Record begins to record a world that has not run yet. That doesn't change its run.
func Record(w *sim.World) *Recorder {
	r := &Recorder{
		world:         w,
		lostResponses: make(map[int32]bool),
		lostReplies:   make(map[int32][]loss),
		cuts:          make(map[clientLink][]served.Span),
		names:         []string{""},
		byName:        make(map[string]nameID),
	}
	used := released.Get().(*memory)
	clear(used.requests)
	r.calls = used.calls[:0]
	r.messages = used.messages[:0]
	r.requests = used.requests
	w.Observe(r, sim.Sent, sim.Delivered, sim.Dropped, sim.Expired, sim.Synced, sim.Started, sim.Noted)
	return r
}

// memory is the part of a recorder that is worth using again. Growing it for each run would
// make over 40 % of a study's garbage.
type memory struct {
	calls    []call
	messages []message
	requests map[requestID]int32
}

var released = sync.Pool{New: func() any { return &memory{requests: make(map[requestID]int32)} }}

// Release lets another run use the memory. Afterwards, neither r nor its Run may be used. r may be nil.
func (r *Recorder) Release() {
	if r == nil {
		return
	}
	released.Put(&memory{r.calls, r.messages, r.requests})
	r.calls = nil
	r.messages = nil
	r.requests = nil
}

func isServer(id node.ID) bool { return id < workload.ClientID(1) }

func (r *Recorder) machine(id node.ID) *machine {
	all, i := &r.servers, int(id)-1
	if !isServer(id) {
		all, i = &r.clients, int(id-workload.ClientID(1))
	}
	for i >= len(*all) {
		*all = append(*all, machine{})
	}
	return &(*all)[i]
}

// lastCall returns the call in which a machine is, or whose messages it is about to send.
func (m *machine) lastCall() index {
	if len(m.calls) == 0 {
		return none
	}
	return m.calls[len(m.calls)-1]
}

// Observe implements sim.Observer.
func (r *Recorder) Observe(e *sim.Event) {
	switch e.Kind {
	case sim.Sent:
		r.addMessage(e)
	case sim.Dropped:
		r.addDrop(e)
	case sim.Noted:
		if text, ok := e.Note.(node.Mark); ok && isServer(e.Machine) {
			r.marks = append(r.marks, mark{r.machine(e.Machine).lastCall(), text})
		}
	default:
		r.addCall(e)
	}
}

func (r *Recorder) addMessage(e *sim.Event) {
	m := message{
		from:   e.Machine,
		to:     e.Peer,
		cause:  r.machine(e.Machine).lastCall(),
		name:   r.typeOf(e.Message),
		sent:   e.At,
		onWire: served.Span{Start: e.At, End: e.At},
	}
	switch content := e.Message.(type) {
	case rsm.Request:
		m.request = r.numberOf(requestID{content.Client, content.Sequence})
	case rsm.Reply:
		m.request = r.numberOf(requestID{content.Client, content.Sequence})
		m.redirects = content.Status == rsm.NotLeader
	case node.ContentReporter:
		described := content.Content()
		m.candidacy = described.Candidacy
		m.preVote = described.PreVote
	}
	if m.candidacy {
		if reporter, ok := r.world.Handler(m.from).(node.StatusReporter); ok {
			m.term = reporter.Status().Term
		}
	}
	if !isServer(m.to) && !m.redirects && m.cause != none {
		r.calls[m.cause].responds = true
	}
	r.messages = push(r.messages, m)
}

func (r *Recorder) addDrop(e *sim.Event) {
	m := &r.messages[e.MessageID-1]
	m.dropped = true
	m.lost = e.Reason != sim.Cut && e.Reason != sim.MachineDown
	if m.lost && !isServer(m.to) {
		r.lostReplies[m.request] = append(r.lostReplies[m.request], loss{e.At, m.from, m.to, m.name})
	}
	switch {
	case !isServer(m.to) && !m.redirects:
		r.lostResponses[m.request] = true
	case isServer(m.from) && isServer(m.to) && m.lost:
		r.losses = append(r.losses, loss{e.At, m.from, m.to, m.name})
	}
}

func (r *Recorder) addCall(e *sim.Event) {
	m := r.machine(e.Machine)
	c := call{machine: e.Machine, event: e.Kind, cause: none, before: m.lastCall(), ready: e.At, at: e.At, done: e.At}
	if m.inInbox.End == e.At { // a timer that was stopped in the inbox leaves its span behind
		c.ready = m.inInbox.Start
	}
	c.resumed = min(max(c.ready, m.resumed), c.at)
	handler := r.world.Handler(e.Machine)
	if leader, ok := handler.(node.Leader); ok {
		_, c.leads = leader.Leads()
	}
	switch e.Kind {
	case sim.Delivered:
		sent := &r.messages[e.MessageID-1]
		c.message = e.MessageID
		c.cause = sent.cause
		c.name = sent.name
	case sim.Expired:
		c.name = r.nameOf(e.TimerName)
		if int(e.Timer) < len(m.timers) {
			c.cause = m.timers[e.Timer].by
			c.delayed = m.timers[e.Timer].delayed
		}
	case sim.Synced:
		c.cause = m.syncedBy
		c.began = min(m.diskIdle, c.ready)
		m.diskIdle = c.ready
	case sim.Started:
		c.ready, c.resumed = c.at, c.at
		m.syncs = nil
		m.starts = append(m.starts, index(len(r.calls)))
	}
	m.inInbox = served.Span{}
	m.calls = push(m.calls, index(len(r.calls)))
	r.calls = push(r.calls, c)
}

// typeOf returns the name of a message's type.
func (r *Recorder) typeOf(m node.Message) nameID {
	if namer, ok := m.(node.TypeNamer); ok {
		return r.nameOf(namer.TypeName())
	}
	goType := reflect.TypeOf(m)
	for _, known := range r.types {
		if known.goType == goType {
			return known.name
		}
	}
	name := r.nameOf(describe.Type(m))
	r.types = append(r.types, messageType{goType, name})
	return name
}

func (r *Recorder) numberOf(id requestID) int32 {
	number, known := r.requests[id]
	if !known {
		number = int32(len(r.requests) + 1)
		r.requests[id] = number
	}
	return number
}

// push appends a value, and doubles the capacity if necessary. Append would add only a quarter, and copy the
// calls of a long run many times.
func push[T any](list []T, value T) []T {
	if len(list) == cap(list) {
		list = slices.Grow(list, max(len(list), 256))
	}
	return append(list, value)
}

func (r *Recorder) nameOf(name string) nameID {
	id, known := r.byName[name]
	if !known && name != "" {
		id = nameID(len(r.names))
		r.byName[name] = id
		r.names = append(r.names, name)
	}
	return id
}

// The simulator calls the remaining methods because it finds them in its observer, see sim/causes.go.

// TimerSet notes the call that sets a timer.
func (r *Recorder) TimerSet(id node.ID, timer node.Timer, after time.Duration) {
	m := r.machine(id)
	for int(timer) >= len(m.timers) {
		m.timers = append(m.timers, setTimer{by: none})
	}
	m.timers[timer] = setTimer{m.lastCall(), after > 0}
}

// SyncBegun notes the call that begins a sync.
func (r *Recorder) SyncBegun(id node.ID, sync node.Sync) {
	m := r.machine(id)
	m.syncs = append(m.syncs, begunSync{m.lastCall(), sync})
}

// SyncEnded finds the cause of the next call. Syncs end in the order in which they have begun.
func (r *Recorder) SyncEnded(id node.ID, sync node.Sync) {
	m := r.machine(id)
	m.syncedBy = none
	for len(m.syncs) > 0 && m.syncs[0].number <= sync {
		m.syncedBy = m.syncs[0].by
		m.syncs = slices.Delete(m.syncs, 0, 1)
	}
}

// Dequeued notes that the next call has waited in the inbox.
func (r *Recorder) Dequeued(id node.ID, since time.Duration) {
	r.machine(id).inInbox = served.Span{Start: since, End: r.world.Now()}
}

// Transmitted notes when the last message occupies its link.
func (r *Recorder) Transmitted(from, until time.Duration) {
	r.messages[len(r.messages)-1].onWire = served.Span{Start: from, End: until}
}

// Worked notes that the CPU time of a call is over.
func (r *Recorder) Worked(id node.ID) {
	if last := r.machine(id).lastCall(); last != none {
		r.calls[last].done = r.world.Now()
	}
}

// Resumed notes that a pause is over.
func (r *Recorder) Resumed(id node.ID) { r.machine(id).resumed = r.world.Now() }

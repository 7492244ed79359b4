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

// index identifies a call by its position in Recorder.calls. Calls and messages use indexes instead
// of pointers, so that the garbage collector does not have to scan millions of them.
type index int32

const none index = -1

// call records one invocation of a handler.
type call struct {
	machine  node.ID
	event    sim.Kind // Delivered, Expired, Synced or Started
	leads    bool     // whether the machine was leader just before the call
	responds bool     // whether the call sent a client a response other than a redirect
	delayed  bool     // whether the timer had a non-zero delay, unlike a batching timer
	cause    index
	before   index  // the previous call on the same machine
	name     nameID // message type or timer name
	message  uint64 // ID of the delivered message, or zero

	began   time.Duration // for a sync, when the disk finished the preceding syncs
	ready   time.Duration // when the message arrived, the timer expired or the sync completed
	resumed time.Duration // the later of ready and the end of the machine's last pause
	at      time.Duration
	done    time.Duration // when the call's simulated CPU time ended
}

// message records a message that a machine sent.
type message struct {
	from, to node.ID
	cause    index
	name     nameID
	sent     time.Duration
	// onWire is the interval during which the message occupied its link. If bandwidth is unlimited,
	// it is an empty interval at the send time.
	onWire served.Span

	// request identifies the client operation that the message belongs to, numbered from 1. It is
	// zero unless the message is an rsm.Request or rsm.Reply.
	request   int32
	redirects bool
	candidacy bool
	preVote   bool
	dropped   bool
	lost      bool   // dropped even though the link and the receiver were up
	term      uint64 // for a vote request, the sender's term, if it reports one
}

// requestID identifies a client operation. All retries of the operation and their replies share the
// same ID.
type requestID struct {
	session  rsm.ClientID
	sequence uint64
}

// loss records a message that the network dropped even though the link and the receiver were up.
type loss struct {
	at       time.Duration
	from, to node.ID
	name     nameID
}

// mark records a coverage point that a server reported.
type mark struct {
	call index
	text node.Mark
}

// machine holds the recorder's state for one machine.
type machine struct {
	calls  []index
	starts []index
	timers []setTimer
	syncs  []begunSync // pending syncs, oldest first

	// The following fields describe the machine's next handler call. The simulator reports them
	// just before the event that triggers the call.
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

// nameID is an index into Recorder.names.
type nameID int32

// Recorder records every handler call in a run, along with its cause.
type Recorder struct {
	world    *sim.World
	calls    []call
	messages []message // indexed by message ID - 1
	losses   []loss    // messages lost between servers
	marks    []mark
	servers  []machine // indexed by server ID - 1
	clients  []machine
	requests map[requestID]int32
	// lostResponses is the set of request numbers whose responses were dropped.
	lostResponses map[int32]bool
	lostReplies   map[int32][]loss // keyed by request number; includes redirects
	cuts          map[clientLink][]served.Span

	names  []string
	byName map[string]nameID
	types  []messageType // a slice, because with so few types a linear search beats a map
}

type messageType struct {
	goType reflect.Type
	name   nameID
}

// Record starts recording w, which must not have started running. Recording does not affect the
// run.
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

// memory holds the buffers that recorders reuse. Allocating them afresh for each run would account
// for over 40% of a study's garbage.
type memory struct {
	calls    []call
	messages []message
	requests map[requestID]int32
}

var released = sync.Pool{New: func() any { return &memory{requests: make(map[requestID]int32)} }}

// Release returns the recorder's buffers to a pool for reuse. Neither r nor its Run may be used
// afterwards. Release does nothing if r is nil.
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

// lastCall returns the machine's most recent call, which is either still running or about to send
// its messages. It returns none if there have been no calls.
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
	// Use the recorded inbox wait only if it ends now. Otherwise, it belongs to a timer that was
	// stopped before it was handled.
	if m.inInbox.End == e.At {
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

// typeOf returns the interned name of m's type.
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

// push is like append, but doubles the capacity when the slice is full. For large slices, append
// grows the capacity by only 25%, which would copy the calls of a long run many times.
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

// The remaining methods implement an optional observer interface that the simulator detects. See
// sim/causes.go.

// TimerSet records which call set a timer.
func (r *Recorder) TimerSet(id node.ID, timer node.Timer, after time.Duration) {
	m := r.machine(id)
	for int(timer) >= len(m.timers) {
		m.timers = append(m.timers, setTimer{by: none})
	}
	m.timers[timer] = setTimer{m.lastCall(), after > 0}
}

// SyncBegun records which call started a disk sync.
func (r *Recorder) SyncBegun(id node.ID, sync node.Sync) {
	m := r.machine(id)
	m.syncs = append(m.syncs, begunSync{m.lastCall(), sync})
}

// SyncEnded records the call that started the completed sync as the cause of the machine's next
// call. Syncs complete in the order in which they were started.
func (r *Recorder) SyncEnded(id node.ID, sync node.Sync) {
	m := r.machine(id)
	m.syncedBy = none
	for len(m.syncs) > 0 && m.syncs[0].number <= sync {
		m.syncedBy = m.syncs[0].by
		m.syncs = slices.Delete(m.syncs, 0, 1)
	}
}

// Dequeued records how long the event for the machine's next call waited in the inbox.
func (r *Recorder) Dequeued(id node.ID, since time.Duration) {
	r.machine(id).inInbox = served.Span{Start: since, End: r.world.Now()}
}

// Transmitted records the interval during which the most recently sent message occupies its link.
func (r *Recorder) Transmitted(from, until time.Duration) {
	r.messages[len(r.messages)-1].onWire = served.Span{Start: from, End: until}
}

// Worked records that the machine's current call has used up its CPU time.
func (r *Recorder) Worked(id node.ID) {
	if last := r.machine(id).lastCall(); last != none {
		r.calls[last].done = r.world.Now()
	}
}

// Resumed records that a paused machine has resumed.
func (r *Recorder) Resumed(id node.ID) { r.machine(id).resumed = r.world.Now() }

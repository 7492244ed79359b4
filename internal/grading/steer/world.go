package steer

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"reflect"
	"runtime/debug"
	"slices"
	"sync/atomic"
	"time"

	"quorumlab/internal/grading/ending"
	"quorumlab/internal/grading/stack"
	"quorumlab/internal/grading/steps"
	"quorumlab/node"
)

// System specifies the student's servers, and the features that the search should exercise, such as
// reads, restarts and snapshots.
type System struct {
	// New creates the cluster for one run. If watched is true, the cluster also checks each step
	// against the paper. If long is true, it must allow any number of steps and logs of any length.
	New func(servers []node.ID, snapshotEvery int, watched, long bool) Cluster
	// Seed is the random seed for the runs that build up large backlogs. Each stage of an exercise
	// uses a different seed so that its runs differ.
	Seed   uint64
	Probes Probes // measured batch size limits, shared by all stages; Search requires a non-nil map

	Writes, Reads bool // kinds of requests that clients send
	ReadsSkipLog  bool
	Leaders       bool // whether the servers are required to elect a leader
	Restarts      bool

	SnapshotEvery int          // suggested number of entries between snapshots; zero disables them
	OwnSnapshots  SnapshotSize // the solution's measured snapshot threshold if above SnapshotEvery, or else zero

	// Wrote and Committed are format strings that describe log changes. See cluster.Exercise.
	Wrote, Committed string
}

// Cluster creates the servers of one run and checks their behaviour.
type Cluster interface {
	Boot(env node.Env) node.Handler
	// Check is called after each call to a server's handler. It returns the server's status, and a
	// *node.Violation if a guarantee has been violated.
	Check(id node.ID, h node.Handler) (node.Status, error)
	// Forbidden returns the rule of the paper that the latest handler call violated, or nil.
	Forbidden() *node.Violation
	// LastStep returns a multi-line description of the latest handler call, or of the earlier call
	// that caused its violation.
	LastStep() string
	// LastStepAt returns the time of the call that LastStep describes.
	LastStepAt() time.Duration
	// Applied returns the commands that the servers have applied, in log order.
	Applied() []string
}

// schedule contains everything that is needed to replay a run.
type schedule struct {
	servers, snapshotEvery int
	actions                []action

	long    bool // whether the run builds up large backlogs, within a CPU and memory budget
	padding int  // number of bytes appended to each write command
	// oneReader specifies that a single client issues all reads. The client abandons each read when
	// it sends the next one.
	oneReader bool
}

// action is one scheduling decision in a run, such as delivering a message or firing a timer. It
// can still be replayed if shrinking removes earlier actions.
type action struct {
	kind   actionKind
	server node.ID
	label  int32 // identifies the action and the messages that it causes
	// torn specifies that the server crashes if it sends a message while it still has unsynced
	// writes.
	torn bool
	late bool // for an expiry, whether all servers stall before the timer fires

	message   origin // for a delivery, the message to deliver
	operation int32  // for a request, the label of the action that first submitted it
	reads     bool   // for a request, whether it is a read
}

type actionKind uint8

const (
	expiry actionKind = iota // fire the server's earliest timer
	delivery
	request
	restart
	recovery // run the fault-free recovery phase; see calm.go
)

// origin identifies a message among all the messages sent to one server.
type origin struct {
	from node.ID
	// cause is the label of the scheduler action during which the message was sent, and nth is the
	// number of earlier messages sent to the same server during that action.
	cause, nth int32
	kind       reflect.Type
}

type message struct {
	origin
	to      node.ID
	body    node.Message
	term    uint64 // sender's term
	step    int    // number of the action that sent the message
	arrived bool
	isReply bool // whether it was sent while handling a message from its receiver
}

// world is the state of one run.
type world struct {
	*System
	schedule // includes the actions performed so far
	cluster  Cluster
	machines []*machine
	now      time.Duration
	clients  clients
	label    int32      // label of the current action
	labels   int32      // highest label used so far
	sent     []*message // messages sent by the current action
	leaders  []*machine // election winners, in order

	broken        *node.Violation // violated guarantee that ended the run, or nil
	forbidden     []forbiddenStep // first violation of each rule of the paper
	staleReply    *forbiddenStep  // latest stale reply; set only if there is a narrator
	narrator      *narrator       // nil unless a timeline is being produced
	visits        []visit
	recoverySteps int

	effort                  effort // estimated cost of a long run
	changes                 int    // number of calls that changed a log, commit index or applied index
	changedAt               int    // number of actions at the time of the latest change
	maxAppended, maxApplied int    // most entries appended and applied in a single call
}

// cost returns how much of the search budget the run has used: its number of steps, counting the
// boot as one. For a run with a large backlog, whose steps are slower, it converts the estimated
// CPU time to an equivalent number of steps.
func (w *world) cost() int {
	return 1 + max(len(w.actions)+w.recoverySteps, w.effort.nanoseconds/stepNanoseconds)
}

func (w *world) ended() bool { return w.broken != nil || w.effort.exhausted() }

type forbiddenStep struct {
	*node.Violation
	step int
	text string // full description of the step; set only if there is a narrator
}

const (
	stepTime = 100 * time.Microsecond // simulated time that each action takes
	// stallLength is how long all servers pause when the scheduler stalls the cluster. It is long
	// enough for every timer to become due, so that an election can start immediately after a
	// heartbeat.
	stallLength = 400 * time.Millisecond
)

var progress atomic.Uint64

// Progress returns a counter that increases with each run, and with each handler call in a long
// run. A watchdog can use it to detect hangs.
func Progress() uint64 { return progress.Load() }

// replay executes a schedule from the initial state and returns the resulting world. It stops early
// if a guarantee is violated.
func (s *System) replay(plan schedule, watched bool, n *narrator) *world {
	progress.Add(1)
	w := &world{System: s, schedule: plan, narrator: n}
	w.actions = make([]action, 0, len(plan.actions)+maxRunActions)
	ids := make([]node.ID, plan.servers)
	for i := range ids {
		ids[i] = node.ID(i + 1)
		w.machines = append(w.machines, &machine{world: w, id: ids[i], random: rand.New(rand.NewPCG(uint64(i), 0))})
	}
	w.cluster = s.New(ids, plan.snapshotEvery, watched, plan.long)
	for _, m := range w.machines {
		w.boot(m)
	}
	for _, a := range plan.actions {
		w.take(a)
	}
	return w
}

// do performs a new scheduling action, after assigning it a unique label by which later actions can
// refer to the messages that it causes.
func (w *world) do(a action) {
	a.label = w.labels + 1
	w.take(a)
}

// take performs an action and appends it to the schedule. It ignores an action that is not possible
// in the current state.
func (w *world) take(a action) {
	m := w.machines[a.server-1]
	w.sent = w.sent[:0]
	if w.ended() || m.exited && a.kind != restart {
		return
	}
	w.label = a.label
	w.labels = max(w.labels, a.label)
	w.now += stepTime
	before := m.status
	var got *message
	switch a.kind {
	case expiry:
		t, ok := m.nextTimer()
		if !ok {
			return
		}
		w.begin(a)
		if a.late {
			w.now += stallLength
		}
		w.narrator.expires(m, t.timer, a.late)
		w.expire(m, t, a.torn)
	case delivery:
		got = m.find(a.message)
		if got == nil {
			return
		}
		a.message = got.origin
		w.begin(a)
		w.narrator.receives(got, m.bootedIn)
		got.arrived = true
		w.call(m, a.torn, func() { m.handler.Receive(got.from, got.body) })
	case request:
		w.begin(a)
		w.request(m, a)
	case restart:
		w.begin(a)
		w.narrator.restarts(m)
		m.disk.crash()
		w.boot(m)
	case recovery:
		w.begin(a)
		w.narrator.beginsRecovery()
		w.runRecovery()
	}
	for _, sent := range w.sent {
		sent.term = m.status.Term
		sent.isReply = got != nil && got.from == sent.to
	}
	if got != nil {
		w.noteStaleReply(m, got)
	}
	if !w.long {
		w.visit(m, a.kind, got, before)
	}
}

func (w *world) begin(a action) {
	w.actions = append(w.actions, a)
	w.narrator.begin(a.server, w.now)
}

// find returns the message to m that has the given origin. If shrinking has removed the action that
// sent it, find returns the latest message with the same type and sender instead, or nil if there
// is none.
func (m *machine) find(o origin) (similar *message) {
	for _, candidate := range slices.Backward(m.inbox) {
		if candidate.origin == o {
			return candidate
		}
		if similar == nil && candidate.from == o.from && candidate.kind == o.kind {
			similar = candidate
		}
	}
	return similar
}

func (w *world) expire(m *machine, t timer, torn bool) {
	w.now = max(w.now, t.due)
	m.StopTimer(t.timer)
	w.call(m, torn, func() { m.handler.Timeout(t.timer) })
}

// maxDueTimers limits the number of overdue timers fired before a client request, in case a server
// always has a timer due.
const maxDueTimers = 10

func (w *world) request(m *machine, a action) {
	o := w.clients.call(a.operation, a.reads, w.oneReader, w.padding)
	w.narrator.requests(m, o)
	for range maxDueTimers {
		if t, ok := m.nextTimer(); ok && m.leads() && t.due <= w.now {
			w.expire(m, t, false)
		}
	}
	w.call(m, a.torn, func() { m.handler.Receive(o.address, o.request) })
}

func (w *world) boot(m *machine) {
	m.restarted = m.handler != nil
	m.bootedIn = len(w.actions)
	m.timers = nil
	m.exited = false
	m.status = node.Status{}
	w.call(m, false, func() {
		m.handler = w.cluster.Boot(m)
		m.handler.Start()
	})
}

// maxSyncs limits the number of additional syncs completed after a call, in case a server starts a
// new sync whenever one completes.
const maxSyncs = 100

// call invokes a server's handler and then completes its pending disk syncs. If torn is true and
// the server has sent a message while a sync is pending, the server crashes instead.
func (w *world) call(m *machine, torn bool, handle func()) {
	w.callOnce(m, handle)
	syncs := len(m.disk.syncing) + maxSyncs
	for i := 0; i < syncs && len(m.disk.syncing) > 0 && w.broken == nil && !m.exited; i++ {
		if torn && len(w.sent) > 0 {
			w.narrator.crashesBeforeSync(m)
			m.disk.crash()
			w.boot(m)
			return
		}
		sync := m.disk.finishSync()
		w.callOnce(m, func() { m.handler.Synced(sync, nil) })
	}
}

func (w *world) callOnce(m *machine, handle func()) {
	if w.broken != nil || m.exited {
		return
	}
	defer func() {
		if reason := recover(); reason != nil {
			w.broken = &node.Violation{Invariant: steps.Panic, Detail: fmt.Sprintf("%s panics%s: %v", steps.Name(m.id), stack.InCode(debug.Stack()), reason)}
		}
	}()
	ending.Guard(handle)
	w.noteForbidden()
	if m.exited {
		return // the server's state may be only partly updated
	}
	status, err := w.cluster.Check(m.id, m.handler)
	if v, ok := errors.AsType[*node.Violation](err); ok {
		w.broken = v
	}
	if status.Role == node.LeaderRole && (!m.leads() || m.status.Term != status.Term) {
		m.elections++
		w.leaders = append(w.leaders, m)
	}
	w.narrator.changes(m, status)
	before, lastTerm := m.status, m.lastTerm
	m.status = status
	m.noteLastTerm()
	if w.long {
		w.measure(m, before, lastTerm)
	}
	w.checkReplies()
}

// measure records the estimated cost of a handler call, and how many entries it appended and
// applied, in a run with a large backlog. The before and lastTerm arguments describe the server
// before the call.
func (w *world) measure(m *machine, before node.Status, lastTerm uint64) {
	progress.Add(1)
	now := m.status
	w.effort.addCall(now, w.padding)
	w.effort.addWrite(m.disk.newBytes)
	m.disk.newBytes = 0
	w.maxAppended = max(w.maxAppended, int(now.Last)-int(before.Last))
	if now.First == before.First { // skip calls that take or install a snapshot, which could hide a batch size limit
		w.maxApplied = max(w.maxApplied, int(now.Applied)-int(before.Applied))
	}
	if now.Last != before.Last || now.Committed != before.Committed || now.Applied != before.Applied || m.lastTerm != lastTerm {
		w.changes++
		w.changedAt = len(w.actions)
	}
}

func (w *world) noteForbidden() {
	v := w.cluster.Forbidden()
	if v == nil {
		return
	}
	if v.Invariant == steps.Panic {
		w.broken = v
		return
	}
	w.visits = append(w.visits, visit{stepClass{rule: v.Invariant, rulesBefore: len(w.forbidden)}, len(w.actions)})
	if slices.ContainsFunc(w.forbidden, func(f forbiddenStep) bool { return f.Invariant == v.Invariant }) {
		return
	}
	f := forbiddenStep{Violation: v, step: len(w.actions)}
	if w.narrator != nil {
		f.text = w.cluster.LastStep()
		f.step = w.narrator.stepAt(w.cluster.LastStepAt())
	}
	w.forbidden = append(w.forbidden, f)
}

// maxMessages limits the number of messages that one call may send in a short run. It is far more
// than a correct server needs, even if it sends each entry to each server separately.
const maxMessages = 20_000

func (w *world) send(from *machine, to node.ID, body node.Message) {
	if to < 1 || int(to) > len(w.machines) {
		w.clients.receive(body)
		return
	}
	m := &message{origin: origin{from: from.id, cause: w.label, kind: reflect.TypeOf(body)}, to: to, body: body, step: len(w.actions)}
	if w.long {
		w.effort.addMessage(body)
		if w.effort.exhausted() {
			return // drop the message
		}
	} else if len(w.sent) == maxMessages {
		panic(fmt.Sprintf("a single handler call sent more than %d messages", maxMessages))
	}
	for _, earlier := range slices.Backward(w.sent) {
		if earlier.to == to {
			m.nth = earlier.nth + 1
			break
		}
	}
	from.sendsToItself = from.sendsToItself || to == from.id
	w.sent = append(w.sent, m)
	from.outbox = append(from.outbox, m)
	w.machines[to-1].inbox = append(w.machines[to-1].inbox, m)
}

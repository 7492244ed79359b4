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

// System is what is steered.
type System struct {
	// New prepares a run. If it is watched, each step is also compared with the paper. A long run
	// may have any number of steps, and logs of any length.
	New func(servers []node.ID, snapshotEvery int, watched, long bool) Cluster
	// Seed makes the long runs of one stage differ from those of the others.
	Seed   uint64
	Probes Probes // of all stages; Search needs it

	Writes, Reads bool // what clients ask for
	ReadsSkipLog  bool
	Leaders       bool // the servers must elect one; otherwise they may
	Restarts      bool

	SnapshotEvery int          // entries, as the stage suggests; zero is never
	OwnSnapshots  SnapshotSize // the result of ProbeSnapshots if it is higher, or zero

	// Wrote and Committed describe changes of a log, as in cluster.Exercise.
	Wrote, Committed string
}

// Cluster makes and checks the servers of one run.
type Cluster interface {
	Boot(env node.Env) node.Handler
	// Check is called after each call of a server. It returns the server's status, and a
	// *node.Violation if a guarantee is broken.
	Check(id node.ID, h node.Handler) (node.Status, error)
	// Forbidden returns the rule of the paper that the newest call has broken, or nil.
	Forbidden() *node.Violation
	// LastStep describes the newest call in several lines, or the earlier one that is to blame for it.
	LastStep() string
	// LastStepAt returns the time of that call.
	LastStepAt() time.Duration
	// Applied returns the commands that servers have applied, in order.
	Applied() []string
}

// schedule is all that is needed to repeat a run.
type schedule struct {
	servers, snapshotEvery int
	actions                []action

	long    bool // it has backlogs, and its effort is limited
	padding int  // bytes that are added to each command
	// oneReader means that all reads come from one client. It gives up on each when it sends the next.
	oneReader bool
}

// action is one step of a schedule. It stays valid if earlier ones are removed.
type action struct {
	kind   actionKind
	server node.ID
	label  int32 // identifies the action, and the messages that it causes
	// torn means that the server crashes if it sends a message before its disk holds all that it has
	// written.
	torn bool
	late bool // of an expiry: all servers have stood still for a while

	message   origin // of a delivery
	operation int32  // of a request: the label of the action that made it first
	reads     bool   // of a request
}

type actionKind uint8

const (
	expiry actionKind = iota // of the timer that is due first
	delivery
	request
	restart
	recovery // of all servers; see calm.go
)

// origin identifies a message among those to one server.
type origin struct {
	from       node.ID
	cause, nth int32 // the label of an action, and how many messages it had sent to this server before
	kind       reflect.Type
}

type message struct {
	origin
	to      node.ID
	body    node.Message
	term    uint64 // of the sender
	step    int    // the number of the action that sent it
	arrived bool
	isReply bool // a message of its receiver
}

// world is the state of one run.
type world struct {
	*System
	schedule // so far
	cluster  Cluster
	machines []*machine
	now      time.Duration
	clients  clients
	label    int32      // of the current action
	labels   int32      // the highest so far
	sent     []*message // by the current action
	leaders  []*machine // in the order of their elections

	broken        *node.Violation // the guarantee that ends the run
	forbidden     []forbiddenStep // the first one for each rule
	staleReply    *forbiddenStep  // the last one, in a story
	narrator      *narrator       // or nil
	visits        []visit
	recoverySteps int

	effort                  effort // of a long run
	changes                 int    // the number of calls that have changed a log, or how much of it is committed
	changedAt               int    // the number of actions at the last change
	maxAppended, maxApplied int    // entries, in one call
}

// cost returns the number of steps that the run has taken, with its start. Those of a long run count
// by their effort.
func (w *world) cost() int {
	return 1 + max(len(w.actions)+w.recoverySteps, w.effort.nanoseconds/stepNanoseconds)
}

func (w *world) ended() bool { return w.broken != nil || w.effort.exhausted() }

type forbiddenStep struct {
	*node.Violation
	step int
	text string // only with a narrator
}

const (
	stepTime = 100 * time.Microsecond // that an action takes
	// After a standstill, all timers are due. So an election can follow a heartbeat at once.
	stallLength = 400 * time.Millisecond
)

var progress atomic.Uint64

// Progress returns a number that rises with each short run, and with each call in a long run.
func Progress() uint64 { return progress.Load() }

// replay returns the world after a schedule, or after its first broken guarantee.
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

// do takes a new action.
func (w *world) do(a action) {
	a.label = w.labels + 1
	w.take(a)
}

// take takes an action, if it is possible.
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

// find returns a message to a machine. If its cause was removed from the schedule, the newest one
// of the same type and sender replaces it.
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

// maxDueTimers ends the wait for a server whose timers are always due.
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

// maxSyncs ends the wait for a server that begins a sync whenever one ends.
const maxSyncs = 100

// call calls a server, and lets its disk finish the writes.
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
		return // its state may be half changed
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

// measure notes what a call has cost and changed, given the server's status and last term before it.
func (w *world) measure(m *machine, before node.Status, lastTerm uint64) {
	progress.Add(1)
	now := m.status
	w.effort.addCall(now, w.padding)
	w.effort.addWrite(m.disk.newBytes)
	m.disk.newBytes = 0
	w.maxAppended = max(w.maxAppended, int(now.Last)-int(before.Last))
	if now.First == before.First { // a snapshot would hide a limit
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

// maxMessages is far above what a call in a short run needs to send, even with one message for each entry
// and server.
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
			return // it is lost
		}
	} else if len(w.sent) == maxMessages {
		panic(fmt.Sprintf("one call sends more than %d messages", maxMessages))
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

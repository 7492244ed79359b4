package explore

import (
	"fmt"
	"math/rand/v2"
	"slices"

	"quorumlab/internal/worlds/describe"
	"quorumlab/internal/worlds/fakemachine"
	"quorumlab/node"
	"quorumlab/sim"
)

// stepFaults is what goes wrong in a step with System.Exchanges. The zero value is nothing.
type stepFaults struct {
	// cut is a machine that the others can't reach, after this number of rounds of
	// messages. Clients can.
	cut    node.ID
	rounds uint8
	// crash is a machine that crashes at the end, before its disk holds anything of this
	// step. It restarts at once.
	crash node.ID
}

const (
	maxRounds   = 50 // of messages in a step; the others stay under way
	maxOverdue  = 50 // timers that a machine handles before a message
	maxCutAfter = 3  // rounds
)

// Client is implemented by a [Judge] that plays the clients of a System with Exchanges.
type Client interface {
	// Requests returns the messages that clients may send next, to any machine.
	Requests() []Request
	// Notes says what has happened since its last call, for people to read.
	Notes() []string
}

// Machine is what the [node.Env] of an explored handler also implements.
type Machine interface {
	node.Env
	// Judge returns the checker of the schedule.
	Judge() Judge
}

// Request is a message of a client.
type Request struct {
	From    node.ID
	Message node.Message
	Text    func() string // says who sends what, such as "C1 sends read()"
}

// requests returns what clients may send next.
func (w *world) requests() []Request {
	if c, ok := w.judge.(Client); ok {
		return c.Requests()
	}
	return nil
}

// events returns the steps that are possible, without what can go wrong.
func (w *world) events() []Step {
	requests := w.requests()
	all := make([]Step, 0, (len(requests)+1)*len(w.machines))
	for _, r := range requests {
		for _, m := range w.machines {
			all = append(all, Step{kind: request, machine: m.ID(), from: r.From})
		}
	}
	for _, m := range w.machines {
		for _, a := range m.earliestTimers() {
			if !w.system.Punctual || w.isFirst(a) {
				all = append(all, Step{kind: expiry, machine: m.ID(), timer: a.ID})
			}
		}
	}
	return all
}

// isFirst reports whether no timer is due before this one.
func (w *world) isFirst(a fakemachine.Timer) bool {
	return !slices.ContainsFunc(w.machines, func(m *machine) bool {
		next := m.earliestTimers()
		return len(next) > 0 && next[0].Deadline < a.Deadline
	})
}

// exchanges returns the possible steps in which at most one thing goes wrong, from the
// beginning. Others are left to random schedules, because there are too many.
func (w *world) exchanges() (all []Step) {
	for _, s := range w.events() {
		all = append(all, s)
		for _, m := range w.machines {
			if !w.system.Connected {
				s.stepFaults = stepFaults{cut: m.ID()}
				all = append(all, s)
			}
			if w.crashes > 0 {
				s.stepFaults = stepFaults{crash: m.ID()}
				all = append(all, s)
			}
		}
	}
	return all
}

// randomStep returns a random step. Calm is the share of steps in which nothing goes wrong.
func (w *world) randomStep(r *rand.Rand, faultFree float64) (s Step, possible bool) {
	all := w.events()
	if w.duplicates > 0 && len(w.past) > 0 && r.IntN(4) == 0 {
		l := w.past[r.IntN(len(w.past))]
		all = []Step{{kind: duplicate, machine: l.To, from: l.From, message: hashOf(l.Message)}}
	}
	if len(all) == 0 {
		return s, false
	}
	s = all[r.IntN(len(all))]
	if r.Float64() < faultFree {
		return s, true
	}
	randomMachine := func() node.ID { return node.ID(1 + r.IntN(len(w.machines))) }
	if !w.system.Connected && r.IntN(3) > 0 {
		s.cut = randomMachine()
		if r.IntN(2) == 0 {
			s.rounds = uint8(1 + r.IntN(maxCutAfter))
		}
	}
	if w.crashes > 0 && (s.cut == 0 || r.IntN(3) == 0) {
		s.crash = randomMachine()
	}
	return s, true
}

// allows reports whether a step is possible.
func (w *world) allows(s Step) bool {
	if !w.system.Exchanges {
		return slices.Contains(w.steps(), s)
	}
	if w.failure != nil || s.crash != 0 && w.crashes == 0 {
		return false
	}
	if s.kind == duplicate {
		return w.duplicates > 0 && w.pastMessage(s) != nil
	}
	s.stepFaults = stepFaults{}
	return slices.Contains(w.events(), s)
}

// pastMessage returns a message of an earlier step, of which another copy arrives now.
func (w *world) pastMessage(s Step) *letter {
	for i, l := range w.past {
		if l.From == s.from && l.To == s.machine && hashOf(l.Message) == s.message {
			return &w.past[i]
		}
	}
	return nil
}

// exchange takes a step of this kind.
func (w *world) exchange(s Step) {
	m := w.machine(s.machine)
	w.slowDisk = s.crash
	switch s.kind {
	case request:
		all := w.requests()
		r := all[slices.IndexFunc(all, func(r Request) bool { return r.From == s.from })]
		l := w.numberMessage(Letter{From: r.From, To: s.machine, Message: r.Message})
		w.fail(w.judge.Sent(l.Letter))
		w.system.emitter.sent(l, false)
		w.system.emitter.nextRound()
		w.arrive(l)
	case duplicate:
		w.duplicates--
		again := *w.pastMessage(s)
		again.isDuplicate = true
		w.arrive(again)
	case expiry:
		m.expire(s.timer)
	}
	w.settle(s.stepFaults)
	w.system.emitter.deliverReplies()
	if w.failure != nil {
		return
	}
	w.system.emitter.rejoin()
	w.slowDisk = 0
	if s.crash != 0 {
		w.crashes--
		if m := w.machine(s.crash); m.Handler != nil {
			w.system.emitter.crash(s.crash)
			m.Crash()
		}
	}
	for _, m := range w.machines {
		if m.Handler == nil && w.failure == nil {
			m.boot()
		}
	}
}

// numberMessage numbers a message.
func (w *world) numberMessage(l Letter) letter {
	w.messages++
	return letter{Letter: l, number: w.messages}
}

// enqueue puts a message under way. It needs no hash, because no step has to find it.
func (w *world) enqueue(l Letter, toClient bool) {
	posted := w.numberMessage(l)
	w.system.emitter.sent(posted, toClient)
	if !toClient {
		w.inFlight = append(w.inFlight, posted)
	}
}

// settle delivers messages until none is under way. A cut lasts to the end, so a machine that misses one
// round of a step also misses the later ones.
func (w *world) settle(faults stepFaults) {
	for round := 0; round < maxRounds && w.failure == nil; round++ {
		if faults.cut != 0 && round == int(faults.rounds) {
			w.system.emitter.cut(faults.cut)
		}
		w.system.emitter.nextRound()
		batch := w.inFlight
		w.inFlight = nil
		for _, l := range batch {
			if w.system.Duplicates > 0 {
				w.past = append(w.past, l)
			}
			partitioned := l.From != l.To && (l.From == faults.cut || l.To == faults.cut)
			if !partitioned || round < int(faults.rounds) {
				w.arrive(l)
			} else {
				w.system.emitter.messageEvent(sim.Dropped, l)
			}
		}
		if !w.expireWithoutDelay() && len(w.inFlight) == 0 {
			return
		}
	}
}

// expireWithoutDelay lets the timers fire that were set without a delay, and reports whether there were any.
func (w *world) expireWithoutDelay() (some bool) {
	for _, m := range w.machines {
		for _, a := range slices.Clone(m.Timers) {
			if a.NoDelay && w.failure == nil && slices.Contains(m.Timers, a) {
				m.expire(a.ID)
				some = true
			}
		}
	}
	return some
}

// arrive delivers a message, after the timers that were due before.
func (w *world) arrive(l letter) {
	m := w.machine(l.To)
	for range maxOverdue {
		next := m.earliestTimers()
		if len(next) == 0 || next[0].Deadline >= w.now || w.failure != nil {
			break
		}
		m.expire(next[0].ID)
	}
	if m.Handler != nil && w.failure == nil {
		w.system.emitter.messageEvent(sim.Delivered, l)
		m.call(func() { m.Handler.Receive(l.From, l.Message) })
	}
}

// describeExchange describes a step before it is taken.
func (w *world) describeExchange(s Step) string {
	text := ""
	switch s.kind {
	case request:
		for _, r := range w.requests() {
			if r.From == s.from {
				text = fmt.Sprintf("%s to %s", r.Text(), name(s.machine))
			}
		}
	case duplicate:
		text = fmt.Sprintf("an earlier message from %s reaches %s again: %s", name(s.from), name(s.machine), describe.Value(w.pastMessage(s).Message))
	default:
		text = fmt.Sprintf("%s's %s fires", name(s.machine), w.machine(s.machine).TimerName(s.timer))
	}
	switch {
	case s.cut != 0 && s.rounds == 0:
		text += fmt.Sprintf(" while %s is cut off from the other servers", name(s.cut))
	case s.cut == 0:
	case s.rounds == 1:
		text += fmt.Sprintf("; after one message delay, %s is cut off from the other servers", name(s.cut))
	default:
		text += fmt.Sprintf("; after %d message delays, %s is cut off from the other servers", s.rounds, name(s.cut))
	}
	if s.crash != 0 {
		text += fmt.Sprintf("; at the end, %s crashes, loses what it wrote in this step, and restarts", name(s.crash))
	}
	return text
}

// simplifications returns schedules that are simpler than the given one. The rest is the schedule
// without a step. In some, the following step makes up for it, because a machine is cut off.
// In the others, less goes wrong in the step.
func (s *System) simplifications(schedule, rest []Step, index int) (all [][]Step) {
	with := func(schedule []Step, faults stepFaults) {
		changed := slices.Clone(schedule)
		changed[index].stepFaults = faults
		all = append(all, changed)
	}
	if index < len(rest) && !s.Connected {
		for i := range s.Machines {
			with(rest, stepFaults{cut: node.ID(i + 1)})
		}
	}
	now := schedule[index].stepFaults
	for _, less := range []stepFaults{{}, {cut: now.cut}, {cut: now.cut, rounds: now.rounds}, {crash: now.crash}, {cut: now.cut, crash: now.crash}} {
		if less == now {
			break // the others are no simpler
		}
		with(schedule, less)
	}
	return all
}

package explore

import (
	"time"

	"quorumlab/node"
	"quorumlab/sim"
)

// The times that an observer of [Replay] sees. The servers see others, because no time passes for them while
// messages arrive.
const (
	// StepLength is the time between the beginnings of two steps.
	StepLength  = 10 * time.Millisecond
	roundLength = StepLength / 20 // the time that a message takes
	crashTime   = StepLength - 2*roundLength
	restartTime = StepLength - roundLength
)

// Replay takes the steps of a report again. The system must have Exchanges. The observer sees step n at n times
// [StepLength].
func Replay(s System, steps []Step, o sim.Observer) {
	s.validate()
	s.emitter = &emitter{observer: o}
	w := newWorld(&s)
	for i, step := range steps {
		s.emitter.step, s.emitter.passed = time.Duration(i+1)*StepLength, 0
		w.take(step)
	}
}

// emitter tells an observer what happens in a world. A nil emitter does nothing.
type emitter struct {
	observer  sim.Observer
	events    uint64
	step      time.Duration // when the current step began
	passed    time.Duration // since then
	replies   []letter      // to clients, which arrive in the next round
	partition sim.Fault     // cuts off a machine in the current step, or nil
}

func (em *emitter) emit(e sim.Event) {
	em.events++
	e.Number, e.At = em.events, em.step+em.passed
	em.observer.Observe(&e)
}

// machineEvent tells what happens to a machine.
func (em *emitter) machineEvent(kind sim.Kind, id node.ID) {
	if em != nil {
		em.emit(sim.Event{Kind: kind, Machine: id})
	}
}

// messageEvent tells what happens to a message.
func (em *emitter) messageEvent(kind sim.Kind, l letter) {
	if em == nil {
		return
	}
	e := sim.Event{Kind: kind, Machine: l.From, Peer: l.To, Message: l.Message, MessageID: l.number}
	switch kind {
	case sim.Delivered:
		e.Machine = l.To
		e.Peer = l.From
		e.Duplicate = l.isDuplicate
	case sim.Dropped:
		e.Reason = sim.Cut
	}
	em.emit(e)
}

// sent tells that a message was sent. Replies to clients always arrive.
func (em *emitter) sent(l letter, toClient bool) {
	if em == nil {
		return
	}
	em.messageEvent(sim.Sent, l)
	if toClient {
		em.replies = append(em.replies, l)
	}
}

// nextRound is called before the messages of a round arrive.
func (em *emitter) nextRound() {
	if em == nil {
		return
	}
	em.passed = min(em.passed+roundLength, crashTime-roundLength)
	for _, l := range em.replies {
		em.messageEvent(sim.Delivered, l)
	}
	em.replies = nil
}

// cut tells that a machine is cut off until the end of the step.
func (em *emitter) cut(id node.ID) {
	if em == nil {
		return
	}
	em.partition = sim.Partition{Span: sim.Between(em.step+em.passed, em.step+crashTime), Side: sim.Machine(id)}
	em.emit(sim.Event{Kind: sim.FaultBegan, Note: em.partition})
}

// deliverReplies lets the last replies of a step arrive.
func (em *emitter) deliverReplies() {
	if em != nil && len(em.replies) > 0 {
		em.nextRound()
	}
}

// rejoin tells that no machine is cut off any more.
func (em *emitter) rejoin() {
	if em == nil || em.partition == nil {
		return
	}
	em.passed = crashTime
	em.emit(sim.Event{Kind: sim.FaultEnded, Note: em.partition})
	em.partition = nil
}

// crash tells that a machine crashes at the end of the step, and restarts at once.
func (em *emitter) crash(id node.ID) {
	if em == nil {
		return
	}
	f := sim.Crash{Span: sim.Between(em.step+crashTime, em.step+restartTime), Target: sim.Machine(id)}
	em.passed = crashTime
	em.emit(sim.Event{Kind: sim.FaultBegan, Note: f})
	em.machineEvent(sim.Crashed, id)
	em.passed = restartTime
	em.emit(sim.Event{Kind: sim.FaultEnded, Note: f})
}

package explore

import (
	"time"

	"quorumlab/node"
	"quorumlab/sim"
)

// These constants define the synthetic timestamps that [Replay] reports to its observer. They
// differ from the servers' clocks, which do not advance while messages are delivered.
const (
	// StepLength is the interval between the start times of consecutive steps.
	StepLength  = 10 * time.Millisecond
	roundLength = StepLength / 20 // apparent latency of a message
	crashTime   = StepLength - 2*roundLength
	restartTime = StepLength - roundLength
)

// Replay re-executes the steps from a [Report] and sends the resulting events to o. The system must
// have Exchanges set. Step n, counting from 1, appears to start at n times [StepLength].
func Replay(s System, steps []Step, o sim.Observer) {
	s.validate()
	s.emitter = &emitter{observer: o}
	w := newWorld(&s)
	for i, step := range steps {
		s.emitter.step, s.emitter.passed = time.Duration(i+1)*StepLength, 0
		w.take(step)
	}
}

// emitter reports the events of a replay to an observer. A nil emitter discards them.
type emitter struct {
	observer  sim.Observer
	events    uint64
	step      time.Duration // start time of the current step
	passed    time.Duration // time elapsed in the current step
	replies   []letter      // client responses to deliver in the next round
	partition sim.Fault     // partition active in the current step, or nil
}

func (em *emitter) emit(e sim.Event) {
	em.events++
	e.Number, e.At = em.events, em.step+em.passed
	em.observer.Observe(&e)
}

// machineEvent emits an event for a machine, such as a crash or a completed sync.
func (em *emitter) machineEvent(kind sim.Kind, id node.ID) {
	if em != nil {
		em.emit(sim.Event{Kind: kind, Machine: id})
	}
}

// messageEvent emits an event for a message that is sent, delivered or dropped.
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

// sent emits a Sent event. Responses to clients are never lost, so they are queued for delivery in
// the next round.
func (em *emitter) sent(l letter, toClient bool) {
	if em == nil {
		return
	}
	em.messageEvent(sim.Sent, l)
	if toClient {
		em.replies = append(em.replies, l)
	}
}

// nextRound advances the time to the next message round and delivers the pending client responses.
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

// cut emits the start of a partition that isolates a machine for the rest of the step.
func (em *emitter) cut(id node.ID) {
	if em == nil {
		return
	}
	em.partition = sim.Partition{Span: sim.Between(em.step+em.passed, em.step+crashTime), Side: sim.Machine(id)}
	em.emit(sim.Event{Kind: sim.FaultBegan, Note: em.partition})
}

// deliverReplies delivers any client responses that are still pending at the end of a step.
func (em *emitter) deliverReplies() {
	if em != nil && len(em.replies) > 0 {
		em.nextRound()
	}
}

// rejoin emits the end of the current partition, if there is one.
func (em *emitter) rejoin() {
	if em == nil || em.partition == nil {
		return
	}
	em.passed = crashTime
	em.emit(sim.Event{Kind: sim.FaultEnded, Note: em.partition})
	em.partition = nil
}

// crash emits the events for a machine that crashes at the end of the step and restarts
// immediately.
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

// timerObserver is an observer that traces each expiry back to the call that set the timer.
type timerObserver interface {
	TimerSet(id node.ID, timer node.Timer, after time.Duration)
}

// timerSet reports that a handler has set a timer.
func (em *emitter) timerSet(id node.ID, timer node.Timer, after time.Duration) {
	if em == nil {
		return
	}
	if observer, ok := em.observer.(timerObserver); ok {
		observer.TimerSet(id, timer, after)
	}
}

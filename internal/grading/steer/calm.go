package steer

import (
	"fmt"
	"slices"
	"time"

	"quorumlab/internal/grading/steps"
	"quorumlab/node"
)

// A calm ends a run. Nothing fails in it, so the servers owe progress: each has to apply what any server
// has committed before. It is a single action, because it would be no calm if shrinking removed a part.

// LeftBehind is the guarantee that is checked in a calm.
const LeftBehind = "Left Behind"

// Correct servers need a fraction of a second and some dozen messages.
const (
	recoveryLength   = 5 * time.Second
	recoveryMessages = 5000
	recoveryLatency  = time.Millisecond
	// A new leader may need a command before it knows what is committed.
	recoveryWriteEvery = 2 * time.Second
	// After a long run, a leader may go back by one entry with each heartbeat, and then send one with each.
	recoveryPerEntry = 250 * time.Millisecond
)

// runRecovery delivers each new message and lets each timer expire on time, until all servers have caught up.
func (w *world) runRecovery() {
	var committed uint64
	var inFlight []*message
	for _, m := range w.machines {
		committed = max(committed, m.status.Committed)
		// The simulator loses no message that a server sends to itself, so progress may depend on them.
		for _, own := range m.inbox {
			if own.from == m.id && !own.arrived {
				inFlight = append(inFlight, own)
			}
		}
	}
	lags := func(m *machine) bool { return m.status.Applied < committed }
	exited := func(m *machine) bool { return m.exited }
	began := w.now
	nextWrite := began + recoveryWriteEvery
	end := began + recoveryLength
	if w.long {
		end += time.Duration(len(w.clients.operations)) * recoveryPerEntry
	}
	for messages := 0; w.now < end && (w.long || messages < recoveryMessages); {
		if w.ended() || !slices.ContainsFunc(w.machines, lags) || slices.ContainsFunc(w.machines, exited) {
			return
		}
		writes := w.now >= nextWrite && w.now < began+recoveryLength
		if writes {
			nextWrite += recoveryWriteEvery
		}
		messages += len(inFlight)
		inFlight = w.runWave(inFlight, writes)
	}
	if i := slices.IndexFunc(w.machines, lags); i >= 0 && !w.ended() {
		m := w.machines[i]
		w.broken = &node.Violation{Invariant: LeftBehind, Detail: fmt.Sprintf(
			"entry %d is committed, but after %v without a fault, %s has applied only the entries up to %d",
			committed, (w.now - began).Round(time.Millisecond), steps.Name(m.id), m.status.Applied)}
	}
}

// runWave delivers some messages, lets the due timers expire, and may give each leader a command. It
// returns the messages that the servers send.
func (w *world) runWave(inFlight []*message, writes bool) (sent []*message) {
	w.now += recoveryLatency
	step := func(take func()) {
		if w.effort.exhausted() {
			return
		}
		w.sent = w.sent[:0]
		w.recoverySteps++
		take()
		sent = append(sent, w.sent...)
	}
	for _, got := range inFlight {
		m := w.machines[got.to-1]
		step(func() { w.call(m, false, func() { m.handler.Receive(got.from, got.body) }) })
	}
	for _, m := range w.machines {
		if t, ok := m.nextTimer(); ok && t.due <= w.now {
			step(func() { w.expire(m, t, false) })
		}
		if writes && m.leads() {
			w.labels++
			step(func() { w.request(m, action{operation: w.labels}) })
		}
	}
	return sent
}

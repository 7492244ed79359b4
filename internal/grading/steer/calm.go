package steer

import (
	"fmt"
	"slices"
	"time"

	"quorumlab/internal/grading/steps"
	"quorumlab/node"
)

// Some runs end with a fault-free recovery phase, during which every server must apply all the
// entries that were committed before the phase began. The whole phase is a single action, because
// it would no longer be fault-free if shrinking removed some of its steps.

// LeftBehind names the guarantee that every server catches up during the recovery phase.
const LeftBehind = "Left Behind"

// These constants limit the fault-free phase at the end of a run. They are generous: correct
// servers catch up in a fraction of a second, using a few dozen messages.
const (
	recoveryLength   = 5 * time.Second
	recoveryMessages = 5000
	recoveryLatency  = time.Millisecond
	// recoveryWriteEvery is the interval between client writes during recovery. A new leader may
	// need a new command before it can determine which entries are committed.
	recoveryWriteEvery = 2 * time.Second
	// recoveryPerEntry is the extra time that servers are allowed for catching up, per client
	// operation, in a run with a large backlog. A leader may backtrack by only one entry per
	// heartbeat, and then also send only one entry per heartbeat.
	recoveryPerEntry = 250 * time.Millisecond
)

// runRecovery delivers every new message and fires every timer on time, until all servers have
// caught up. It records a LeftBehind violation if they take too long.
func (w *world) runRecovery() {
	var committed uint64
	var inFlight []*message
	for _, m := range w.machines {
		committed = max(committed, m.status.Committed)
		// The simulator never drops a message that a server sends to itself, so a server may rely
		// on such messages for progress.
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
			"entry %d is committed, but after %v without faults, %s has applied entries only up to %d",
			committed, (w.now - began).Round(time.Millisecond), steps.Name(m.id), m.status.Applied)}
	}
}

// runWave delivers the in-flight messages and fires the timers that are due. If writes is true, it
// also submits a write to each leader. It returns the messages that the servers send as a result.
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

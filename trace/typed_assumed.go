package trace

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"quorumlab/node"
	"quorumlab/trace/internal/exam"
)

// begin prepares for the first step by filling in the unspecified parts of the initial state. It
// returns a function that undoes this, in case the step turns out to be invalid.
func (w *World) begin() (undo func()) {
	machines := slices.Clone(w.machines)
	cluster := w.cluster
	suppressed := w.suppressed
	w.initial.begun = true
	w.printAssumptions()
	w.completeDisks()
	return func() {
		w.machines = machines
		w.cluster = cluster
		w.suppressed = suppressed
	}
}

// isAssumed reports whether any part of a server's initial disk was assumed rather than specified
// with a log command.
func (s *initialState) isAssumed(server int) bool {
	typed, start := s.disks[server], s.start[server]
	if typed.Term == exam.AnyTerm {
		typed.Term = exam.State{typed}.NewestEntry()
	}
	return typed.LeftOut || typed.Term != start.Term || typed.Vote != start.Vote
}

// logCommand returns the log command that gives a server the specified disk contents.
func (d *dialect) logCommand(server int, disk exam.Server) string {
	return fmt.Sprintf("log server=%d %s", server+1, d.diskText(disk))
}

func (w *World) printAssumptions() {
	d := w.protocol.dialect
	var commands []string
	for i, disk := range w.initial.start {
		if w.initial.isAssumed(i) {
			commands = append(commands, d.logCommand(i, disk))
		}
	}
	if commands != nil {
		w.printLine(assumedLine+"%s", strings.Join(commands, "; "))
	}
}

// completeDisks recreates each machine whose disk the user did not fully specify, with the missing
// contents filled in. It does not modify the old machines, so the change can be undone.
func (w *World) completeDisks() {
	t := &w.initial
	if t.start == nil {
		return
	}
	d := w.protocol.dialect
	var fresh []*machine
	for i, disk := range t.start {
		if !t.isAssumed(i) && w.reminderFor(i) == nil {
			continue
		}
		_, a, _ := parseCommand(d.logCommand(i, disk))
		a.world = w
		m, _, err := w.writeDisk(a)
		if err != nil { // the filled-in term exceeds the maximum that the "log" command accepts
			t.flaw = err
			return
		}
		fresh = append(fresh, m)
	}
	if fresh == nil {
		return
	}
	t.completed = true
	w.cluster.Called = nil // suspend the checks, because replacing a disk would violate an invariant
	for _, m := range fresh {
		wasDown := w.machines[m.ID()-1].Handler == nil
		w.machines[m.ID()-1] = m
		m.boot()
		if wasDown {
			w.stop(m)
		}
	}
	w.resetInvariants()
}

// remind prevents a server that has just started from reusing a ballot that appears in the initial
// state.
func (w *World) remind(m *machine) {
	if !w.initial.completed || m.Handler == nil {
		return
	}
	if reminder := w.reminderFor(int(m.ID()) - 1); reminder != nil {
		m.event(false, func() { m.Handler.Receive(m.ID(), reminder) })
	}
}

func (w *World) reminderFor(server int) node.Message {
	d := w.protocol.dialect
	if d.reminder == nil || server >= len(w.initial.start) {
		return nil
	}
	reminder, _ := d.reminder(w.initial.start, server)
	return reminder
}

// isLateMessage reports whether a deliver command specifies the contents of a late message, instead
// of selecting an in-flight message.
func (w *World) isLateMessage(a *arguments) bool {
	return w.protocol.dialect != nil && a.has("entries")
}

// runDeliverLate delivers a message that was already in flight in the initial state. Network
// partitions do not block it, because it was sent before they began.
func (w *World) runDeliverLate(a *arguments) error {
	if w.initial.start == nil || w.initial.stepped || w.initial.replaced {
		return errors.New("a late message requires a legal initial state; deliver it after the log commands and before all other steps")
	}
	from, to := a.machine("from"), a.running("to")
	if a.err != nil {
		return a.err
	}
	if from == to {
		a.fail("from and to are both S%d; specify two different servers", to.ID())
	}
	m := Message{From: from.ID(), To: to.ID(), Message: w.protocol.dialect.readLate(a, to)}
	if err := a.end(); err != nil {
		return err
	}
	// The invariant checker never saw the sender become leader, so suspend it until after the
	// delivery.
	w.cluster.Called = nil
	if before := w.protocol.dialect.beforeLate; before != nil {
		before(w, m)
	}
	w.printLine("%v", m)
	to.event(false, func() { to.Handler.Receive(m.From, m.Message) })
	w.resetInvariants()
	return nil
}

// lateDisks returns the servers' initial disk contents, updated with the effects of any delayed
// messages from former leaders that have been delivered so far.
func (w *World) lateDisks() exam.State {
	disks := slices.Clone(w.initial.start)
	for i := range disks {
		m := w.machines[i]
		if m.Handler != nil {
			disks[i] = m.disk()
		}
		disks[i].Absent = w.absence(m)
	}
	return disks
}

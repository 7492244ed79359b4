package trace

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"quorumlab/node"
	"quorumlab/trace/internal/exam"
)

// begin prepares the first step: the servers get what the typed state leaves open. It returns a function that
// takes this back, for a step with an error.
func (w *World) begin() (undo func()) {
	machines := slices.Clone(w.machines)
	cluster := w.cluster
	suppressed := w.suppressed
	w.initial.begun = true
	if !w.initial.literal {
		w.printAssumptions()
		w.completeDisks()
	}
	return func() {
		w.machines = machines
		w.cluster = cluster
		w.suppressed = suppressed
	}
}

// isAssumed reports whether a server starts with more than the command log has written.
func (s *initialState) isAssumed(server int) bool {
	typed, start := s.disks[server], s.start[server]
	if typed.Term == exam.AnyTerm {
		typed.Term = exam.State{typed}.NewestEntry()
	}
	return typed.LeftOut || typed.Term != start.Term || typed.Vote != start.Vote
}

// logCommand returns the command that types a disk.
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

// completeDisks replaces the machines whose disks need more than was typed. It leaves the old ones as they are.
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
		if err != nil { // the term after the highest one that can be typed
			t.flaw = err
			return
		}
		fresh = append(fresh, m)
	}
	if fresh == nil {
		return
	}
	t.completed = true
	w.cluster.Called = nil // a disk that changes by itself would break an invariant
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

// remind keeps a server that has just started from using a typed term again.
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

// isLateMessage reports whether the command deliver spells out its message.
func (w *World) isLateMessage(a *arguments) bool {
	return w.protocol.dialect != nil && a.has("entries")
}

// runDeliverLate delivers a message that was under way in the typed state. It has passed any cut already.
func (w *World) runDeliverLate(a *arguments) error {
	if w.initial.start == nil || w.initial.stepped || w.initial.replaced {
		return errors.New("a late message needs a legal typed state; type it after the commands log, and before all other steps")
	}
	from, to := a.machine("from"), a.running("to")
	if a.err != nil {
		return a.err
	}
	if from == to {
		a.fail("from and to are both S%d; type two different servers", to.ID())
	}
	m := Message{From: from.ID(), To: to.ID(), Message: w.protocol.dialect.readLate(a, to)}
	if err := a.end(); err != nil {
		return err
	}
	w.cluster.Called = nil // the invariants have not seen its leader, so they begin after it
	if before := w.protocol.dialect.beforeLate; before != nil {
		before(w, m)
	}
	w.printLine("%v", m)
	to.event(false, func() { to.Handler.Receive(m.From, m.Message) })
	w.resetInvariants()
	return nil
}

// lateDisks returns the typed state after the late messages so far.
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

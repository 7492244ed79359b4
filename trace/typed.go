package trace

import (
	"errors"
	"fmt"
	"slices"

	"quorumlab/node"
	"quorumlab/trace/internal/exam"
)

// initialState is what a World knows of the state that the command log has written. The protocol is not to blame
// for what follows from a state that it never reaches.
type initialState struct {
	disks  exam.State // as typed, of the members
	start  exam.State // the same with the least that makes them legal; nil if nothing does, or nothing is typed
	newest uint64     // the highest term of their entries

	completed bool // the servers have the disks of start
	literal   bool // they never get them, because a saved trace expects that; see Matches
	stepped   bool // a step other than a late message has happened

	begun       bool  // the servers have done something since they started
	replaced    bool  // a disk was typed after that
	respecified bool  // a disk was typed twice before that
	unchecked   bool  // a disk was typed since the last check
	flaw        error // why the state is impossible, or nil
}

// initialStateCommands may come while a state is only half typed.
var initialStateCommands = []string{"cluster", "log", "stop"}

// setupCommands leave the servers with nothing but their disks.
var setupCommands = []string{"cluster", "log", "find", "state", "stop", "start", "crash", "cut", "heal", "wait", "drop"}

// newInitialState returns the state of a new cluster.
func newInitialState(servers int) initialState {
	return initialState{disks: slices.Repeat(exam.State{{Term: exam.AnyTerm, LeftOut: true}}, servers)}
}

func (w *World) runLog(a *arguments) error {
	fresh, disk, err := w.writeDisk(a)
	if err != nil {
		return err
	}
	w.machines[fresh.ID()-1] = fresh
	if w.protocol.dialect != nil {
		w.recordDisk(int(fresh.ID())-1, disk)
	}
	fresh.boot()
	isWhole := !slices.ContainsFunc(w.initial.disks, func(s exam.Server) bool { return s.LeftOut })
	if isWhole && !w.initial.respecified { // otherwise more may follow
		w.checkInitialState()
	}
	return nil
}

// writeDisk returns a new machine with the disk that the command log describes.
func (w *World) writeDisk(a *arguments) (*machine, exam.Server, error) {
	m := a.machine("server")
	var entries []string
	d := w.protocol.dialect
	if d == nil || a.has("entries") || !a.has(d.termArgument) {
		entries = a.list("entries")
	}
	if len(entries) > maxEntries {
		a.fail("entries has %d values; type at most %d", len(entries), maxEntries)
	}
	read := readCustomDisk
	if d != nil {
		read = d.readDisk
	}
	disk, write := read(a, entries)
	if err := a.end(); err != nil {
		return nil, disk, err
	}
	fresh := newMachine(w, m.ID(), m.create)
	if err := write(fresh); err != nil {
		return nil, disk, err
	}
	fresh.Storage.Sync()
	fresh.Storage.EndSync(nil)
	return fresh, disk, nil
}

// readCustomDisk reads the command log for a user's protocol.
func readCustomDisk(a *arguments, entries []string) (exam.Server, func(node.Env) error) {
	term := a.number("term", 0, 0, maxNumber)
	return exam.Server{}, func(env node.Env) error { return a.world.protocol.WriteLog(env, uint64(term), entries) }
}

func (w *World) recordDisk(server int, disk exam.Server) {
	t := &w.initial
	if t.begun || server >= len(t.disks) {
		t.replaced = true
		return
	}
	again := !t.disks[server].LeftOut
	t.disks[server] = disk
	t.newest = t.disks.NewestEntry()
	t.unchecked = true
	if again || t.flaw != nil {
		t.respecified = true
		w.resetInvariants()
	}
}

// resetInvariants makes the invariants forget the disks that were typed before.
func (w *World) resetInvariants() {
	cluster, err := w.protocol.Cluster(w.members, w.settings)
	if err != nil {
		return // it has worked before
	}
	w.cluster = cluster
	w.suppressed = nil
	for _, m := range w.machines {
		switch {
		case m.Handler != nil:
			w.check(m)
		case m.stopped != nil: // the invariants count its promises too
			stopped := m.stopped
			m.boot()
			m.Crash()
			m.stopped = stopped
		}
	}
}

// checkInitialState warns if the typed state has become impossible.
func (w *World) checkInitialState() {
	t := &w.initial
	if !t.unchecked {
		return
	}
	before := t.flaw
	t.unchecked = false
	t.start = nil
	t.flaw = w.protocol.dialect.check(t.disks)
	if t.flaw == nil {
		t.start = w.protocol.dialect.complete(t.disks)
	}
	if t.flaw != nil && (before == nil || before.Error() != t.flaw.Error()) {
		w.warn("%v", t.impossible())
	}
}

func (s *initialState) impossible() error {
	return fmt.Errorf("the typed state is impossible: %w", s.flaw)
}

// checkTermIsNew notices an election that only votes or promises which were not typed would have prevented. It
// happens if the disks are taken literally.
func (w *World) checkTermIsNew(m *machine) {
	t := &w.initial
	if t.newest == 0 || t.flaw != nil {
		return
	}
	if status := m.status(); status.Role == node.LeaderRole && status.Term <= t.newest {
		d := w.protocol.dialect
		t.flaw = fmt.Errorf("server S%d wins %s %s, although the logs show that %[2]s %[4]s has had a leader. Type %s",
			m.ID(), d.term, d.termText(status.Term), d.termText(t.newest), d.electionHint)
		w.warn("%v", t.impossible())
	}
}

// impossibleStateError returns why a violation is not the protocol's fault, or nil.
func (w *World) impossibleStateError() error {
	w.checkInitialState()
	switch {
	case w.initial.flaw != nil:
		return w.initial.impossible()
	case w.initial.replaced:
		return errors.New("the typed state is impossible: log has replaced a disk during the run. The rule: a server keeps what it has saved")
	}
	return nil
}

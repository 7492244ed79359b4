package trace

import (
	"errors"
	"fmt"
	"slices"

	"quorumlab/node"
	"quorumlab/trace/internal/exam"
)

// initialState tracks the initial state that the user has specified with log commands. If the
// protocol could never reach that state, any resulting invariant violations are not reported as
// protocol bugs.
type initialState struct {
	disks exam.State // each member's disk, exactly as specified
	// start holds the specified disks, with any missing details filled in to make the state legal.
	// It is nil if the state is impossible or unspecified.
	start  exam.State
	newest uint64 // highest term of any entry in disks

	completed bool // whether the servers have been restarted from the filled-in disk contents
	stepped   bool // whether any step has run, other than delivering a former leader's delayed message

	begun       bool  // whether any step has run
	replaced    bool  // whether a log command replaced a disk after the first step
	respecified bool  // whether the state was corrected before the first step
	unchecked   bool  // whether disks has changed since it was last validated
	flaw        error // why the state is impossible, or nil
}

// initialStateCommands lists the commands that may run while the initial state is incomplete,
// without triggering its validation.
var initialStateCommands = []string{"cluster", "log", "stop"}

// setupCommands lists the trace commands that leave the cluster in its initial state for the
// purposes of "log" and "find", because they give the servers no state beyond their disks.
var setupCommands = []string{"cluster", "log", "find", "state", "stop", "start", "crash", "cut", "heal", "wait", "drop"}

// newInitialState returns an initial state in which no server's disk has been specified.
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
	// Validate only once every disk has been specified, since more log commands may follow.
	if isWhole && !w.initial.respecified {
		w.checkInitialState()
	}
	return nil
}

// writeDisk parses the arguments of a log command, and returns a new machine with the specified
// disk contents.
func (w *World) writeDisk(a *arguments) (*machine, exam.Server, error) {
	m := a.machine("server")
	var entries []string
	d := w.protocol.dialect
	if d == nil || a.has("entries") || !a.has(d.termArgument) {
		entries = a.list("entries")
	}
	if len(entries) > maxEntries {
		a.fail("entries has %d values; the maximum is %d", len(entries), maxEntries)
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

// readCustomDisk parses the arguments of a log command for a user-defined protocol.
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

// resetInvariants restarts invariant checking from the current disks, discarding the history of any
// disks that have been replaced.
func (w *World) resetInvariants() {
	cluster, err := w.protocol.Cluster(w.members, w.settings)
	if err != nil {
		return // cannot happen, because the same arguments succeeded before
	}
	w.cluster = cluster
	w.suppressed = nil
	for _, m := range w.machines {
		switch {
		case m.Handler != nil:
			w.check(m)
		case m.stopped != nil: // briefly boot a stopped server, so that the checker sees its promises too
			stopped := m.stopped
			m.boot()
			m.Crash()
			m.stopped = stopped
		}
	}
}

// checkInitialState validates the initial state if it has changed, and prints a warning if it has
// become impossible.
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
	return fmt.Errorf("the initial state is impossible: %w", s.flaw)
}

// checkTermIsNew warns if a server wins a term that, according to the initial logs, must already
// have had a leader. This can happen if the user omitted the votes or promises for that term and no
// assumptions were made.
func (w *World) checkTermIsNew(m *machine) {
	t := &w.initial
	if t.newest == 0 || t.flaw != nil {
		return
	}
	if status := m.status(); status.Role == node.LeaderRole && status.Term <= t.newest {
		d := w.protocol.dialect
		t.flaw = fmt.Errorf("server S%d wins %s %s, although the logs show that %[2]s %[4]s already had a leader. Specify %s",
			m.ID(), d.term, d.termText(status.Term), d.termText(t.newest), d.electionHint)
		w.warn("%v", t.impossible())
	}
}

// impossibleStateError returns an error that explains why the user-specified state, rather than the
// protocol, is responsible for a violation. It returns nil if the state is legal.
func (w *World) impossibleStateError() error {
	w.checkInitialState()
	switch {
	case w.initial.flaw != nil:
		return w.initial.impossible()
	case w.initial.replaced:
		return errors.New("the state is impossible: a log command replaced a disk during the run. Rule: a server never loses durable state")
	}
	return nil
}

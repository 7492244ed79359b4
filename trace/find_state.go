package trace

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"quorumlab/trace/internal/exam"
)

// readState reads the disks, or says why find can't work with them.
func (q *question) readState() error {
	w := q.world
	switch {
	case w.typed.flaw != nil:
		return fmt.Errorf("%w. %s", w.typed.impossible(), q.correction())
	case w.typed.replaced:
		return errors.New("find can't tell whether a disk that was replaced during the run is possible; type each log before the first step")
	case w.broken != nil:
		return errors.New("an invariant is broken; type find before that step")
	case w.spent.questions == maxQuestions:
		return fmt.Errorf("the trace has more than %d questions; type the others into another one", maxQuestions)
	case len(w.machines) > maxFindServers:
		return fmt.Errorf("find works with at most %d servers; type: cluster n=%[1]d", maxFindServers)
	case len(w.machines) > len(w.members) || w.reconfigured:
		return errors.New("find needs members that don't change; type the trace without machines=, change and force")
	case w.settings["snapshot"] != "" && w.settings["snapshot"] != "0":
		return errors.New("find needs whole logs; type the command cluster without snapshot=")
	}
	q.assumed, q.raised = q.completeTerms()
	r := q.rehearse()
	for i, m := range w.machines {
		if m.Handler == nil {
			r.do("start server=%d", m.ID())
		}
		disk := r.disk(i)
		if len(disk.Log) > maxFindEntries {
			return fmt.Errorf("the log of S%d has %d entries; for find, type at most %d", m.ID(), len(disk.Log), maxFindEntries)
		}
		disk.Absent = w.absence(m)
		q.state = append(q.state, disk)
	}
	return r.err
}

// correction says what to type about an impossible state. Questions often leave out the servers without entries.
func (q *question) correction() string {
	t := &q.world.typed
	disks := slices.Clone(t.disks)
	var commands []string
	for i, entries := range t.entries {
		if entries == "" {
			disks[i].Term = exam.AnyTerm
			commands = append(commands, fmt.Sprintf("log server=%d entries=()", i+1))
		}
	}
	if t.begun || commands == nil || q.check(disks) != nil {
		return "Correct it with the command log, before the first step"
	}
	return "A server without the command log has taken part in no election. If it only has no entries, type: " + strings.Join(commands, "; ")
}

// absence says why a server can't take part in an election, or nothing.
func (w *World) absence(m *machine) string {
	side := 0
	for _, other := range w.machines {
		if !w.separated(m.ID(), other.ID()) {
			side++
		}
	}
	switch {
	case m.Handler == nil:
		return "down"
	case side <= len(w.machines)/2:
		return "cut off"
	}
	return ""
}

// completeTerms returns commands that raise the terms which were not typed, if the state needs that. Such a
// server starts in the term of its newest entry, but may have voted in a later one.
func (q *question) completeTerms() (commands []string, raised []int) {
	t := &q.world.typed
	if t.begun {
		return nil, nil
	}
	open := t.disks.Where(func(s exam.Server) bool { return s.Term == exam.AnyTerm })
	disks := slices.Clone(t.disks)
	highest := t.newest
	for i, disk := range disks {
		if disk.Term == exam.AnyTerm {
			disks[i].Term = exam.State{disk}.NewestEntry()
		}
		highest = max(highest, disks[i].Term)
	}
	started := slices.Clone(disks)
	for _, term := range []uint64{t.newest, q.nextTerm(highest, 0)} {
		for _, i := range open {
			if q.check(disks) != nil {
				disks[i].Term = term
			}
		}
	}
	for _, i := range open {
		if disks[i].Term == started[i].Term {
			continue
		}
		lower := slices.Clone(disks)
		lower[i] = started[i]
		if q.check(lower) == nil { // raising a later server was enough
			disks = lower
			continue
		}
		raised = append(raised, i)
		commands = append(commands, fmt.Sprintf("log server=%d %s=%s entries=%s", i+1, q.termArgument, q.termText(disks[i].Term), t.entries[i]))
		if q.world.machines[i].Handler == nil {
			commands = append(commands, fmt.Sprintf("stop server=%d", i+1))
		}
	}
	return commands, raised
}

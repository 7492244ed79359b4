package narrator

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"text/tabwriter"

	"quorumlab/node"
	"quorumlab/sim"
)

// maxComparedEntries limits how many uncommitted log entries are checked for changes after each
// handler call.
const maxComparedEntries = 64

// noteLog records the changes that a handler call made to a server's log.
func (n *Narrator) noteLog(s *server, log node.LogReporter) {
	before, after := s.step.before, s.status
	first := max(after.First, 1)
	from := max(first, min(before.Committed, after.Committed, before.Last), before.Last-min(before.Last, maxComparedEntries))
	for from > first && from <= after.Last && log.LogEntry(from) != s.log[from] {
		from--
	}
	for i := from; i <= max(before.Last, after.Last); i++ {
		var entry node.LogEntry
		if i <= after.Last {
			entry = log.LogEntry(i)
		}
		if old := s.log[i]; entry != old {
			s.log[i] = entry
			n.noteEntry(s, i, old, entry)
		}
	}
	for i := max(before.Committed+1, first); i <= min(after.Committed, after.Last); i++ {
		n.noteCommit(s, i)
	}
}

func (n *Narrator) noteEntry(s *server, index uint64, old, entry node.LogEntry) {
	name, cause := n.name(s.id), &s.step.cause
	var text, change string
	switch {
	case cause.Kind == sim.Started: // entries lost in a restart are reported on the timeline line for that restart
		return
	case isEmpty(entry):
		text = fmt.Sprintf("%s deletes entry %d from its log.", name, index)
		change = fmt.Sprintf("truncates its log from entry %d", index)
	case !isEmpty(old) && isSame(old, entry) && old.Term == entry.Term:
		return
	case !isEmpty(old):
		text = fmt.Sprintf("%s overwrites entry %d with %s.", name, index, n.entry(entry))
		change = fmt.Sprintf("overwrites entry %d", index)
	default:
		text = fmt.Sprintf("%s appends entry %d to its log: %s.", name, index, n.entry(entry))
		change = fmt.Sprintf("appends entry %d to its log", index)
	}
	n.noteStored(index, entry)
	n.add(storing, s.id, "%s", text).index = index
	if s.step.index == 0 {
		s.step.index = index
		s.step.changes = append(s.step.changes, change)
	}
}

func (n *Narrator) noteCommit(s *server, index uint64) {
	entry := s.log[index]
	first, known := n.committed[index]
	if known && isSame(first, entry) {
		return
	}
	if !known {
		n.committed[index] = entry
	} else if n.conflict == 0 && n.now <= n.At {
		n.conflict = index
	}
	var holders []node.ID
	for _, other := range n.servers {
		if other.log[index] == entry || index < other.status.First {
			holders = append(holders, other.id)
		}
	}
	const text = "%s marks entry %d as committed%s. The entry is in the %s of %s."
	n.add(Commit, s.id, text, n.name(s.id), index, inTerm(s.status), byNumber(holders, "log", "logs"), n.list(holders)).index = index
}

func isEmpty(e node.LogEntry) bool { return e == node.LogEntry{} }

// isSame reports whether two entries have the same content. It ignores their terms, because Paxos
// proposes the same value again with a new ballot.
func isSame(a, b node.LogEntry) bool { return a.Command == b.Command && a.Name == b.Name }

// entry describes a log entry, including its term.
func (n *Narrator) entry(e node.LogEntry) string {
	return shortened(cmp.Or(n.Describe(e), "an entry"), 32) + termOfEntry(e)
}

func termOfEntry(e node.LogEntry) string {
	switch {
	case e.TermName != "":
		return fmt.Sprintf(" (%s)", e.TermName)
	case e.Term > 0:
		return fmt.Sprintf(" (term %d)", e.Term)
	}
	return ""
}

// entryConcerned returns the index of the log entry involved in a safety violation, or zero if it
// is unknown.
func (n *Narrator) entryConcerned() uint64 {
	var ofStep uint64
	if s := n.last; n.IsStep && s != nil {
		ofStep = s.index
		if s.after.Committed > s.before.Committed && ofStep == 0 {
			ofStep = s.after.Committed
		}
	}
	return cmp.Or(n.conflict, n.entryOfRequests(), n.entryThatLeaderLacks(), ofStep)
}

// entryThatLeaderLacks returns the index of the first committed entry that is missing from the
// newest leader's log, or zero if there is none.
func (n *Narrator) entryThatLeaderLacks() uint64 {
	newest := slices.MaxFunc(n.atFailure, func(a, b server) int {
		return cmp.Or(cmp.Compare(a.status.Term, b.status.Term), cmp.Compare(a.status.Role, b.status.Role))
	})
	if newest.status.Role != node.LeaderRole {
		return 0
	}
	for index := max(newest.status.First, 1); index <= uint64(len(n.committed)); index++ {
		if entry, known := n.committed[index]; known && (!isSame(entry, newest.log[index]) || isEmpty(newest.log[index])) {
			return index
		}
	}
	return 0
}

// entryOfRequests returns the log index of the last write involved in the failure, or zero if no
// server has stored one.
func (n *Narrator) entryOfRequests() (index uint64) {
	for _, x := range n.exchanges {
		index = cmp.Or(x.index, index)
	}
	return index
}

// describeLogs returns a table of the servers' logs at the time of the failure, centred on the
// given index. If index is zero, the table is centred on the first entry that may differ between
// servers.
func (n *Narrator) describeLogs(index uint64) string {
	var last uint64
	for _, s := range n.atFailure {
		last = max(last, s.status.Last)
	}
	index = min(cmp.Or(index, n.firstDifference(last)), last)
	from, to := max(index, 2)-1, min(index+1, last)
	var b strings.Builder
	table := tabwriter.NewWriter(&b, 0, 0, 2, ' ', 0)
	if last > 0 {
		fmt.Fprint(table, "\t")
		for i := from; i <= to; i++ {
			fmt.Fprintf(table, "\t entry %d", i)
		}
		fmt.Fprintln(table, "\t")
	}
	for _, s := range n.atFailure {
		fmt.Fprintf(table, "%s\t%s", n.name(s.id), s.label())
		for i := from; i <= to; i++ {
			fmt.Fprintf(table, "\t%s", n.cell(&s, i))
		}
		switch end := s.status.Last; {
		case end > to:
			fmt.Fprintf(table, "\t… up to %d%s", end, termOfEntry(s.log[end]))
		case end > 0 && end < from:
			fmt.Fprintf(table, "\tends at %d%s", end, termOfEntry(s.log[end]))
		default:
			fmt.Fprint(table, "\t")
		}
		fmt.Fprintln(table)
	}
	_ = table.Flush() // writing to a strings.Builder cannot fail
	var lines []string
	for line := range strings.Lines(b.String()) {
		lines = append(lines, strings.TrimRight(line, " \n"))
	}
	return strings.Join(lines, "\n")
}

// firstDifference returns the index of the first entry that some running server has not committed,
// or last if there is none.
func (n *Narrator) firstDifference(last uint64) uint64 {
	for _, s := range n.atFailure {
		if s.up {
			last = min(last, s.status.Committed+1)
		}
	}
	return last
}

func (s *server) label() string {
	label := "down"
	if s.up {
		label = RoleOf(s.status)
	}
	return shortened(strings.TrimSuffix(label+", "+TermOf(s.status), ", "), 40)
}

func (n *Narrator) cell(s *server, index uint64) string {
	switch entry := s.log[index]; {
	case index < s.status.First:
		return "*in a snapshot"
	case index > s.status.Last || isEmpty(entry):
		return " -"
	case index <= s.status.Committed:
		return "*" + n.entry(entry)
	default:
		return " " + n.entry(entry)
	}
}

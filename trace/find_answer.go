package trace

import (
	"fmt"
	"slices"
	"strings"

	"quorumlab/node"
	"quorumlab/trace/internal/exam"
)

// Run is a run that the command find has found.
type Run struct {
	Shows    string   `json:"shows"`    // such as "S2 can be elected"
	Commands []string `json:"commands"` // they continue the trace
	Link     string   `json:"link"`     // opens the run in the player
}

type verdict string

const (
	yes     verdict = "yes"
	no      verdict = "no"
	unknown verdict = "unknown"
)

// finding is the answer to a question about one server or one value.
type finding struct {
	verdict            verdict
	subject, predicate string // "S2" and "be elected"
	reasons            []string
	run                Run    // with yes
	searched           string // with no
	omitsOldLeaders    bool   // the leader that wrote the logs could change the no
}

func (f finding) about(subject, predicate string) finding {
	f.subject = subject
	f.predicate = predicate
	return f
}

func (f finding) because(format string, arguments ...any) finding {
	f.reasons = append(f.reasons, fmt.Sprintf(format, arguments...))
	return f
}

func (f finding) claim() string {
	verb := map[verdict]string{yes: "can", no: "can't", unknown: "may or may not"}[f.verdict]
	return f.subject + " " + verb + " " + f.predicate
}

func (q *question) report(f finding) {
	q.printFinding(f, "")
	q.printScope([]finding{f})
}

// reportAll prints which of several subjects can do something, and then the finding for each.
func (q *question) reportAll(all []finding, none, predicate string) {
	subjects := make(map[verdict][]string)
	for _, f := range all {
		subjects[f.verdict] = append(subjects[f.verdict], f.subject)
	}
	switch {
	case len(subjects[unknown]) > 0:
		q.world.printLine("unknown: %s may or may not %s", exam.Join(subjects[unknown], "or"), predicate)
	case len(subjects[yes]) > 0:
		q.world.printLine("yes: %s can %s", exam.Join(subjects[yes], "or"), predicate)
	default:
		q.world.printLine("no: %s can %s", none, predicate)
	}
	for _, f := range all {
		q.printFinding(f, "  ")
	}
	q.printScope(all)
}

func (q *question) printFinding(f finding, indent string) {
	w := q.world
	w.printLine("%s%s: %s", indent, f.verdict, f.claim())
	for _, reason := range f.reasons {
		w.printLine("%s  %s", indent, reason)
	}
	if f.verdict == yes {
		f.run.Shows = f.claim()
		w.runs = append(w.runs, f.run)
		w.printLine("%s  run: %s", indent, strings.Join(f.run.Commands, "; "))
	}
}

// printScope prints what the answers rest on.
func (q *question) printScope(all []finding) {
	w := q.world
	if len(q.assumed) > 0 {
		w.printLine("  assumed, because the entries need it: %s", strings.Join(q.assumed, "; "))
	}
	var printed []string
	for _, f := range all {
		if f.searched != "" && !slices.Contains(printed, f.searched) {
			w.printLine("  searched: %s", f.searched)
			printed = append(printed, f.searched)
		}
	}
	if len(printed) == 0 {
		return
	}
	for i, server := range q.state {
		if server.Absent != "" {
			w.printLine("  not searched: runs with %s, which is %s", exam.Names(i), server.Absent)
		}
	}
	switch {
	case q.busy:
		w.printLine("  not searched: runs in which a message that is under way arrives, or a current leader or candidate goes on")
	case !w.typed.begun && slices.ContainsFunc(all, func(f finding) bool { return f.omitsOldLeaders }):
		w.printLine("  not searched: runs in which a leader of the typed entries goes on, or its messages arrive")
	}
}

// isBusy reports whether the cluster can change without a new election.
func (w *World) isBusy() bool {
	return len(w.messages) > 0 || slices.ContainsFunc(w.machines, func(m *machine) bool {
		role := m.status().Role
		return role == node.CandidateRole || role == node.LeaderRole
	})
}

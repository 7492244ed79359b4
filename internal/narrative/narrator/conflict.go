package narrator

import (
	"cmp"
	"fmt"
	"slices"

	"quorumlab/internal/narrative/causal"
	"quorumlab/internal/text/names"
)

// Conflict is a log index at which two handler calls decided different values.
type Conflict struct {
	Index         uint64
	First, Second causal.Index
}

// DescribeConflict returns a clause that describes the [Conflict] that [Tell] explains for the same
// arguments, or "" if there is none.
func DescribeConflict(g *causal.Graph, c Case) string {
	n := newNarrator(g, c)
	if n.conflict == nil {
		return ""
	}
	return fmt.Sprintf("%s is %s as %s, but as %s",
		n.position(n.conflict.Index), n.words.Committed, n.describeDecision(n.conflict.First), n.describeDecision(n.conflict.Second))
}

// describeDecision returns a phrase such as `"x←1" (term 2) on S1 at 0.250 s` for one side of the conflict.
func (n *narrator) describeDecision(call causal.Index) string {
	const maxQuoted = 80
	value := "an empty " + n.words.Entry
	if entry := n.Entry(call, n.conflict.Index); !isEmpty(entry) {
		value = names.Quote(cmp.Or(n.Describe(entry), "an entry"), maxQuoted) + n.termOfEntry(entry)
	}
	return fmt.Sprintf("%s on %s at %s", value, n.name(n.MachineOf(call)), n.Clock(n.Calls[call].At))
}

// endAtConflict moves the end of the timeline to the call that decided a second value for a log index.
// It does nothing if the logs show no such call, as when a server applies a retried command twice.
func (n *narrator) endAtConflict() {
	isOnlyProposed := func(index uint64) bool { return len(n.commitsOf(index)) < 2 }
	index := n.preferQuoted(slices.DeleteFunc(n.findConflicts(), isOnlyProposed))
	if index == 0 {
		return
	}
	commits := n.commitsOf(index)
	n.conflict = &Conflict{Index: index, First: commits[0], Second: commits[1]}
	n.violator, n.last = commits[1], commits[1]
	n.At = n.Calls[n.last].At
	n.end = n.At
}

// describeHiddenDecision returns a line to append to the table of logs just before the call next, for
// each side of the conflict that its server has since overwritten, forgotten or compacted.
func (n *narrator) describeHiddenDecision(next causal.Index) (lines []string) {
	if n.conflict == nil {
		return nil
	}
	index := n.conflict.Index
	for _, call := range []causal.Index{n.conflict.First, n.conflict.Second} {
		decision, state := n.Entry(call, index), n.stateOf(n.MachineOf(call), next)
		if !isIdentical(decision, n.Entry(state, index)) || n.StatusAfter(state).Committed < index {
			lines = append(lines, fmt.Sprintf("At %s, %s had %s as %s in %s.",
				n.Clock(n.Calls[call].At), n.name(n.MachineOf(call)), n.entry(decision), n.words.Committed, n.position(index)))
		}
	}
	return lines
}

package narrator

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"quorumlab/internal/narrative/causal"
	"quorumlab/internal/text/names"
	"quorumlab/node"
	"quorumlab/sim"
)

// Conflict is a pair of decisions that makes two replicas disagree. Either the decisions contain different
// values for one log index, or the logs agree, but a replica skips or repeats a command.
type Conflict struct{ First, Second Decision }

// Decision is a handler call that commits or applies a log entry.
type Decision struct {
	Call  causal.Index
	Index uint64
	Entry node.LogEntry
}

// IsInLog reports whether the decisions contain different values for one log index.
func (c *Conflict) IsInLog() bool { return c.First.Index == c.Second.Index }

// Decisions returns both decisions in chronological order.
func (c *Conflict) Decisions() []Decision { return []Decision{c.First, c.Second} }

// DescribeConflict returns a clause that describes the [Conflict] that [Tell] explains for the same
// arguments, or "" if there is none.
func DescribeConflict(g *causal.Graph, c Case) string {
	n := newNarrator(g, c)
	if n.conflict == nil {
		return ""
	}
	var sides []string
	for _, d := range n.conflict.Decisions() {
		value, server, at := n.quote(d.Entry), n.name(n.MachineOf(d.Call)), n.Clock(n.Calls[d.Call].At)
		if n.conflict.IsInLog() {
			sides = append(sides, fmt.Sprintf("%s%s on %s at %s", value, n.termOfEntry(d.Entry), server, at))
		} else {
			sides = append(sides, fmt.Sprintf("%s applies %s from %s at %s", server, value, n.position(d.Index), at))
		}
	}
	if n.conflict.IsInLog() {
		return fmt.Sprintf("%s is %s as %s, but as %s", n.position(n.conflict.First.Index), n.words.Committed, sides[0], sides[1])
	}
	return fmt.Sprintf("after the same writes, %s, but %s", sides[0], sides[1])
}

// quote describes a log entry's value for a headline.
func (n *narrator) quote(e node.LogEntry) string {
	const maxQuoted = 80
	if isEmpty(e) {
		return "an empty " + n.words.Entry
	}
	return names.Quote(cmp.Or(n.Describe(e), "an entry"), maxQuoted)
}

// endAtConflict finds the conflict between the replicas, and ends the timeline with its second decision.
// It does nothing if the logs do not explain the disagreement.
func (n *narrator) endAtConflict() {
	n.conflict = n.findLogConflict()
	if n.conflict == nil {
		n.conflict = n.findDivergence()
	}
	if n.conflict == nil {
		return
	}
	n.violator, n.last = n.conflict.Second.Call, n.conflict.Second.Call
	n.At = n.Calls[n.last].At
	n.end = n.At
}

// findLogConflict returns two different decisions for one log index, or nil.
func (n *narrator) findLogConflict() *Conflict {
	isOnlyProposed := func(index uint64) bool { return len(n.commitsOf(index)) < 2 }
	index := n.preferQuoted(slices.DeleteFunc(n.findConflicts(), isOnlyProposed))
	if index == 0 {
		return nil
	}
	commits := n.commitsOf(index)
	decision := func(call causal.Index) Decision { return Decision{call, index, n.Entry(call, index)} }
	return &Conflict{decision(commits[0]), decision(commits[1])}
}

// findDivergence returns the calls in which the violation's servers applied its two commands, or nil if
// the logs do not show both.
func (n *narrator) findDivergence() *Conflict {
	servers, commands := n.namedServers(), n.Subject.Commands
	if len(servers) == 0 || len(commands) != 2 {
		return nil
	}
	first, hasFirst := n.findApplication(servers[0], commands[0], n.Subject.Since)
	second, hasSecond := n.findApplication(servers[len(servers)-1], commands[1], n.At)
	if !hasFirst || !hasSecond || first.Call > second.Call || first.Index == second.Index {
		return nil
	}
	return &Conflict{first, second}
}

// findApplication returns the first call since the given time in which a server applies a command.
func (n *narrator) findApplication(id node.ID, command string, since time.Duration) (Decision, bool) {
	// A server may compact an entry in the call that applies it, so we use any server's copy.
	indexes := n.IndexesOf(0, n.last, func(stored string) bool { return stored == command })
	for _, call := range n.callsOf(id, n.FirstCallAt(since), n.last) {
		applied, after := n.StatusBefore(call).Applied, n.StatusAfter(call)
		if n.Calls[call].Event == sim.Started {
			applied = max(after.First, 1) - 1
		}
		for _, index := range indexes {
			if index <= applied || index > after.Applied {
				continue
			}
			if commits := n.commitsOf(index); len(commits) > 0 && n.Entry(commits[0], index).Command == command {
				return Decision{call, index, n.Entry(commits[0], index)}, true
			}
		}
	}
	return Decision{}, false
}

// explainConflict shows both decisions, however long the timeline is.
func (n *narrator) explainConflict() {
	for _, d := range n.conflict.Decisions() {
		if n.conflict.IsInLog() {
			n.explainCommit(d.Call, d.Index, 0)
			continue
		}
		s := n.stepOf(d.Call, 0)
		s.showsTrigger = true
		s.remark("%s applies %s from %s.", n.name(n.MachineOf(d.Call)), n.entry(d.Entry), n.position(d.Index))
		n.explainState(d.Call, 1)
	}
}

// describeHiddenDecisions returns a line to append to the table of logs just before the call next, for
// each decision of the conflict that its server has since overwritten, forgotten or compacted.
func (n *narrator) describeHiddenDecisions(next causal.Index) (lines []string) {
	if n.conflict == nil {
		return nil
	}
	for _, d := range n.conflict.Decisions() {
		state := n.stateOf(n.MachineOf(d.Call), next)
		if !n.isSameValue(d.Entry, n.Entry(state, d.Index)) || n.StatusAfter(state).Committed < d.Index {
			lines = append(lines, fmt.Sprintf("On %s, %s was %s as %s at %s.",
				n.name(n.MachineOf(d.Call)), n.position(d.Index), n.words.Committed, n.entry(d.Entry), n.Clock(n.Calls[d.Call].At)))
		}
	}
	return lines
}

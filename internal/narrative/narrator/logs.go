package narrator

import (
	"fmt"
	"slices"
	"strings"
	"text/tabwriter"

	"quorumlab/internal/narrative/causal"
	"quorumlab/internal/text/names"
	"quorumlab/node"
)

// formatLogs returns a heading and a table of the servers' logs at the time of the failure. It
// returns "" if the logs are unknown or irrelevant.
func (n *narrator) formatLogs() string {
	next := n.FirstCallAt(n.At + 1)
	if n.conflict != nil { // a later call at the same instant may already hide the conflict
		next = n.conflict.Second.Call + 1
	}
	var last uint64
	for id := range n.ServerIDs() {
		last = max(last, n.StatusAfter(n.stateOf(id, next)).Last)
	}
	needsIndex := n.Message != nil || n.OmitsLogs
	isIrrelevant := needsIndex && len(n.indexes) == 0
	if n.Topic == Waiting || n.Topic == Leadership || isIrrelevant || !n.HasLogs() || last == 0 {
		return ""
	}
	columns := n.chooseColumns(next, last)
	var b strings.Builder
	table := tabwriter.NewWriter(&b, 0, 0, 2, ' ', 0)
	fmt.Fprint(table, "\t")
	for _, index := range columns {
		fmt.Fprintf(table, "\t %s", n.position(index))
	}
	fmt.Fprintln(table, "\t")
	for id := range n.ServerIDs() {
		if !n.isSpare(id, next) {
			fmt.Fprintln(table, strings.Join(n.row(id, next, columns), "\t"))
		}
	}
	_ = table.Flush() // writing to a strings.Builder cannot fail
	lines := []string{fmt.Sprintf("Logs at %s (* = %s):", n.Clock(n.At), n.words.Committed)}
	for line := range strings.Lines(b.String()) {
		lines = append(lines, strings.TrimRight(line, " \n"))
	}
	return strings.Join(append(lines, n.describeHiddenDecisions(next)...), "\n")
}

// chooseColumns returns the indexes that the violation and the broken rule are about, or else the first
// index at which the running servers' logs differ, or else the first index that a running server has
// not committed. A single index is shown between its neighbours.
func (n *narrator) chooseColumns(next causal.Index, last uint64) []uint64 {
	columns := slices.Clone(n.indexes)
	for _, index := range n.namedIndexes() {
		if len(columns) < maxIndexes {
			columns = names.AppendNew(columns, index)
		}
	}
	if n.BrokenRule != nil {
		for _, index := range n.BrokenRule.Subject.Indexes {
			columns = names.AppendNew(columns, index)
		}
	}
	if len(columns) > 1 {
		slices.Sort(columns)
		return columns
	}
	var running []node.ID
	centre := last
	for id := range n.ServerIDs() {
		if !n.isDown(id, next) && !n.isSpare(id, next) {
			running = append(running, id)
			centre = min(centre, n.StatusAfter(n.stateOf(id, next)).Committed+1)
		}
	}
	if len(columns) == 1 {
		centre = columns[0]
	} else if index, found := n.firstDifference(running, next, last); found {
		centre = index
	}
	columns = nil
	for index := max(centre, 2) - 1; index <= max(centre, min(centre+1, last)); index++ {
		columns = append(columns, index)
	}
	return columns
}

// firstDifference returns the first index at which two servers have different entries just before the
// call next, or at which one of them is missing the other's entry. If the failure names servers, the
// other servers are allowed to lag.
func (n *narrator) firstDifference(servers []node.ID, next causal.Index, last uint64) (index uint64, found bool) {
	named := n.namedServers()
	calls := make([]causal.Index, len(servers))
	for i, id := range servers {
		calls[i] = n.stateOf(id, next)
	}
	for index = 1; index <= last; index++ {
		var entries []node.LogEntry
		for i, call := range calls {
			entry := n.Entry(call, index)
			mayLag := len(named) > 0 && !slices.Contains(named, servers[i])
			isExcused := index < n.StatusAfter(call).First || mayLag
			if !isEmpty(entry) || !isExcused {
				entries = append(entries, entry)
			}
		}
		// Paxos may store one value with different ballots, whereas a Raft entry includes its term.
		differs := func(e node.LogEntry) bool {
			if n.hasSlots() {
				return !isSame(e, entries[0])
			}
			return !isIdentical(e, entries[0])
		}
		if slices.ContainsFunc(entries, differs) {
			return index, true
		}
	}
	return 0, false
}

// isSpare reports whether a machine has not joined the cluster yet.
func (n *narrator) isSpare(id node.ID, next causal.Index) bool {
	status := n.StatusAfter(n.stateOf(id, next))
	return int(id) > len(n.Servers)-n.Spares && status.Last == 0 && status.Term == 0
}

// row returns the cells that describe a server just before the call next.
func (n *narrator) row(id node.ID, next causal.Index, columns []uint64) []string {
	call := n.stateOf(id, next)
	status := n.StatusAfter(call)
	role := RoleOf(status)
	if n.isDown(id, next) {
		role = "down"
	}
	cells := []string{n.name(id), Shortened(strings.TrimSuffix(role+", "+TermOf(status), ", "), 40)}
	for _, index := range columns {
		switch entry := n.Entry(call, index); {
		case index < status.First:
			cells = append(cells, "*in a snapshot")
		case isEmpty(entry):
			cells = append(cells, " -")
		case index <= status.Committed:
			cells = append(cells, "*"+n.entry(entry))
		default:
			cells = append(cells, " "+n.entry(entry))
		}
	}
	term := n.termOfEntry(n.Entry(call, status.Last))
	switch {
	case status.Last > columns[len(columns)-1]:
		return append(cells, fmt.Sprintf("… up to %d%s", status.Last, term))
	case status.Last > 0 && status.Last < columns[0]:
		return append(cells, fmt.Sprintf("ends at %d%s", status.Last, term))
	}
	return append(cells, "")
}

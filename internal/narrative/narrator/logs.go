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
	return strings.Join(lines, "\n")
}

// chooseColumns returns the indexes that the violation is about, or else the first index that a
// running server has not committed. A single index is shown between its neighbours.
func (n *narrator) chooseColumns(next causal.Index, last uint64) []uint64 {
	columns := slices.Clone(n.indexes)
	for _, index := range n.namedIndexes() {
		if len(columns) < maxIndexes {
			columns = names.AppendNew(columns, index)
		}
	}
	if len(columns) > 1 {
		slices.Sort(columns)
		return columns
	}
	centre := last
	for id := range n.ServerIDs() {
		if !n.isDown(id, next) && !n.isSpare(id, next) {
			centre = min(centre, n.StatusAfter(n.stateOf(id, next)).Committed+1)
		}
	}
	if len(columns) == 1 {
		centre = columns[0]
	}
	columns = nil
	for index := max(centre, 2) - 1; index <= max(centre, min(centre+1, last)); index++ {
		columns = append(columns, index)
	}
	return columns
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

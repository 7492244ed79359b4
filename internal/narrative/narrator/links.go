package narrator

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"quorumlab/internal/narrative/causal"
	"quorumlab/internal/text/names"
	"quorumlab/node"
)

// describeCut returns a sentence that describes all links that are cut after an incident.
func (n *narrator) describeCut(incident *causal.Incident) string {
	cut, call := incident.Cut, incident.Next-1
	if len(cut) == 0 {
		return "All links between servers are restored."
	}
	servers := slices.Collect(n.ServerIDs())
	role := func(id node.ID) node.Role { return n.StatusAfter(n.LastCallBefore(id, incident.Next)).Role }
	// If a description fits multiple servers, it should be about the leader.
	for _, id := range slices.SortedStableFunc(slices.Values(servers), func(a, b node.ID) int { return cmp.Compare(role(b), role(a)) }) {
		from, to := cutFrom(cut, id), cutTo(cut, id)
		switch others := len(servers) - 1; {
		case len(from)+len(to) < len(cut):
		case len(from) == others && len(to) == others:
			return fmt.Sprintf("%s is partitioned from %s.", n.subject(id, call), n.list(to))
		case len(from) == 0:
			return fmt.Sprintf("%s can send, but receives nothing from %s.", n.subject(id, call), n.list(to))
		case len(to) == 0:
			return fmt.Sprintf("%s can receive, but its messages don't reach %s.", n.subject(id, call), n.list(from))
		}
	}
	far := cutFrom(cut, 1)
	near := slices.DeleteFunc(slices.Clone(servers), func(id node.ID) bool { return slices.Contains(far, id) })
	isInternal := func(l causal.Link) bool { return slices.Contains(near, l.From) == slices.Contains(near, l.To) }
	if len(cut) == 2*len(near)*len(far) && !slices.ContainsFunc(cut, isInternal) {
		return fmt.Sprintf("A network partition separates %s from %s.%s", n.list(near), n.list(far), n.nameLeader(servers, incident.Next))
	}
	switch broken, working, isSymmetric := n.pairs(cut); {
	case isSymmetric && len(working) < len(broken):
		return fmt.Sprintf("All links between servers are cut%s.%s", except(working), n.nameLeader(servers, incident.Next))
	case isSymmetric:
		return fmt.Sprintf("The %s %s %s cut.%s", byNumber(broken, "link", "links"), names.Join(broken, "and"), byNumber(broken, "is", "are"), n.nameLeader(servers, incident.Next))
	}
	var parts []string
	for _, id := range servers {
		if unreached := cutFrom(cut, id); unreached != nil {
			parts = append(parts, fmt.Sprintf("%s can't reach %s", n.name(id), n.list(unreached)))
		}
	}
	return strings.Join(parts, "; ") + "." + n.nameLeader(servers, incident.Next)
}

// onlyRestoresLinks reports whether every link that is cut after incident i was already cut before it.
func (n *narrator) onlyRestoresLinks(i int) bool {
	for _, earlier := range slices.Backward(n.Incidents[:i]) {
		if earlier.Kind == causal.LinksChanged {
			isNew := func(l causal.Link) bool { return !slices.Contains(earlier.Cut, l) }
			return len(n.Incidents[i].Cut) < len(earlier.Cut) && !slices.ContainsFunc(n.Incidents[i].Cut, isNew)
		}
	}
	return false
}

// pairs divides the pairs of servers, such as "S1–S2", into those whose link is cut and the others.
// It also reports whether every link is cut in both directions or in neither.
func (n *narrator) pairs(cut []causal.Link) (broken, working []string, isSymmetric bool) {
	for a := range n.ServerIDs() {
		for b := a + 1; int(b) <= len(n.Servers); b++ {
			pair, isCut := n.name(a)+"–"+n.name(b), slices.Contains(cut, causal.Link{From: a, To: b})
			switch {
			case isCut != slices.Contains(cut, causal.Link{From: b, To: a}):
				return nil, nil, false
			case isCut:
				broken = append(broken, pair)
			default:
				working = append(working, pair)
			}
		}
	}
	return broken, working, true
}

func except(exceptions []string) string {
	if len(exceptions) == 0 {
		return ""
	}
	return ", except " + names.Join(exceptions, "and")
}

// cutFrom returns the servers that can't receive messages from id.
func cutFrom(cut []causal.Link, id node.ID) (peers []node.ID) {
	for _, l := range cut {
		if l.From == id {
			peers = append(peers, l.To)
		}
	}
	return peers
}

// cutTo returns the servers that can't send messages to id.
func cutTo(cut []causal.Link, id node.ID) (peers []node.ID) {
	for _, l := range cut {
		if l.To == id {
			peers = append(peers, l.From)
		}
	}
	return peers
}

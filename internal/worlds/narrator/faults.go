package narrator

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"quorumlab/node"
	"quorumlab/sim"
)

func (n *Narrator) beginFault(f sim.Fault) {
	sentence, hit := n.Fault(f)
	if sentence == "" {
		return
	}
	if len(hit) < len(n.servers) {
		sentence += n.nameLeader(hit)
	}
	n.add(Fault, 0, "%s", sentence)
	n.mayBeCut = sim.TraitsOf(f).Affects == sim.PartLinks && !sim.TraitsOf(f).Triggered
}

// nameLeader returns a sentence such as " S1 is the leader." for each of the given machines that is
// a leader, to be appended to the description of a fault. It returns "" if none is a leader.
func (n *Narrator) nameLeader(machines []node.ID) (sentence string) {
	for _, id := range machines {
		if s := n.server(id); s != nil && s.leads() {
			sentence += " " + n.name(id) + " is the leader."
		}
	}
	return sentence
}

// link is a one-way connection between two servers.
type link struct{ from, to node.ID }

// NoteLinks must be called whenever connectivity changes; see sim.World.WatchLinks. It describes
// which links are down, which is more informative than the name of the partition.
func (n *Narrator) NoteLinks(now time.Duration, connected func(from, to node.ID) bool) {
	n.now = now
	var cut []link
	cutsClients := false
	for _, a := range n.servers {
		for _, b := range n.servers {
			if a != b && !connected(a.id, b.id) {
				cut = append(cut, link{a.id, b.id})
			}
		}
		for _, client := range n.clients {
			cutsClients = cutsClients || !connected(a.id, client) || !connected(client, a.id)
		}
	}
	if slices.Equal(cut, n.cut) || now > n.Until {
		return
	}
	n.cut = cut
	if last := len(n.items) - 1; n.mayBeCut && !cutsClients && n.items[last].kind == Fault && n.items[last].at == now {
		n.items = n.items[:last]
	}
	n.mayBeCut = false
	n.add(Fault, 0, "%s", n.describeCut())
}

// describeCut returns a sentence that describes all broken links between servers.
func (n *Narrator) describeCut() string {
	if len(n.cut) == 0 {
		return "All links between servers are restored."
	}
	for _, s := range slices.Backward(n.byRank()) {
		from, to := n.cutFrom(s.id), n.cutTo(s.id)
		switch others := len(n.servers) - 1; {
		case len(from)+len(to) < len(n.cut):
		case len(from) == others && len(to) == others:
			return fmt.Sprintf("%s is partitioned from %s.", n.subject(s.id), n.list(to))
		case len(from) == 0:
			return fmt.Sprintf("%s can send, but receives nothing from %s.", n.subject(s.id), n.list(to))
		case len(to) == 0:
			return fmt.Sprintf("%s can receive, but its messages don't reach %s.", n.subject(s.id), n.list(from))
		}
	}
	if near, far := n.sides(); len(n.cut) == 2*len(near)*len(far) && n.separates(near, far) {
		return fmt.Sprintf("A network partition separates %s from %s.%s", n.list(near), n.list(far), n.nameLeader(slices.Concat(near, far)))
	}
	var parts []string
	for _, s := range n.servers {
		if unreached := n.cutFrom(s.id); unreached != nil {
			parts = append(parts, fmt.Sprintf("%s can't reach %s", n.name(s.id), n.list(unreached)))
		}
	}
	return strings.Join(parts, "; ") + "."
}

// byRank returns the servers sorted by role, with leaders last.
func (n *Narrator) byRank() []*server {
	return slices.SortedStableFunc(slices.Values(n.servers), func(a, b *server) int { return cmp.Compare(a.status.Role, b.status.Role) })
}

// cutFrom returns the servers that can't receive messages from id.
func (n *Narrator) cutFrom(id node.ID) (peers []node.ID) {
	for _, l := range n.cut {
		if l.from == id {
			peers = append(peers, l.to)
		}
	}
	return peers
}

// cutTo returns the servers that can't send messages to id.
func (n *Narrator) cutTo(id node.ID) (peers []node.ID) {
	for _, l := range n.cut {
		if l.to == id {
			peers = append(peers, l.from)
		}
	}
	return peers
}

// sides splits the servers into those that S1 can reach and those that it can't.
func (n *Narrator) sides() (near, far []node.ID) {
	far = n.cutFrom(1)
	for _, s := range n.servers {
		if !slices.Contains(far, s.id) {
			near = append(near, s.id)
		}
	}
	return near, far
}

func (n *Narrator) separates(near, far []node.ID) bool {
	return !slices.ContainsFunc(n.cut, func(l link) bool { return slices.Contains(near, l.from) == slices.Contains(near, l.to) }) && len(far) > 0
}

package sim

import (
	"fmt"
	"slices"

	"quorumlab/internal/text/names"
)

// Shape is a partition of the servers with one of the usual shapes. Links are cut in
// both directions, except with OneWay. Messages that are on their way on these links
// are lost.
type Shape struct {
	Span
	Name ShapeName `json:"name"`
	// Clients includes clients in the partition: C1 is on the side of S1, C2 on that of
	// S2 and so on, starting again at S1 after the last server. A client then reaches
	// its own server and the servers that this one reaches. Otherwise clients reach all
	// servers.
	Clients bool `json:"clients,omitempty"`
}

// ShapeName is the name of a shape. Its roles are assigned when the fault begins, at
// random where the shape doesn't determine them. If there is no leader, a random server
// takes its role.
type ShapeName string

// The shapes. With n servers, the first half has n/2 servers, rounded down.
const (
	Halves         ShapeName = "halves"          // the first half and the second half
	RandomHalves   ShapeName = "random-halves"   // two random halves
	IsolateOne     ShapeName = "isolate-one"     // a random server and the others
	IsolateLeader  ShapeName = "isolate-leader"  // the leader and the others
	MinorityThird  ShapeName = "minority-third"  // a random third, rounded down, and the others
	Bridge         ShapeName = "bridge"          // two halves, connected only by one server between them
	MajoritiesRing ShapeName = "majorities-ring" // each server reaches only its neighbours in a ring, just enough for a majority; with fewer than four servers, nothing is cut
	OneWay         ShapeName = "one-way"         // two random halves; messages are lost in one direction
	PartialPairs   ShapeName = "partial-pairs"   // half of all pairs, rounded up, are disconnected
	QuorumLoss     ShapeName = "quorum-loss"     // one server, not the leader, reaches all others, which don't reach each other: only it has a quorum
	Chained        ShapeName = "chained"         // only the link between the leader and one other server is cut
)

// Kind implements Fault.
func (Shape) Kind() string { return "shape" }

func (f Shape) traits() Traits {
	return Traits{Affects: PartLinks, AroundLeader: f.Name == IsolateLeader || f.Name == QuorumLoss || f.Name == Chained}
}

// Label implements Fault.
func (f Shape) Label() string { return string(f.Name) }

func (f Shape) String() string {
	return fmt.Sprintf("partition %s%s, %v", f.Name, alsoClients(f.Clients), f.Span)
}

func alsoClients(clients bool) string {
	if clients {
		return " with clients"
	}
	return ""
}

func (f Shape) validate() error {
	err := f.Span.validate()
	if _, known := f.Name.shape(); err == nil && !known {
		var known []ShapeName
		for _, s := range shapes {
			known = append(known, s.name)
		}
		err = names.Errorf("name", "%q is not one of %v", string(f.Name), known)
	}
	return err
}

func (f Shape) begin(w *World, s *stream) effect {
	shape, _ := f.Name.shape()
	order := shape.order(w, s)
	return w.cutting(order, f.Clients, shape.cuts(len(order), s))
}

// cuts reports whether a link is cut, given the positions of sender and receiver in an
// order of the servers.
type cuts func(from, to int) bool

// cutting returns the effect of cutting links between servers in the given order. If
// clients is true, each client is treated like its server.
func (w *World) cutting(order []*machine, clients bool, cut cuts) effect {
	positions := make([]int, len(w.machines)) // by index, counted from 1; zero if not affected
	for i, m := range order {
		positions[m.index] = i + 1
	}
	if clients {
		for i, m := range w.clients {
			positions[m.index] = positions[w.servers[i%len(w.servers)].index]
		}
	}
	position := func(m *machine) int {
		if int(m.index) < len(positions) {
			return positions[m.index]
		}
		return 0 // the machine was added later
	}
	return effect{link: func(from, to *machine, c *linkCondition) {
		if i, j := position(from), position(to); i != 0 && j != 0 && i != j && cut(i-1, j-1) {
			c.cut = true
		}
	}}
}

// shapeRule defines a shape: how it orders the servers, and which links it cuts.
type shapeRule struct {
	name  ShapeName
	order func(w *World, s *stream) []*machine
	cuts  func(n int, s *stream) cuts
}

var shapes = []shapeRule{
	{Halves, asNumbered, func(n int, _ *stream) cuts { return apart(n / 2) }},
	{RandomHalves, atRandom, func(n int, _ *stream) cuts { return apart(n / 2) }},
	{IsolateOne, atRandom, func(int, *stream) cuts { return apart(1) }},
	{IsolateLeader, leaderFirst, func(int, *stream) cuts { return apart(1) }},
	{MinorityThird, atRandom, func(n int, _ *stream) cuts { return apart(n / 3) }},
	{Bridge, atRandom, bridged},
	{MajoritiesRing, atRandom, ringed},
	{OneWay, atRandom, oneWay},
	{PartialPairs, asNumbered, pairs},
	{QuorumLoss, leaderFirst, func(int, *stream) cuts { return onlySecond }},
	{Chained, leaderFirst, func(int, *stream) cuts { return firstFromSecond }},
}

func (name ShapeName) shape() (shapeRule, bool) {
	i := slices.IndexFunc(shapes, func(s shapeRule) bool { return s.name == name })
	if i < 0 {
		return shapeRule{}, false
	}
	return shapes[i], true
}

func asNumbered(w *World, _ *stream) []*machine { return w.servers }

func atRandom(w *World, s *stream) []*machine { return w.choose(s, len(w.servers), nil) }

func leaderFirst(w *World, s *stream) []*machine {
	return w.choose(s, len(w.servers), w.leaderOrOne(s))
}

// apart separates the first few servers from the others.
func apart(few int) cuts {
	return func(from, to int) bool { return (from < few) != (to < few) }
}

// bridged makes the first server a bridge between the two halves of the others.
func bridged(n int, _ *stream) cuts {
	halves := apart(1 + (n-1)/2)
	return func(from, to int) bool { return from != 0 && to != 0 && halves(from, to) }
}

// ringed connects each server to its nearest neighbours on both sides, as few as are
// needed for a majority.
func ringed(n int, _ *stream) cuts {
	reach := (n/2 + 1) / 2
	return func(from, to int) bool {
		apart := max(from-to, to-from)
		return min(apart, n-apart) > reach
	}
}

// oneWay cuts the links from one half to the other, in a random direction.
func oneWay(n int, s *stream) cuts {
	halves, outward := apart(n/2), s.below(2) == 0
	return func(from, to int) bool { return halves(from, to) && (from < to) == outward }
}

// pairs cuts the links of a random half of all pairs.
func pairs(n int, s *stream) cuts {
	var all [][2]int
	for i := range n {
		for j := range i {
			all = append(all, [2]int{j, i})
		}
	}
	count := (len(all) + 1) / 2
	for i := range count {
		j := i + s.below(len(all)-i)
		all[i], all[j] = all[j], all[i]
	}
	return func(from, to int) bool {
		return slices.Contains(all[:count], [2]int{min(from, to), max(from, to)})
	}
}

// onlySecond cuts all links except those of the second server.
func onlySecond(from, to int) bool { return from != 1 && to != 1 }

// firstFromSecond cuts the link between the first two servers.
func firstFromSecond(from, to int) bool { return from+to == 1 }

package sim

import (
	"fmt"
	"slices"

	"quorumlab/internal/text/names"
)

// Shape partitions the servers into a common topology, such as two halves, a bridge or a ring.
// Links are blocked in both directions, except with OneWay. Messages in flight on those links are
// lost.
type Shape struct {
	Span
	Name ShapeName `json:"name"`
	// Clients specifies whether clients are partitioned too. If true, C1 is paired with S1, C2 with
	// S2, and so on, wrapping around after the last server. Each client can then reach only its
	// paired server and the servers that this server can reach. If false, clients can reach all
	// servers.
	Clients bool `json:"clients,omitempty"`
}

// ShapeName identifies a partition topology. Servers are assigned to their positions when the fault
// begins, at random unless the shape specifies otherwise. If the shape refers to the leader and
// there is none, a random server is used.
type ShapeName string

// The partition topologies. With n servers, the first half contains n/2 servers, rounded down.
const (
	Halves        ShapeName = "halves"         // separates the first half of the servers from the second
	RandomHalves  ShapeName = "random-halves"  // splits the servers into two random halves
	IsolateOne    ShapeName = "isolate-one"    // isolates a random server
	IsolateLeader ShapeName = "isolate-leader" // isolates the leader
	MinorityThird ShapeName = "minority-third" // separates a random third of the servers, rounded down, from the rest
	Bridge        ShapeName = "bridge"         // separates two halves, except for one server that can reach both
	// MajoritiesRing arranges the servers in a ring, in which each can reach just enough neighbours
	// to form a majority. It has no effect with fewer than four servers.
	MajoritiesRing ShapeName = "majorities-ring"
	OneWay         ShapeName = "one-way"       // blocks messages in one direction between two random halves
	PartialPairs   ShapeName = "partial-pairs" // disconnects a random half of all server pairs, rounded up
	// QuorumLoss leaves one follower connected to all servers and blocks every other link, so that
	// only this follower can reach a quorum.
	QuorumLoss ShapeName = "quorum-loss"
	Chained    ShapeName = "chained" // blocks only the link between the leader and one follower
)

// Kind implements Fault.
func (Shape) Kind() string { return "shape" }

func (f Shape) traits() Traits {
	return Traits{Affects: PartLinks, AroundLeader: f.Name == IsolateLeader || f.Name == QuorumLoss || f.Name == Chained}
}

// Label implements Fault.
func (f Shape) Label() string { return string(f.Name) }

func (f Shape) String() string {
	return fmt.Sprintf("%s partition%s, %v", f.Name, alsoClients(f.Clients), f.Span)
}

func alsoClients(clients bool) string {
	if clients {
		return " (including clients)"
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

// cuts is a predicate that reports whether a link is blocked, given the positions of the sender and
// receiver in an ordering of the servers.
type cuts func(from, to int) bool

// cutting returns an effect that blocks the links selected by cut, where each server's position is
// its index in order. If clients is true, each client takes the position of its paired server.
func (w *World) cutting(order []*machine, clients bool, cut cuts) effect {
	positions := make([]int, len(w.machines)) // 1-based position by machine index; zero if the machine is unaffected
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
		return 0 // the machine was added after the fault began
	}
	return effect{link: func(from, to *machine, c *linkCondition) {
		if i, j := position(from), position(to); i != 0 && j != 0 && i != j && cut(i-1, j-1) {
			c.cut = true
		}
	}}
}

// shapeRule defines a partition topology by how it orders the servers and which links it blocks.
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

func atRandom(w *World, s *stream) []*machine { return choose(s, w.servers, len(w.servers), nil) }

func leaderFirst(w *World, s *stream) []*machine {
	return choose(s, w.servers, len(w.servers), w.leaderOrOne(s, w.servers))
}

// apart separates the servers at positions below few from the rest.
func apart(few int) cuts {
	return func(from, to int) bool { return (from < few) != (to < few) }
}

// bridged splits all servers except the first into two halves. The first server can reach both
// halves.
func bridged(n int, _ *stream) cuts {
	halves := apart(1 + (n-1)/2)
	return func(from, to int) bool { return from != 0 && to != 0 && halves(from, to) }
}

// ringed connects each server to the minimum number of neighbours on both sides that it needs to
// form a majority.
func ringed(n int, _ *stream) cuts {
	reach := (n/2 + 1) / 2
	return func(from, to int) bool {
		apart := max(from-to, to-from)
		return min(apart, n-apart) > reach
	}
}

// oneWay blocks the links from one half of the servers to the other, in a randomly chosen
// direction.
func oneWay(n int, s *stream) cuts {
	halves, outward := apart(n/2), s.below(2) == 0
	return func(from, to int) bool { return halves(from, to) && (from < to) == outward }
}

// pairs blocks the links between a random half of all server pairs.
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

// onlySecond blocks every link except those to and from the second server.
func onlySecond(from, to int) bool { return from != 1 && to != 1 }

// firstFromSecond blocks only the links between the first two servers.
func firstFromSecond(from, to int) bool { return from+to == 1 }

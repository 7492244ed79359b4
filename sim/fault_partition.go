package sim

import (
	"fmt"
	"slices"
	"time"

	"quorumlab/internal/text/names"
)

// Partition blocks all messages between two groups of machines. Messages that are already in flight
// are also lost if they would arrive during the partition.
type Partition struct {
	Span
	// Side selects the machines on one side of the partition.
	Side Target `json:"side"`
	// Other selects the machines on the other side, excluding any that are in Side. If empty, it
	// defaults to all other servers, and clients can still reach both sides unless Side names a
	// region.
	Other Target `json:"other,omitempty"`
	// Direction specifies the direction in which messages are blocked. If empty, both directions
	// are blocked.
	Direction Direction `json:"direction,omitempty"`
}

// Direction is the direction in which a network partition blocks messages.
type Direction string

const (
	BothWays Direction = ""        // blocks both directions
	Outward  Direction = "outward" // blocks messages from Side to Other
	Inward   Direction = "inward"  // blocks messages from Other to Side
)

// Kind implements Fault.
func (Partition) Kind() string { return "partition" }

func (f Partition) traits() Traits {
	return Traits{Affects: PartLinks, Cuts: f.Side, Peers: f.Other, Direction: f.Direction}
}

// Label implements Fault.
func (f Partition) Label() string {
	switch isPartial := f.Other != "" && !f.Other.Includes(All); { // Side can still reach some servers
	case isPartial && f.Direction == Outward:
		return fmt.Sprintf("%s cannot send to %s", f.Side, f.Other)
	case isPartial && f.Direction == Inward:
		return fmt.Sprintf("%s cannot receive from %s", f.Side, f.Other)
	case isPartial:
		return fmt.Sprintf("%s partitioned from %s", f.Side, f.Other)
	case f.Direction == Outward:
		return fmt.Sprintf("%s cannot send", f.Side)
	case f.Direction == Inward:
		return fmt.Sprintf("%s cannot receive", f.Side)
	}
	return fmt.Sprintf("%s isolated", f.Side)
}

func (f Partition) String() string { return fmt.Sprintf("%s, %v", f.describe(), f.Span) }

// describe returns the partition's description without its span.
func (f Partition) describe() string {
	side, other := f.Side.phrase(), "the other servers"
	if f.Other != "" {
		other = f.Other.phrase()
	} else if f.Side.hasOnlyClients() {
		other = All.phrase()
	}
	switch f.Direction {
	case Outward:
		return fmt.Sprintf("one-way partition blocking messages from %s to %s", side, other)
	case Inward:
		return fmt.Sprintf("one-way partition blocking messages from %s to %s", other, side)
	}
	return fmt.Sprintf("%s partitioned from %s", side, other)
}

func (f Partition) validate() error {
	return allValid(f.Span.validate(), f.Side.validate("side"), f.Other.validateOptional("other"), f.Direction.validate())
}

func (d Direction) validate() error {
	switch d {
	case BothWays, Outward, Inward:
		return nil
	}
	return names.Errorf("direction", "invalid value %q; want %q, %q, or empty for both directions", string(d), Outward, Inward)
}

func (f Partition) begin(w *World, s *stream) effect {
	side := w.resolve(f.Side, s)
	other := f.Other
	if other == "" {
		other = All
	}
	rest := w.resolve(other, s).without(side)
	return effect{link: func(from, to *machine, c *linkCondition) {
		cutsOutward := side.has(from) && rest.has(to) && f.Direction != Inward
		cutsInward := rest.has(from) && side.has(to) && f.Direction != Outward
		if cutsOutward || cutsInward {
			c.cut = true
		}
	}}
}

// Flapping is a network partition that repeatedly appears and heals. The links are down during the
// first half of each period and up during the second.
type Flapping struct {
	Partition
	Period Duration `json:"period"`
}

// Kind implements Fault.
func (Flapping) Kind() string { return "flapping" }

func (Flapping) traits() Traits { return Traits{Affects: PartLinks} }

// Label implements Fault.
func (f Flapping) Label() string { return fmt.Sprintf("%s flapping", f.Side) }

func (f Flapping) String() string {
	return fmt.Sprintf("%s, flapping with a period of %v, %v", f.describe(), f.Period, f.Span)
}

func (f Flapping) validate() error {
	err := f.Partition.validate()
	if err == nil {
		err = validateInterval("period", f.Period)
	}
	return err
}

func (f Flapping) begin(w *World, s *stream) effect {
	partition := f.Partition.begin(w, s)
	cut := w.alternate(time.Duration(f.Period)/2, func() { w.refreshLinks(false) })
	return effect{
		link: func(from, to *machine, c *linkCondition) {
			if cut.on {
				partition.link(from, to, c)
			}
		},
		end: cut.stop,
	}
}

// ConstrainedElection partitions the network so that only one server can reach a quorum, and that
// server's log is out of date. The fault first partitions a server A from the leader, so that A
// misses new entries. It then isolates the leader and leaves the remaining servers connected only
// to A. A protocol that requires a new leader's log to be as up to date as a majority's cannot make
// progress in this situation (Omni-Paxos, EuroSys 2023).
//
// The roles are assigned when the fault begins. If there is no leader, a random server takes its
// place. A is chosen at random from the other servers.
type ConstrainedElection struct {
	Span
	// Lag is the duration of the first phase, in which server A falls behind the leader.
	Lag Duration `json:"lag"`
	// Clients specifies whether each client is partitioned along with its server, as for
	// [Shape.Clients].
	Clients bool `json:"clients,omitempty"`
}

// Kind implements Fault.
func (ConstrainedElection) Kind() string { return "constrained-election" }

func (ConstrainedElection) traits() Traits { return Traits{Affects: PartLinks, AroundLeader: true} }

// Label implements Fault.
func (ConstrainedElection) Label() string { return "constrained election" }

func (f ConstrainedElection) String() string {
	return fmt.Sprintf("constrained election%s with one server lagging for %v, %v", alsoClients(f.Clients), f.Lag, f.Span)
}

func (f ConstrainedElection) validate() error {
	err := f.Span.validate()
	switch {
	case err != nil:
	case f.Lag <= 0:
		err = names.Errorf("lag", "%v is not positive", f.Lag)
	case f.End != 0 && f.Lag >= f.End-f.Start:
		err = names.Errorf("lag", "%v is not shorter than the fault's span, %v", f.Lag, f.Span)
	}
	return err
}

func (f ConstrainedElection) begin(w *World, s *stream) effect {
	lagging := true
	w.At(w.Now()+time.Duration(f.Lag), func() {
		lagging = false
		w.refresh()
	})
	return w.cutting(leaderFirst(w, s), f.Clients, func(from, to int) bool {
		if lagging {
			return firstFromSecond(from, to)
		}
		return from == 0 || to == 0 || onlySecond(from, to)
	})
}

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
	if clients {
		w.extendReach(w.machines[len(w.machines)-1])
	}
	positions := make([]int, w.reach) // 1-based position by machine index; zero if the machine is unaffected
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
		return 0 // the machine is a bystander, or was added after the fault began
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

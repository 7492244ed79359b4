package sim

import (
	"fmt"

	"quorumlab/internal/text/names"
)

// Partition cuts the links between two sides. Messages that are on their way when a
// link is cut are also lost.
type Partition struct {
	Span
	// Side is one side.
	Side Target `json:"side"`
	// Other is the other side, without the machines of Side. Empty means all other
	// servers; clients can then still reach both sides, unless Side names a region.
	Other Target `json:"other,omitempty"`
	// Direction is the direction in which links are cut; empty means both.
	Direction Direction `json:"direction,omitempty"`
}

// Direction is the direction in which a partition cuts links.
type Direction string

const (
	BothWays Direction = ""        // cuts both directions
	Outward  Direction = "outward" // cuts messages from Side to Other
	Inward   Direction = "inward"  // cuts messages from Other to Side
)

// Kind implements Fault.
func (Partition) Kind() string { return "partition" }

func (p Partition) traits() Traits {
	return Traits{Affects: PartLinks, Cuts: p.Side, Peers: p.Other, Direction: p.Direction}
}

// Label implements Fault.
func (p Partition) Label() string {
	if p.Other != "" && !p.Other.Includes(All) { // "cut off" alone means from all other servers
		return fmt.Sprintf("%s cut off from %s", p.Side, p.Other)
	}
	return fmt.Sprintf("%s cut off", p.Side)
}

func (p Partition) String() string {
	other := "the other servers"
	if p.Other != "" {
		other = string(p.Other)
	}
	switch p.Direction {
	case Outward:
		return fmt.Sprintf("nothing passes from %s to %s, %v", p.Side, other, p.Span)
	case Inward:
		return fmt.Sprintf("nothing passes from %s to %s, %v", other, p.Side, p.Span)
	}
	return fmt.Sprintf("%s cut off from %s, %v", p.Side, other, p.Span)
}

func (p Partition) validate() error {
	return allValid(p.Span.validate(), p.Side.validate("side"), p.Other.validateOptional("other"), p.Direction.validate())
}

func (d Direction) validate() error {
	switch d {
	case BothWays, Outward, Inward:
		return nil
	}
	return names.Errorf("direction", "%q is neither empty nor %q nor %q", string(d), Outward, Inward)
}

func (p Partition) begin(w *World, s *stream) effect {
	side := w.resolve(p.Side, s)
	other := p.Other
	if other == "" {
		other = All
	}
	rest := w.resolve(other, s).without(side)
	return effect{link: func(from, to *machine, c *linkCondition) {
		outward := side.has(from) && rest.has(to)
		inward := rest.has(from) && side.has(to)
		if outward && p.Direction != Inward || inward && p.Direction != Outward {
			c.cut = true
		}
	}}
}

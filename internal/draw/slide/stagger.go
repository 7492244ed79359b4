package slide

import (
	"slices"

	"quorumlab/internal/narrative/sequence"
)

// The minimum horizontal distances between two events of a phase that are not simultaneous.
const (
	startOffset   = markWidth
	arrivalOffset = eventGap
)

// phase is a set of events that a column would align vertically, whatever their times.
type phase struct {
	column *sequence.Column
	kind   phaseKind
}

type phaseKind int

const (
	starts phaseKind = iota // the departures of requests, and the points without arrows
	requestArrivals
	responseArrivals
	trailingPoints
)

// stagger moves each event to the right of the earlier events in its phase, because vertical
// alignment would suggest that they were simultaneous. Events must be placed in order of time.
type stagger struct {
	arrivals   map[*sequence.Point]phase
	departures map[*sequence.Arrow]phase
	placed     map[phase][]placedEvent
}

type placedEvent struct {
	point *sequence.Point
	x     float64
}

func newStagger(columns []*sequence.Column) *stagger {
	s := &stagger{
		arrivals:   make(map[*sequence.Point]phase),
		departures: make(map[*sequence.Arrow]phase),
		placed:     make(map[phase][]placedEvent),
	}
	for _, c := range columns {
		for _, a := range c.Requests {
			s.departures[a] = phase{c, starts}
			s.arrivals[a.Received] = phase{c, requestArrivals}
		}
		for _, a := range c.Responses {
			s.arrivals[a.Received] = phase{c, responseArrivals}
		}
	}
	return s
}

// placePoint returns the position of a point that must not lie to the left of x.
func (s *stagger) placePoint(at *sequence.Point, x float64) float64 {
	if in, arrives := s.arrivals[at]; arrives {
		return s.place(in, at, x, arrivalOffset)
	}
	switch {
	case at.Column == nil:
		return x
	case at.Trailing:
		return s.place(phase{at.Column, trailingPoints}, at, x, arrivalOffset)
	case at.Column.Kind == sequence.WaitColumn: // a break shows only the final conditions
		return x
	}
	return s.place(phase{at.Column, starts}, at, x, startOffset)
}

// placeDeparture is like placePoint, for the start of an arrow. A response needs no offset, because
// it starts where its request arrives.
func (s *stagger) placeDeparture(a *sequence.Arrow, x float64) float64 {
	if in, isRequest := s.departures[a]; isRequest {
		return s.place(in, a.Sent, x, startOffset)
	}
	return x
}

func (s *stagger) place(in phase, at *sequence.Point, x, offset float64) float64 {
	for _, earlier := range s.placed[in] {
		// A timeout and the broadcast that it causes belong together, even if a sync separates them.
		isOwnTimeout := earlier.point.Machine == at.Machine && earlier.point.Mark == sequence.Timeout
		if !isOwnTimeout && sequence.CompareTimes(earlier.point.At, at.At) < 0 {
			x = max(x, earlier.x+offset)
		}
	}
	s.placed[in] = append(s.placed[in], placedEvent{at, x})
	return x
}

// arrivalSpread estimates the distance between the first and the last arrival of some arrows.
func arrivalSpread(arrows []*sequence.Arrow) float64 {
	var distinct []*sequence.Point
	for _, a := range arrows {
		isSimultaneous := func(other *sequence.Point) bool { return sequence.CompareTimes(other.At, a.Received.At) == 0 }
		if a.Received != nil && !slices.ContainsFunc(distinct, isSimultaneous) {
			distinct = append(distinct, a.Received)
		}
	}
	return arrivalOffset * float64(max(len(distinct)-1, 0))
}

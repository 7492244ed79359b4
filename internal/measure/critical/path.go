package critical

import (
	"time"

	"quorumlab/internal/measure/served"
	"quorumlab/node"
)

// Path is a time interval divided into contiguous steps.
type Path struct {
	served.Span
	Steps []Step
}

// Step is a segment of a critical path that is spent waiting for a single thing, such as a message
// or a disk sync.
type Step struct {
	served.Span
	Part Part
	// Detail optionally qualifies Part with an identifier such as "for a disk". Use DetailLabel to
	// display it.
	Detail string
	// From and To are the sender and receiver of a message in flight. For other steps, both
	// identify the machine being waited for.
	From, To node.ID
	// Message is the sim.Event.MessageID of the message in flight, or zero for other steps.
	Message uint64
}

// Time returns the total duration of the steps that belong to the given component.
func (p Path) Time(part Part) (total time.Duration) {
	for _, s := range p.Steps {
		if s.Part == part {
			total += s.Length()
		}
	}
	return total
}

// assign labels the part of the critical path that lies within the period with the given latency
// component and detail.
func (p *Path) assign(period served.Span, part Part, detail string) {
	p.change(period, func(s *Step) {
		s.Part = part
		s.Detail = detail
	})
}

// enclose labels the part of the critical path that lies within the period as one phase of an
// outage, such as the election. Each step's previous label is kept as its Detail.
func (p *Path) enclose(period served.Span, part Part) {
	p.change(period, func(s *Step) {
		s.Detail = s.Part.detail()
		if s.Part == Unassigned {
			s.Detail = ""
		}
		s.Part = part
	})
}

// change applies the given function to each step within the period, splitting any step that crosses
// the period's boundaries.
func (p *Path) change(period served.Span, change func(*Step)) {
	if period.Within(p.Span) == 0 {
		return
	}
	steps := p.within(served.Span{Start: p.Start, End: period.Start})
	for _, s := range p.within(period) {
		change(&s)
		steps = append(steps, s)
	}
	p.Steps = append(steps, p.within(served.Span{Start: period.End, End: p.End})...)
}

// Within returns the portion of the path that lies within the period.
func (p Path) Within(period served.Span) Path {
	start := max(p.Start, period.Start)
	return Path{served.Span{Start: start, End: max(start, min(p.End, period.End))}, p.within(period)}
}

// replace overwrites the steps of p with the steps of other, wherever the two paths overlap.
func (p *Path) replace(other Path) {
	steps := p.within(served.Span{Start: p.Start, End: other.Start})
	steps = append(steps, other.within(p.Span)...)
	p.Steps = append(steps, p.within(served.Span{Start: other.End, End: p.End})...)
}

// within returns the steps that overlap the period, clipped to its boundaries.
func (p Path) within(period served.Span) (steps []Step) {
	for _, s := range p.Steps {
		s.Start = max(s.Start, period.Start)
		s.End = min(s.End, period.End)
		if s.Start < s.End {
			steps = append(steps, s)
		}
	}
	return steps
}

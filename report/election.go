package report

import (
	"cmp"
	"slices"
	"time"

	"quorumlab/internal/simulation/runrecord"

	"quorumlab/plots"
)

// How much of the run the animation shows before the leader crashes, and after its successor is
// elected.
const (
	beforeCrash   = 8 * time.Millisecond
	afterElection = 4 * time.Millisecond
)

// election returns an animation of the first election that follows a leader crash. If the run has
// no such election, ok is false.
func (r runRenderer) election(o *runrecord.Overview) (a plots.Animation, ok bool) {
	for i, next := range r.Result.Leaders {
		if i == 0 {
			continue
		}
		for _, turn := range o.Tracks[r.Result.Leaders[i-1].Leader-1] {
			if !turn.View.Up && turn.At > r.Result.Leaders[i-1].At && turn.At < next.At {
				return r.animation(turn.At-beforeCrash, next.At+afterElection, o), true
			}
		}
	}
	return a, false
}

// animation returns an animation of the messages that servers exchange between start and end.
func (r runRenderer) animation(start, end time.Duration, o *runrecord.Overview) plots.Animation {
	s := r.Result.Between(start, end, o.Times)
	d := r.diagram(s, o, r.Result.CloseUp(s.First, s.Last))
	servers := d.close.Servers
	d.Lifelines = d.Lifelines[:servers]
	d.Arrows = slices.DeleteFunc(d.Arrows, func(a plots.Arrow) bool { return a.From >= servers || a.To >= servers })
	d.Title = "Leader election after a crash, with " + cmp.Or(r.Result.Protocol.Family, r.Result.Protocol.Name)
	return plots.Animation(d.Diagram)
}

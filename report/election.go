package report

import (
	"cmp"
	"slices"
	"time"

	"quorumlab/lab"

	"quorumlab/plots"
)

// Time to show before the leader crashes, and after the next one is elected.
const (
	beforeCrash   = 8 * time.Millisecond
	afterElection = 4 * time.Millisecond
)

// election draws the first election after a crash of the leader, as a moving picture. ok is false if
// there was none.
func (r runRenderer) election(o *lab.Overview) (a plots.Animation, ok bool) {
	for i, next := range r.Leaders {
		if i == 0 {
			continue
		}
		for _, turn := range o.Tracks[r.Leaders[i-1].Leader-1] {
			if !turn.View.Up && turn.At > r.Leaders[i-1].At && turn.At < next.At {
				return r.animation(turn.At-beforeCrash, next.At+afterElection, o), true
			}
		}
	}
	return a, false
}

// animation draws the messages between servers in a period.
func (r runRenderer) animation(start, end time.Duration, o *lab.Overview) plots.Animation {
	s := r.Between(start, end, o.Times)
	d := r.diagram(s, o, r.CloseUp(s.First, s.Last))
	servers := d.close.Servers
	d.Lifelines = d.Lifelines[:servers]
	d.Arrows = slices.DeleteFunc(d.Arrows, func(a plots.Arrow) bool { return a.From >= servers || a.To >= servers })
	d.Title = "An election after the leader crashes, with " + cmp.Or(r.Protocol.Family, r.Protocol.Name)
	return plots.Animation(d.Diagram)
}

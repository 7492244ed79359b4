package lab

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"quorumlab/node"
	"quorumlab/sim"
)

// When returns a phrase that describes when the run went wrong and what happened at that time.
func (c *Cause) When() string {
	switch c.Finding {
	case FailsAnyway:
		return "at no specific time: most runs fail regardless of what happens"
	case NoJump:
		return "at no specific time: the failure rate rises gradually, most steeply " + c.moment()
	case HardlyAgain:
		return "only at the very end, " + c.moment()
	}
	if c.Also != nil {
		return fmt.Sprintf("%s. The failure rate also jumps from %.0f %% to %.0f %% %s", c.moment(), c.Also.Before.percent(), c.Also.After.percent(), c.Also.moment())
	}
	return c.moment()
}

func (j CauseJump) moment() string {
	at := fmt.Sprintf("at %v", j.Position())
	if j.Until > j.At {
		at = fmt.Sprintf("between %v and %v", j.Position(), roundedUp(j.Until))
	}
	return at + ": " + strings.Join(j.What, "; ")
}

// Position returns the time at which the failure rate rises, for seeking to it in the player. It is
// rounded up to a microsecond, so that the events at that time are included.
func (j CauseJump) Position() time.Duration { return roundedUp(j.At) }

func roundedUp(at time.Duration) time.Duration {
	return (at + time.Microsecond - 1).Truncate(time.Microsecond)
}

// Rates returns a phrase that compares the failure rates before and after the suspected cause.
func (c *Cause) Rates() string {
	if c.Finding == FailsAnyway {
		return fmt.Sprintf("%s, even with different random numbers from the start and as few faults as possible", c.Before.share())
	}
	text := fmt.Sprintf("%s just before this point, ", c.Before.share())
	if c.After.Runs == 0 {
		return text + "100 % after it"
	}
	return text + c.After.share() + " just after it"
}

// share formats the rate as a percentage, followed by its confidence interval.
func (r Rate) share() string {
	return fmt.Sprintf("%.0f %% (%v)", r.percent(), r)
}

// percent returns the rate as a percentage. A rate with no runs is known by definition, as it is
// after the failure has occurred.
func (r Rate) percent() float64 {
	if r.Runs == 0 {
		return 100 * r.Low
	}
	return 100 * float64(r.Times) / float64(r.Runs)
}

// timeline lists the distinct times at which events occurred in a run, up to the failure.
type timeline struct {
	instants []time.Duration
	notable  []int // indexes of instants with a fault, crash, new leader or coverage point
}

func timelineOf(r *Result) timeline {
	var t timeline
	end := r.FailedAt()
	r.again(sim.ObserverFunc(func(e *sim.Event) {
		if e.At > end {
			return
		}
		if n := len(t.instants); n == 0 || t.instants[n-1] < e.At {
			t.instants = append(t.instants, e.At)
		}
		if weight(e) >= notableWeight {
			t.notable = append(t.notable, len(t.instants)-1)
		}
	}))
	for _, l := range r.Leaders {
		if i, ok := slices.BinarySearch(t.instants, l.At); ok {
			t.notable = append(t.notable, i)
		}
	}
	slices.Sort(t.notable)
	t.notable = slices.Compact(t.notable)
	return t
}

// after returns the virtual time just after the first kept of the run's distinct event times.
func (t timeline) after(kept int) time.Duration {
	if kept == 0 {
		return 0
	}
	return t.instants[kept-1] + 1
}

// between chooses a bisection point strictly between low and high, which are indexes into the run's
// event times. It prefers a point next to a likely cause, such as a fault or a new leader, and
// reports whether any point exists.
func (t timeline) between(low, high int) (middle int, ok bool) {
	var inside []int
	for _, i := range t.notable {
		for _, kept := range []int{i, i + 1} {
			if low < kept && kept < high {
				inside = append(inside, kept)
			}
		}
	}
	if len(inside) > 0 {
		return inside[len(inside)/2], true
	}
	return low + (high-low)/2, high-low > 1
}

// describe returns the time range covered by the event times with indexes from low up to but
// excluding high, and descriptions of the most important events in that range.
func (t timeline) describe(r *Result, low, high int) (from, until time.Duration, what []string) {
	from, until = t.instants[low], t.instants[high-1]
	type happened struct {
		weight int
		text   string
	}
	var all []happened
	r.again(sim.ObserverFunc(func(e *sim.Event) {
		if text := describeCause(e); from <= e.At && e.At <= until && text != "" {
			all = append(all, happened{weight(e), text})
		}
	}))
	for _, l := range r.Leaders {
		if from <= l.At && l.At <= until {
			all = append(all, happened{notableWeight, sim.Name(l.Leader) + " becomes leader"})
		}
	}
	slices.SortStableFunc(all, func(a, b happened) int { return cmp.Compare(b.weight, a.weight) })
	for _, h := range all {
		text := r.Protocol.hosts().Replace(h.text)
		if h.weight >= all[0].weight-1 && len(what) < maxNotableEvents && !slices.Contains(what, text) {
			what = append(what, text)
		}
	}
	return from, until, what
}

// maxNotableEvents is the maximum number of events that a report lists as the likely cause of a
// failure.
const maxNotableEvents = 4

// notableWeight is the minimum score, as assigned by weight, for an event to be examined first as a
// possible cause of the failure.
const notableWeight = 3

// weight ranks an event by how plausible it is as the cause of a failure.
func weight(e *sim.Event) int {
	switch e.Kind {
	case sim.FaultBegan:
		return 6
	case sim.Crashed, sim.Exited:
		return 5
	case sim.Started, sim.FaultEnded:
		return 4
	case sim.Noted:
		if _, mark := e.Note.(node.Mark); mark {
			return notableWeight
		}
	case sim.Delivered, sim.Synced, sim.Expired:
		return 2
	case sim.Sent, sim.Dropped:
		return 1
	}
	return 0
}

// describeCause returns a short description of an event, or "" if the event's weight is zero.
func describeCause(e *sim.Event) string {
	if weight(e) == 0 {
		return ""
	}
	switch e.Kind {
	case sim.FaultBegan:
		return fmt.Sprint(e.Note)
	case sim.FaultEnded:
		return "end of fault: " + fmt.Sprint(e.Note)
	case sim.Delivered:
		return fmt.Sprintf("%s receives %s from %s", sim.Name(e.Machine), MessageName(e.Message), sim.Name(e.Peer))
	case sim.Sent:
		return fmt.Sprintf("%s sends %s to %s", sim.Name(e.Machine), MessageName(e.Message), sim.Name(e.Peer))
	case sim.Dropped:
		return fmt.Sprintf("%s from %s to %s is lost", MessageName(e.Message), sim.Name(e.Machine), sim.Name(e.Peer))
	case sim.Expired:
		return fmt.Sprintf("%s expires on %s", cmp.Or(e.TimerName, "a timer"), sim.Name(e.Machine))
	case sim.Synced:
		return fmt.Sprintf("a sync completes on %s", sim.Name(e.Machine))
	}
	return sim.Name(e.Machine) + " " + strings.TrimPrefix(brief(*e, nil), "! ")
}

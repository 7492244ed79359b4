package mqjudge

import (
	"slices"

	"quorumlab/internal/text/blame"
	"quorumlab/linearizability"
	"quorumlab/mq"
	"quorumlab/mq/reference"
)

// route corrects the outcomes of publishes to exchanges if bindings changed during the run. An
// enqueue fails if its queue was definitely not bound, and has an unknown outcome if the binding
// may or may not have existed and the response does not show which.
func (ev *Evidence) route() {
	all := slices.Collect(ev.stores())
	first := endOfTime // call time of the first publish
	for _, e := range all {
		first = min(first, e.call)
	}
	stable, early := true, make(map[mq.Bind]bool) // whether each binding was confirmed before that time
	for _, b := range ev.bindings {
		stable = stable && b.bound
		early[b.Bind] = early[b.Bind] || b.end != 0 && b.end < first
	}
	if stable && !slices.ContainsFunc(ev.bindings, func(b rebinding) bool { return !early[b.Bind] }) {
		return
	}
	for _, e := range all {
		ev.reconsider(e)
	}
}

func (ev *Evidence) reconsider(e *enqueue) {
	if e.exchange == "" || e.outcome == linearizability.OutcomeFailed {
		return
	}
	switch is, isNot := ev.bound(e); {
	case isNot:
		e.outcome, e.isUnbound = linearizability.OutcomeFailed, true
	case !is:
		switch minCopies, maxCopies := ev.copyBounds(e); {
		case e.copies == maxCopies: // every possible target was bound
		case e.copies == minCopies && !e.numbered():
			// Only the certain targets were bound. A numbered enqueue is exempt, because an earlier
			// attempt with a different number may have been routed differently.
			e.outcome, e.isUnbound = linearizability.OutcomeFailed, true
		default:
			e.outcome, e.end = linearizability.OutcomeUnknown, 0
		}
	}
}

// copyBounds returns the minimum and maximum number of queues and logs to which e's publish can have
// been routed.
func (ev *Evidence) copyBounds(e *enqueue) (minCopies, maxCopies int) {
	for _, target := range ev.Topology.targets(e.exchange, e.key) {
		to := *e
		to.queue = target
		is, isNot := e.exchange == "", false
		if !is {
			is, isNot = ev.bound(&to)
		}
		if is {
			minCopies++
		}
		if !isNot {
			maxCopies++
		}
	}
	return minCopies, maxCopies
}

// bound reports whether e's target was definitely bound, or definitely unbound, for the entire
// duration of the publish.
func (ev *Evidence) bound(e *enqueue) (is, isNot bool) {
	isNot = true
	for _, b := range ev.Topology.bindings {
		if b.Exchange != e.exchange || b.Queue != e.queue || !matches(ev.Topology.exchanges[b.Exchange], b.Pattern, e.key) {
			continue
		}
		is = is || ev.certain(e.interval, b, true)
		isNot = isNot && ev.certain(e.interval, b, false)
	}
	return is, isNot
}

// certain reports whether binding b was definitely in the given state throughout an interval. This
// requires that a change to that state completed before the interval, and that no opposite change
// can have followed it. Initially, no bindings exist.
func (ev *Evidence) certain(of interval, b mq.Bind, bound bool) bool {
	since, known := int64(0), !bound
	for _, x := range ev.bindings {
		if x.about(b) && x.bound == bound && x.end != 0 && x.end < of.call {
			since, known = max(since, x.call), true
		}
	}
	for _, x := range ev.bindings {
		before := x.end != 0 && x.end < since
		after := of.end != 0 && x.call > of.end
		if x.about(b) && x.bound != bound && !before && !after {
			return false
		}
	}
	return known
}

// about reports whether r affects binding b. Deleting a queue affects all of its bindings.
func (r rebinding) about(b mq.Bind) bool {
	return r.Bind == b || r.Exchange == "" && r.Queue == b.Queue
}

// routing checks that each publish was routed to the expected number of queues and logs.
func (ck checker) routing() {
	told := make(map[attempt]bool)
	check := func(e *enqueue) {
		a := attempt{e.machine, e.call, e.exchange, e.key}
		if e.copies < 0 || told[a] {
			return
		}
		told[a] = true
		minCopies, maxCopies := ck.copyBounds(e)
		if e.copies < minCopies || e.copies > maxCopies {
			ck.reportViolation(routing, "C%d published to exchange %q with key %s (for example, %s), and the response reports %d destinations, but between %d and %d queues and logs were bound",
				e.machine, e.exchange, e.key, blame.Body(e.value), e.copies, minCopies, maxCopies)
		}
	}
	for _, e := range ck.enqueues {
		check(e)
	}
	for _, s := range ck.sends {
		check(&s.enqueue)
	}
}

// attempt identifies a publish command.
type attempt struct {
	machine       int
	call          int64
	exchange, key string
}

// exchanges checks that DescribeExchange responses match the exchange's declaration, and that an
// exchange is reported missing only before it is declared or after it is deleted.
func (ck checker) exchanges() {
	for a := range ck.shared() {
		c, ok := a.Command.(mq.DescribeExchange)
		if !ok {
			continue
		}
		state, _ := c.Result(a.Answer)
		var declared, confirmed, deleted bool
		for b := range ck.shared() {
			switch other := b.Command.(type) {
			case mq.DeclareExchange:
				if other.Exchange == c.Exchange && b.mayApply() && b.Call < a.End {
					declared = declared || state == mq.ExchangeState{Type: other.Type, Options: other.Options}
					confirmed = confirmed || b.accepted() && b.End < a.Call
				}
			case mq.DeleteExchange:
				deleted = deleted || other.Exchange == c.Exchange && b.mayApply() && b.Call < a.End
			}
		}
		if a.accepted() && !declared || a.refusedWith(mq.ErrUnknownExchange) && confirmed && !deleted {
			ck.reportViolation(routing, "C%d queried exchange %q at %v and received %s, which does not match its declaration",
				a.Machine, c.Exchange, a.Called, reference.Text(reference.Result(c, a.Answer)))
		}
	}
}

package mqjudge

import (
	"slices"

	"quorumlab/mq"
)

// subscription bounds the period, in logical time, during which a Subscribe command was in effect.
// If the command was accepted, the subscription definitely existed from the response up to
// subscription.until. Whatever the outcome, it had definitely ended by subscription.gone.
type subscription struct {
	Asked
	mq.Subscribe
	until, gone int64
}

// endedBy reports whether a command ends or replaces the subscription.
func (s subscription) endedBy(c mq.Command) bool {
	switch c := c.(type) {
	case mq.Subscribe:
		return c.Queue == s.Queue && c.Consumer == s.Consumer
	case mq.Unsubscribe:
		return c.Queue == s.Queue && c.Consumer == s.Consumer
	case mq.DeleteQueue:
		return c.Queue == s.Queue
	}
	return false
}

func (ev *Evidence) subscription(a Asked, c mq.Subscribe) subscription {
	s := subscription{Asked: a, Subscribe: c, gone: endOfTime}
	if g := ev.gateways[gatewayOf(c.Consumer)]; g != nil {
		s.until = g.alive.Call
		if g.ended.End != 0 {
			s.gone = g.ended.End
		}
	}
	for e := range ev.shared() {
		if !s.endedBy(e.Command) || e.Call == a.Call || !e.mayApply() || e.End != 0 && e.End < a.Call {
			continue
		}
		s.until = min(s.until, e.Call)
		if e.accepted() && a.End != 0 && a.End < e.Call {
			s.gone = min(s.gone, e.End)
		}
	}
	return s
}

// subscriptions checks that an exclusive subscription behaves as a lock: it excludes all other
// subscriptions, and a subscription fails with mq.ErrInUse only if there may be such a conflict.
func (ck checker) subscriptions() {
	var all []subscription
	for a := range ck.shared() {
		if c, ok := a.Command.(mq.Subscribe); ok {
			all = append(all, ck.subscription(a, c))
		}
	}
	for _, s := range all {
		conflicts := func(o subscription) bool {
			return o.Queue == s.Queue && o.Consumer != s.Consumer && (o.Exclusive || s.Exclusive) && o.mayApply()
		}
		certain := func(o subscription) bool { return conflicts(o) && o.accepted() && o.End < s.Call && s.End < o.until }
		possible := func(o subscription) bool { return conflicts(o) && o.Call < s.End && s.Call < o.gone }
		switch {
		case s.accepted() && slices.ContainsFunc(all, certain):
			ck.reportViolation(subscriptionRule, "C%d subscribed to queue %s at %v while another consumer was subscribed, although one of the subscriptions is exclusive", s.Machine, s.Queue, s.Called)
		case s.refusedWith(mq.ErrInUse) && !slices.ContainsFunc(all, possible):
			ck.reportViolation(subscriptionRule, "C%d could not subscribe to queue %s at %v, although there was no conflicting subscription", s.Machine, s.Queue, s.Called)
		}
	}
}

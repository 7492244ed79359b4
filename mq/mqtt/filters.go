package mqtt

import "strings"

// filters is a trie of a client's non-shared subscriptions. It finds the subscriptions that match a
// topic without examining the rest.
type filters struct {
	subscription *subscription // subscription whose filter ends at this node, if any
	next         map[string]*filters
}

// set adds or replaces the subscription for a filter. If s is nil, it removes the subscription.
func (f *filters) set(filter string, s *subscription) {
	level, rest, more := strings.Cut(filter, "/")
	if f.next == nil {
		f.next = make(map[string]*filters)
	}
	child := f.next[level]
	if child == nil {
		child = new(filters)
		f.next[level] = child
	}
	if more {
		child.set(rest, s)
	} else {
		child.subscription = s
	}
	if child.subscription == nil && len(child.next) == 0 {
		delete(f.next, level)
	}
}

// match calls visit for each subscription that matches a topic (MQTT 5 §4.7).
func (f *filters) match(topic string, visit func(subscription)) {
	f.matchLevel(topic, !strings.HasPrefix(topic, "$"), visit)
}

func (f *filters) matchLevel(topic string, wildcards bool, visit func(subscription)) {
	level, rest, more := strings.Cut(topic, "/")
	children := [2]*filters{f.next[level]}
	if wildcards {
		f.next["#"].withSubscription(visit)
		children[1] = f.next["+"]
	}
	for _, child := range children {
		switch {
		case child == nil:
		case more:
			child.matchLevel(rest, true, visit)
		default:
			child.withSubscription(visit)
			child.next["#"].withSubscription(visit)
		}
	}
}

func (f *filters) withSubscription(visit func(subscription)) {
	if f != nil && f.subscription != nil {
		visit(*f.subscription)
	}
}

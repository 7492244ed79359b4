package mq

import "strings"

// A binding is in three lists: that of its exchange, the exchange's trie, and the sources of its
// target. So neither routing nor deleting a target looks at other bindings.

// boundTarget is a binding of an exchange.
type boundTarget struct {
	pattern string
	label   string
	target
}

// target is a queue, a log, a topic or an exchange.
type target struct {
	queue    *queue
	log      *log
	exchange *exchange
	topic    string // begins with topicMark
}

// exchangePrefix distinguishes the name of an exchange from that of a queue. No name
// contains it, because it isn't UTF-8.
const exchangePrefix = "\xff"

func (t target) name() string {
	switch {
	case t.queue != nil:
		return t.queue.name
	case t.log != nil:
		return t.log.name
	case t.topic != "":
		return t.topic
	}
	return exchangePrefix + t.exchange.name
}

func compareTargets(a, b target) int { return strings.Compare(a.name(), b.name()) }

// source is a binding as its target sees it.
type source struct {
	exchange       *exchange
	pattern, label string
}

// search finds a binding. They are sorted by pattern, name of the target, and label.
func (x *exchange) search(pattern, name, label string) (position, bool) {
	return x.bindings.search(func(b boundTarget) int {
		if order := strings.Compare(b.pattern, pattern); order != 0 {
			return order
		}
		if order := strings.Compare(b.name(), name); order != 0 {
			return order
		}
		return strings.Compare(b.label, label)
	})
}

// leadsTo reports whether the exchange has a binding with this pattern and target, with any label.
func (x *exchange) leadsTo(pattern string, t target) bool {
	first, _ := x.search(pattern, t.name(), "")
	for b := range x.bindings.from(first) {
		return b.pattern == pattern && b.target == t
	}
	return false
}

// searchSource finds a source. They are sorted by name of the exchange, pattern, and label.
func searchSource(sources *ordered[source], x *exchange, b boundTarget) position {
	p, _ := sources.search(func(s source) int {
		if s.exchange != x {
			return strings.Compare(s.exchange.name, x.name)
		}
		if order := strings.Compare(s.pattern, b.pattern); order != 0 {
			return order
		}
		return strings.Compare(s.label, b.label)
	})
	return p
}

// bind inserts a binding at the position that search has returned.
func (m *Machine) bind(x *exchange, p position, b boundTarget) {
	x.bindings.insert(p, b)
	if x.index != nil {
		x.index.add(b)
	}
	if m.sources == nil {
		m.sources = make(map[target]*ordered[source])
	}
	sources := m.sources[b.target]
	if sources == nil {
		sources = new(ordered[source])
		m.sources[b.target] = sources
	}
	sources.insert(searchSource(sources, x, b), source{x, b.pattern, b.label})
	m.bindings++
}

// unbind removes a binding that the exchange has.
func (m *Machine) unbind(x *exchange, b boundTarget) {
	p, _ := x.search(b.pattern, b.name(), b.label)
	x.bindings.remove(p)
	if x.index != nil && !x.leadsTo(b.pattern, b.target) {
		x.index.remove(b)
	}
	m.removeSource(x, b)
}

func (m *Machine) removeSource(x *exchange, b boundTarget) {
	sources := m.sources[b.target]
	sources.remove(searchSource(sources, x, b))
	if sources.length == 0 {
		delete(m.sources, b.target)
	}
	m.bindings--
}

// unbindAll removes the bindings to a deleted queue, log, topic or exchange.
func (m *Machine) unbindAll(deleted target) {
	sources := m.sources[deleted]
	if sources == nil {
		return
	}
	var unused []*exchange
	for _, s := range sources.appendTo(nil) {
		m.unbind(s.exchange, boundTarget{s.pattern, s.label, deleted})
		if s.exchange.unused() {
			unused = append(unused, s.exchange)
		}
	}
	for _, x := range unused {
		m.deleteExchange(x)
	}
}

// unused reports whether an exchange that has lost a binding has to be deleted.
func (x *exchange) unused() bool { return x.options.AutoDelete && x.bindings.length == 0 }

func (m *Machine) deleteExchange(x *exchange) {
	m.exchanges.remove(x.name)
	for b := range x.bindings.all() {
		m.removeSource(x, b)
	}
	m.unbindAll(target{exchange: x})
}

// labelMark separates the name of a target from the label in a snapshot. Like exchangePrefix, no
// name contains it.
const labelMark = "\xfc"

// labelledName returns the text that a snapshot has for the target and the label.
func (b boundTarget) labelledName() string {
	if b.label == "" {
		return b.name()
	}
	return b.name() + labelMark + b.label
}

package mq

import "strings"

// Each binding is indexed in up to three places: its exchange's sorted list, its exchange's trie,
// and Machine.sources under its target. Routing a message or deleting a target therefore does not
// have to scan unrelated bindings.

// boundTarget is a binding as stored in its exchange.
type boundTarget struct {
	pattern string
	label   string
	target
}

// target is the destination of a binding: a queue, a log, a Kafka topic or another exchange.
type target struct {
	queue    *queue
	log      *log
	exchange *exchange
	topic    string // topic name, prefixed with topicMark
}

// exchangePrefix is prepended to exchange names to distinguish them from queue names. It is not
// valid UTF-8, so it cannot occur in a real name.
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

// source is a binding as stored in the reverse index, Machine.sources.
type source struct {
	exchange       *exchange
	pattern, label string
}

// search looks up a binding in x.bindings, which is sorted by pattern, target name and label.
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

// leadsTo reports whether the exchange has a binding with the given pattern and target, regardless
// of its label.
func (x *exchange) leadsTo(pattern string, t target) bool {
	first, _ := x.search(pattern, t.name(), "")
	for b := range x.bindings.from(first) {
		return b.pattern == pattern && b.target == t
	}
	return false
}

// searchSource returns the position of a binding in sources, which is sorted by exchange name,
// pattern and label.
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

// bind adds a binding to x and to the indexes. The position p must come from x.search.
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

// unbind removes a binding, which must exist, from x and from the indexes.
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

// unbindAll removes all bindings to a deleted queue, log, topic or exchange.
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

// unused reports whether x is an auto-delete exchange with no bindings left.
func (x *exchange) unused() bool { return x.options.AutoDelete && x.bindings.length == 0 }

func (m *Machine) deleteExchange(x *exchange) {
	m.exchanges.remove(x.name)
	for b := range x.bindings.all() {
		m.removeSource(x, b)
	}
	m.unbindAll(target{exchange: x})
}

// labelMark separates a binding's target name from its label in a snapshot. Like exchangePrefix, it
// is not valid UTF-8 and so cannot occur in a name.
const labelMark = "\xfc"

// labelledName returns the binding's target name and label in the form stored in snapshots.
func (b boundTarget) labelledName() string {
	if b.label == "" {
		return b.name()
	}
	return b.name() + labelMark + b.label
}

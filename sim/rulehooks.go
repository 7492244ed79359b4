package sim

// Most rules decide what happens to each message independently. Stateful rules, which depend on
// earlier messages, instead set the rule.sent and rule.stops hooks, which are called from this
// file.

// departing is a message that has just been sent.
type departing struct {
	link  *link
	slot  uint32
	draw  stream // the message's random stream
	kind  int
	taken bool // a rule has already dropped the message or scheduled its arrival
}

// showToRules notifies each stateful fault on a link that a message of a type that it selects has
// been sent. It reports whether any of them has dropped the message or scheduled its arrival.
func (w *World) showToRules(m departing) (taken bool) {
	for r := m.link.rules; r != nil; r = r.next {
		if r.sent != nil && r.concerns(w, m.kind) {
			m.taken = r.sent(m) || m.taken
		}
	}
	return m.taken
}

// isStopped reports whether an active fault drops a message that is about to arrive.
func (e *event) isStopped() bool {
	for r := e.link.rules; r != nil; r = r.next {
		if r.stops != nil && r.stops(e) {
			r.applied = true
			return true
		}
	}
	return false
}

// betweenServers returns an effect that applies the rule to every link between two servers.
func (r *rule) betweenServers() effect {
	return effect{link: func(from, to *machine, c *linkCondition) {
		if from.isServer() && to.isServer() {
			r.addTo(c)
		}
	}}
}

// byMachineAndType is a table of values indexed by machine and message type.
type byMachineAndType[T any] [][]T

// at returns a pointer to the value for a machine and message type, growing the table if necessary.
// The pointer is valid until the next call.
func (t *byMachineAndType[T]) at(m *machine, kind int) *T {
	for len(*t) <= int(m.index) {
		*t = append(*t, nil)
	}
	row := &(*t)[m.index]
	if missing := kind + 1 - len(*row); missing > 0 {
		*row = append(*row, make([]T, missing)...)
	}
	return &(*row)[kind]
}

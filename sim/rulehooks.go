package sim

// Most rules draw the fate of each message by itself. Others remember earlier messages. They have the
// functions rule.sent and rule.stops, which this file calls.

// departing is a message that has just been sent.
type departing struct {
	link  *link
	slot  uint32
	draw  stream // its random numbers
	kind  int
	taken bool // a rule has lost it, or scheduled its arrival
}

// showToRules passes a message to the rules of its link, and reports whether one has taken it.
func (w *World) showToRules(m departing) (taken bool) {
	for r := m.link.rules; r != nil; r = r.next {
		if r.sent != nil && r.concerns(w, m.kind) {
			m.taken = r.sent(m) || m.taken
		}
	}
	return m.taken
}

// isStopped reports whether a rule drops a message that is about to arrive.
func (e *event) isStopped() bool {
	for r := e.link.rules; r != nil; r = r.next {
		if r.stops != nil && r.stops(e) {
			r.applied = true
			return true
		}
	}
	return false
}

// betweenServers is the effect of a rule on all links between servers.
func (r *rule) betweenServers() effect {
	return effect{link: func(from, to *machine, c *linkCondition) {
		if from.isServer() && to.isServer() {
			r.addTo(c)
		}
	}}
}

// byMachineAndType holds a value for each machine and type of message.
type byMachineAndType[T any] [][]T

// at returns the place of a value. It is valid until the next call.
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

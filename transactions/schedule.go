package transactions

import (
	"cmp"
	"slices"
	"time"

	"quorumlab/linearizability"
)

// scheduler searches for an order of the transactions that explains what they read. It
// is needed where reads don't show the order of all versions.
//
// With snapshot isolation, a transaction has two events: a start, when it reads, and a
// commit, when it writes. Transactions that write the same key don't overlap. With
// serializability, both are one event.
//
// Two rules make the search small. A version isn't replaced before all its readers have
// started. And an event that can't hinder any other takes place at once: only a
// transaction that writes a key without having read it may come too early.
type scheduler struct {
	*index
	*graph
	split    bool     // whether start and commit are two events
	access   []access // by transaction
	blocked  []int32  // by event: how many of those that must come before are missing
	current  []int32  // by key: the version
	waiting  []int32  // by version: how many of its readers have not started
	writers  []int32  // by key: how many have not started
	locked   []bool   // by key: whether a writer has started and not committed
	next     []int32  // by event: the next one that hasn't happened, in the order of trying
	previous []int32  // by event
	replaced []int32  // the versions that the commits so far have replaced
	passed   []int    // by key: the last scan of the list that passed a writer
	scans    int
	ready    int32  // how many events in the list are not blocked
	state    uint64 // a hash of the events so far and the current versions
	failed   map[uint64]bool
}

// access contains the versions that a transaction reads and writes.
type access struct{ reads, writes []int32 }

const (
	maxFailed = 5_000_000 // limits the memory of a search
	maxAhead  = 256       // how far it looks for an event that can't hinder others
)

// schedule reports whether there is an order. It returns VerdictUnknown after a number of
// events or a time.
func (ix *index) schedule(g *graph, maxEvents int, end time.Time) linearizability.Verdict {
	s := &scheduler{index: ix, graph: g, split: ix.level.skew == skewAdjacent, failed: make(map[uint64]bool), passed: make([]int, len(ix.initial))}
	s.prepare()
	var done []choice
	now := choice{after: s.next[0]}
	for steps := 1; s.next[0] != 0; steps++ {
		if steps > maxEvents || steps%1024 == 0 && (time.Now().After(end) || len(s.failed) > maxFailed) {
			return linearizability.VerdictUnknown
		}
		now = s.choose(now)
		if now.event != 0 {
			s.do(now.event)
			if !s.failed[s.state] {
				done = append(done, now)
				now = choice{after: s.next[0]}
				continue
			}
			s.undo(now.event)
		}
		for now.event == 0 || now.forced { // go back to the last choice
			s.failed[s.state] = true
			if len(done) == 0 {
				return linearizability.VerdictViolation
			}
			now = done[len(done)-1]
			done = done[:len(done)-1]
			s.undo(now.event)
		}
	}
	return linearizability.VerdictOK
}

// choice is an event that was chosen, and what else to try instead.
type choice struct {
	event  int32
	forced bool  // whether no other event needs to be tried
	first  int32 // the event that was tried first
	after  int32 // where the list of the other ones continues
	tried  int32 // how many events before that place are not blocked
}

// The events of the node n are 2n+2, its start, and 2n+3, its commit. Event 0 is both ends
// of the list of events. Of a helper node, the first event continues a commit, the
// second one a start.

// after calls a function for each event that must come after another.
func (s *scheduler) after(event int32, visit func(later int32)) {
	node, second := event/2-1, event&1
	if s.split && node < s.transactions && second == 0 {
		visit(event + 1)
	}
	for _, e := range s.out(node) {
		switch {
		case !s.split:
			visit(2*e.to + 2)
		case e.kind == pass:
			visit(2*e.to + 2 + second)
		case e.kind == rw && second == 0:
			visit(2*e.to + 3)
		case e.kind != rw && second == 1:
			visit(2*e.to + 2)
		}
	}
}

func (s *scheduler) prepare() {
	events := 2*s.nodes + 2
	s.access = make([]access, len(s.h))
	s.blocked = make([]int32, events)
	s.next = make([]int32, events)
	s.previous = make([]int32, events)
	s.current = slices.Clone(s.initial)
	s.writers = make([]int32, len(s.initial))
	s.locked = make([]bool, len(s.initial))
	s.waiting = make([]int32, len(s.versions))
	for _, observation := range s.observations {
		s.access[observation.reader].reads = append(s.access[observation.reader].reads, observation.version)
		s.waiting[observation.version]++
	}
	for i, v := range s.versions {
		if v.writer != none && v.last && s.committed[v.writer] {
			s.access[v.writer].writes = append(s.access[v.writer].writes, int32(i))
			s.writers[v.key]++
		}
	}
	var free []int32 // events of helper nodes that nothing must precede
	step := int32(2)
	if s.split {
		step = 1
	}
	for event := int32(2); event < events; event += step {
		s.after(event, func(later int32) { s.blocked[later]++ })
	}
	for event := 2*s.transactions + 2; event < events; event += step {
		if s.blocked[event] == 0 {
			free = append(free, event)
		}
	}
	for _, event := range free {
		s.release(event)
	}
	last := int32(0)
	s.ready = 0
	for _, event := range s.byTime() {
		if s.blocked[event] == 0 {
			s.ready++
		}
		s.next[last], s.previous[event] = event, last
		last = event
	}
}

// byTime returns the events of the committed transactions in the order in which they are
// tried. The nearer it is to a right order, the shorter is the search.
func (s *scheduler) byTime() []int32 {
	var all []int32
	for t := range s.h {
		if s.committed[t] {
			all = append(all, int32(2*t+2))
			if s.split {
				all = append(all, int32(2*t+3))
			}
		}
	}
	at := func(event int32) int64 {
		t := &s.h[event/2-1]
		if t.Outcome == linearizability.OutcomeOK && (event&1 == 1 || !s.split) {
			return t.Return
		}
		return t.Call
	}
	slices.SortStableFunc(all, func(a, b int32) int { return cmp.Compare(at(a), at(b)) })
	return all
}

// choose returns the next event to try after a choice that failed, or at first an event
// that can't hinder others. If there is none nearby, it prefers one that doesn't overtake
// another writer of the same key.
func (s *scheduler) choose(c choice) choice {
	if c.first != 0 {
		for c.tried < s.ready && c.after != 0 { // The rest of the list is blocked, and may be long.
			c.event = c.after
			c.after = s.next[c.after]
			if s.blocked[c.event] == 0 {
				c.tried++
				if c.event != c.first && s.fits(c.event) {
					return c
				}
			}
		}
		c.event = 0
		return c
	}
	s.scans++
	overtakes, ready := true, s.ready
	for e, seen := c.after, 0; e != 0 && ready > 0 && (c.event == 0 || seen < maxAhead); e, seen = s.next[e], seen+1 {
		late := false
		for _, v := range s.access[e/2-1].writes {
			late = late || s.passed[s.versions[v].key] == s.scans
			s.passed[s.versions[v].key] = s.scans
		}
		if s.blocked[e] > 0 {
			continue
		}
		ready--
		if !s.fits(e) {
			continue
		}
		if s.isHarmless(e) {
			return choice{event: e, forced: true}
		}
		if c.event == 0 || overtakes && !late {
			c.event, overtakes = e, late
		}
	}
	c.first = c.event
	return c
}

func (s *scheduler) isHelper(event int32) bool { return event >= 2*s.transactions+2 }
func (s *scheduler) starts(event int32) bool   { return event&1 == 0 }
func (s *scheduler) commits(event int32) bool  { return event&1 == 1 || !s.split }

// fits reports whether a transaction reads the current versions, and whether no other
// transaction still has to read those that it replaces.
func (s *scheduler) fits(event int32) bool {
	a := &s.access[event/2-1]
	if s.starts(event) {
		for _, v := range a.reads {
			if s.current[s.versions[v].key] != v {
				return false
			}
		}
	}
	for _, v := range a.writes {
		k := s.versions[v].key
		if s.starts(event) && s.locked[k] {
			return false
		}
		if s.commits(event) {
			others := s.waiting[s.current[k]]
			if s.starts(event) && slices.Contains(a.reads, s.current[k]) {
				others--
			}
			if others > 0 {
				return false
			}
		}
	}
	return true
}

// isHarmless reports whether an event that fits can be the next one in every order that
// continues the events so far.
func (s *scheduler) isHarmless(event int32) bool {
	if !s.starts(event) {
		return true
	}
	a := &s.access[event/2-1]
	for _, v := range a.writes {
		k := s.versions[v].key
		if s.writers[k] > 1 && !slices.Contains(a.reads, s.current[k]) {
			return false
		}
	}
	return true
}

func (s *scheduler) do(event int32) {
	a := &s.access[event/2-1]
	if s.starts(event) {
		for _, v := range a.reads {
			s.waiting[v]--
		}
		for _, v := range a.writes {
			s.writers[s.versions[v].key]--
			s.locked[s.versions[v].key] = true
		}
	}
	if s.commits(event) {
		for _, v := range a.writes {
			k := s.versions[v].key
			s.replaced = append(s.replaced, s.current[k])
			s.state ^= mix(^uint64(s.current[k])) ^ mix(^uint64(v))
			s.current[k], s.locked[k] = v, false
		}
	}
	s.state ^= mix(uint64(event))
	s.next[s.previous[event]], s.previous[s.next[event]] = s.next[event], s.previous[event]
	s.ready--
	s.release(event)
}

// undo is the reverse of do, for the last event.
func (s *scheduler) undo(event int32) {
	s.retract(event)
	s.ready++
	s.next[s.previous[event]], s.previous[s.next[event]] = event, event
	s.state ^= mix(uint64(event))
	a := &s.access[event/2-1]
	if s.commits(event) {
		for _, v := range slices.Backward(a.writes) {
			k := s.versions[v].key
			before := s.replaced[len(s.replaced)-1]
			s.replaced = s.replaced[:len(s.replaced)-1]
			s.state ^= mix(^uint64(before)) ^ mix(^uint64(v))
			s.current[k], s.locked[k] = before, true
		}
	}
	if s.starts(event) {
		for _, v := range a.reads {
			s.waiting[v]++
		}
		for _, v := range a.writes {
			s.writers[s.versions[v].key]++
			s.locked[s.versions[v].key] = false
		}
	}
}

// release lets the events happen that only waited for this one. Those of helper nodes
// happen at once.
func (s *scheduler) release(event int32) {
	for work := []int32{event}; len(work) > 0; {
		event, work = work[len(work)-1], work[:len(work)-1]
		s.after(event, func(later int32) {
			s.blocked[later]--
			switch {
			case s.blocked[later] > 0:
			case s.isHelper(later):
				work = append(work, later)
			default:
				s.ready++
			}
		})
	}
}

func (s *scheduler) retract(event int32) {
	for work := []int32{event}; len(work) > 0; {
		event, work = work[len(work)-1], work[:len(work)-1]
		s.after(event, func(later int32) {
			s.blocked[later]++
			switch {
			case s.blocked[later] > 1:
			case s.isHelper(later):
				work = append(work, later)
			default:
				s.ready--
			}
		})
	}
}

// mix scatters the bits of a number, like SplitMix64.
func mix(n uint64) uint64 {
	n += 0x9e3779b97f4a7c15
	n = (n ^ n>>30) * 0xbf58476d1ce4e5b9
	n = (n ^ n>>27) * 0x94d049bb133111eb
	return n ^ n>>31
}

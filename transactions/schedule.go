package transactions

import (
	"cmp"
	"slices"
	"time"

	"quorumlab/linearizability"
)

// scheduler searches for an order of the transactions that explains their reads. It is needed when
// the reads do not determine the order of all versions.
//
// Under snapshot isolation, each transaction has two events: a start, at which it reads, and a
// commit, at which it writes. Transactions that write the same key must not overlap. Under
// serializability, the start and the commit are a single event.
//
// Two rules prune the search. First, a version cannot be overwritten until all of its readers have
// started. Second, an event that cannot block any other event is scheduled immediately, so the
// search branches only on transactions that write a key without reading it first.
type scheduler struct {
	*index
	*graph
	split    bool     // whether start and commit are separate events
	access   []access // indexed by transaction
	blocked  []int32  // for each event, the number of predecessors not yet scheduled
	current  []int32  // current version of each key
	waiting  []int32  // for each version, the number of readers that have not started
	writers  []int32  // for each key, the number of writers that have not started
	locked   []bool   // for each key, whether a writer has started but not committed
	next     []int32  // forward links in the list of unscheduled events, in the order they are tried
	previous []int32  // backward links in the same list
	replaced []int32  // stack of overwritten versions, used for backtracking
	// passed holds, for each key, the number of the last scan of the unscheduled events that
	// encountered a writer of that key.
	passed []int
	scans  int
	ready  int32  // number of unscheduled events that are not blocked
	state  uint64 // hash of the scheduled events and the current versions
	failed map[uint64]bool
}

// access lists the versions that one transaction reads and writes.
type access struct{ reads, writes []int32 }

const (
	maxFailed = 5_000_000 // maximum number of memoised dead ends, which bounds memory use
	maxAhead  = 256       // how far to look ahead for an event that can be scheduled without ruling out any valid order
)

// schedule searches for a valid order of the transactions. It returns VerdictUnknown if it exceeds
// maxEvents steps, the deadline or the memory limit.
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
		for now.event == 0 || now.forced { // backtrack to the last real choice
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

// choice records the event chosen at one step of the search, and where to resume looking for
// alternatives.
type choice struct {
	event  int32
	forced bool  // whether scheduling this event cannot rule out a valid order, so that no alternatives need to be tried
	first  int32 // the event that was tried first
	after  int32 // position in the event list at which to resume the scan
	tried  int32 // number of unblocked events already scanned
}

// Graph node n has two scheduling events: 2n+2 is the transaction's start, and 2n+3 is its commit.
// Event 0 is the sentinel at both ends of the event list. A helper node, which only relays
// dependencies between transactions, uses its first event for dependencies on a commit, and its
// second for dependencies on a start.

// after calls visit for each event that directly depends on the given event.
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
	var free []int32 // helper node events that have no predecessors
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

// byTime returns the events of the committed transactions in time order, which is the order in
// which the search tries them. The closer this is to a valid order, the faster the search.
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

// choose returns the next transaction start or commit to try at this step of the search, or a
// choice whose event is 0 if none remains. On the first attempt, it looks for an event that cannot
// block any other. If there is no such event nearby, it prefers an event that does not jump ahead
// of an earlier writer of the same key.
func (s *scheduler) choose(c choice) choice {
	if c.first != 0 {
		// stop after the last unblocked event, since the rest of the list may be long
		for c.tried < s.ready && c.after != 0 {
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

// fits reports whether event can be scheduled next. Its transaction must read only current
// versions, must not overlap another writer of the same key, and must not overwrite a version that
// another transaction has yet to read.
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

// isHarmless reports whether scheduling event next cannot rule out any valid order. The event must
// already satisfy fits.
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

// undo reverses do. The event must be the most recently scheduled event.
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

// release unblocks the starts and commits that were waiting for the given event. It follows
// dependencies through the graph's helper nodes immediately, since those nodes are not transactions
// and need no scheduling.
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

// mix hashes n with the SplitMix64 mixing function.
func mix(n uint64) uint64 {
	n += 0x9e3779b97f4a7c15
	n = (n ^ n>>30) * 0xbf58476d1ce4e5b9
	n = (n ^ n>>27) * 0x94d049bb133111eb
	return n ^ n>>31
}

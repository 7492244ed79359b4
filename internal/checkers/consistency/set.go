package consistency

import (
	"math"
	"slices"

	"quorumlab/linearizability"
)

// SetOperation is an addition to a grow-only set, or a read of the whole set.
type SetOperation struct {
	Operation
	Key      string
	Read     bool
	Element  string   // the element to add
	Elements []string // the elements that a read returned
	// Final marks a read that the workload issued after healing all faults and waiting for the
	// system to converge.
	Final bool
}

// set holds the state for checking one key's set. Unless noted otherwise, operations are identified
// by their indexes in h.
type set struct {
	h        []SetOperation
	reads    []int   // successful reads, sorted by call time
	contents [][]int // for each read, the sorted indexes of the distinct elements that it returned
	elements []element
	repeats  int // number of reads that returned duplicate elements
}

// element tracks the additions and observations of one set element.
type element struct {
	value  string
	first  int // the first addition that did not fail, or none
	failed int // the first addition that failed, or none
	acked  int // the first addition to be acknowledged, or none
	seen   int // the earliest-returning read that contained the element, or none
}

const none = -1

// setsOf splits a history by key. It also reports an anomaly for each element that was read without
// a valid addition.
func setsOf(h []SetOperation, r *Report) (sets []*set) {
	for _, operations := range groupBy(sortedBy(h, func(o *SetOperation) int64 { return o.Call }), func(i int) string { return h[i].Key }) {
		s := &set{h: h}
		s.enter(operations)
		for _, e := range s.elements {
			if e.seen == none {
				continue
			}
			switch read := &h[e.seen]; {
			case e.first == none && e.failed != none:
				r.add("unexpected", []int{e.seen, e.failed}, "The read %s returned %s%s, but the addition of that element %s failed.",
					read.origin(), e.value, inKey(read.Key), h[e.failed].origin()).Element = e.value
			case e.first == none:
				r.add("unexpected", []int{e.seen}, "The read %s returned %s%s, but no operation added it.", read.origin(), e.value, inKey(read.Key)).Element = e.value
			case read.Return < h[e.first].Call:
				r.add("future-read", []int{e.seen, e.first}, "The read %s returned %s%s before the addition %s was called.",
					read.origin(), e.value, inKey(read.Key), h[e.first].origin()).Element = e.value
			}
		}
		sets = append(sets, s)
	}
	return sets
}

// enter indexes the given operations, which must be sorted by call time.
func (s *set) enter(operations []int) {
	numbers := make(map[string]int)
	number := func(value string) int {
		n, known := numbers[value]
		if !known {
			n, numbers[value] = len(s.elements), len(s.elements)
			s.elements = append(s.elements, element{value, none, none, none, none})
		}
		return n
	}
	keepEarlier := func(known *int, i int) {
		if *known == none || s.h[i].Return < s.h[*known].Return {
			*known = i
		}
	}
	for _, i := range operations {
		switch o := &s.h[i]; {
		case o.Read && o.ok():
			content := make([]int, len(o.Elements))
			for j, value := range o.Elements {
				content[j] = number(value)
				keepEarlier(&s.elements[content[j]].seen, i)
			}
			slices.Sort(content)
			content = slices.Compact(content)
			if len(content) < len(o.Elements) {
				s.repeats++
			}
			s.reads, s.contents = append(s.reads, i), append(s.contents, content)
		case !o.Read && o.failed():
			n := number(o.Element)
			if s.elements[n].failed == none {
				s.elements[n].failed = i
			}
		case !o.Read:
			n := number(o.Element)
			e := &s.elements[n]
			if e.first == none {
				e.first = i
			}
			if o.ok() {
				keepEarlier(&e.acked, i)
			}
		}
	}
}

// has reports whether the read at the given index in s.reads returned the given element.
func (s *set) has(index, element int) bool {
	_, found := slices.BinarySearch(s.contents[index], element)
	return found
}

// known returns the earliest acknowledgement or read that proves that e is in the set, or none.
func (s *set) known(e *element) int {
	if e.acked == none || e.seen != none && s.h[e.seen].Return < s.h[e.acked].Return {
		return e.seen
	}
	return e.acked
}

// proof returns a clause that explains how operation i proves that an element is in the set.
func (s *set) proof(i int) string {
	if s.h[i].Read {
		return "the read " + s.h[i].origin() + " had already returned it"
	}
	return "the addition " + s.h[i].origin() + " had already been acknowledged"
}

// lastReads returns, for each element, the indexes in s.reads of the last read that contained it
// and the last read that did not, or none. It runs in time proportional to the total size of the
// reads.
func (s *set) lastReads() (with, without []int) {
	with, without = slices.Repeat([]int{none}, len(s.elements)), slices.Repeat([]int{none}, len(s.elements))
	always := make([]int, len(s.elements)) // elements present in every read processed so far
	for n := range always {
		always[n] = n
	}
	for index, content := range slices.Backward(s.contents) {
		for _, n := range content {
			with[n] = max(with[n], index)
		}
		always = slices.DeleteFunc(always, func(n int) bool {
			if with[n] == index || s.has(index, n) {
				return false
			}
			without[n] = index
			return true
		})
	}
	return with, without
}

// lastOfClients returns the index in s.reads of each client's last read, omitting reads that do not
// satisfy fits.
func (s *set) lastOfClients(fits func(*SetOperation) bool) (indexes []int) {
	later := make(map[string]bool)
	for index, i := range slices.Backward(s.reads) {
		if o := &s.h[i]; fits(o) && !later[o.Client] {
			indexes = append(indexes, index)
		}
		later[s.h[i].Client] = true
	}
	return indexes
}

// EventualSet checks that an eventually consistent, grow-only set never loses or invents an
// element. Reads may be stale.
//
// An element is known once it has been acknowledged or read. As in Jepsen's set-full checker, the
// element is lost if it was known before the last read was called but is missing from that read.
// Unlike Jepsen, EventualSet also requires the element in every client's final read, so that an
// up-to-date server cannot mask a server that never receives the element.
func EventualSet(h []SetOperation) Report {
	r := Report{Verdict: linearizability.VerdictOK}
	stale, unread, repeats, behind := 0, 0, 0, 0
	marked, lastAddition := false, int64(math.MinInt64)
	for i := range h {
		marked = marked || h[i].Final
		if !h[i].Read {
			lastAddition = max(lastAddition, h[i].Call)
		}
	}
	for _, s := range setsOf(h, &r) {
		repeats += s.repeats
		with, without := s.lastReads()
		// Each client's final read should reflect the converged set. If no read is marked Final,
		// use the client's last read, provided that it was called after all additions.
		finals := s.lastOfClients(func(o *SetOperation) bool { return o.Final || !marked && o.Call > lastAddition })
		for n := range s.elements {
			e := &s.elements[n]
			known := s.known(e)
			if known == none || e.first == none {
				continue
			}
			callOf := func(index int) int64 {
				if index == none {
					return math.MinInt64
				}
				return h[s.reads[index]].Call
			}
			since, missed := h[known].Return, callOf(without[n])
			lost, which := none, "last"
			if missed > since && missed > callOf(with[n]) {
				lost = without[n]
			} else if i := slices.IndexFunc(finals, func(index int) bool { return callOf(index) > since && !s.has(index, n) }); i >= 0 && marked {
				lost, which = finals[i], "final"
			} else if i >= 0 {
				behind++
			}
			switch {
			case lost != none:
				r.add("lost", []int{known, s.reads[lost]}, "The %s read %s did not return %s%s, although %s.",
					which, h[s.reads[lost]].origin(), e.value, inKey(h[known].Key), s.proof(known)).Element = e.value
			case e.seen == none:
				unread++
			case missed > since:
				stale++
				r.StableLatencies = append(r.StableLatencies, missed-since)
			default:
				r.StableLatencies = append(r.StableLatencies, 0)
			}
		}
	}
	slices.Sort(r.StableLatencies)
	r.Counts = []Count{{"stable", len(r.StableLatencies)}, {"stale", stale}, {"never-read", unread}, {"reads with repetitions", repeats}}
	switch {
	case len(r.StableLatencies) == 0:
		r.undecided("no read returned any of the added elements")
	case unread > 0 && marked:
		r.undecided("no final read completed after %d of the acknowledged additions", unread)
	case unread > 0:
		r.qualify(sprintCount(unread, "element was", "elements were") + " acknowledged, but the set was not read afterwards")
	}
	if behind > 0 {
		r.qualify("no read is marked as final, and " + sprintCount(behind, "element is", "elements are") + " missing from a client's last read")
	}
	qualifyFinalReads(&r, h, func(o *SetOperation) bool { return o.Read && o.Final && !o.ok() })
	return r
}

package promise

import (
	"cmp"
	"math"
	"slices"

	"quorumlab/linearizability"
)

// LinearizableSet checks that a set that only grows is linearizable, with reads that return
// all elements at one instant.
//
// Sorted by size, each read must contain the one before it. That fixes the order of all
// operations, except among neighbours whose order doesn't matter: an element is added between
// the last read without it and the first read with it. The history is linearizable if nothing
// in this order returned before something earlier was called. Of several additions of an
// element, the first call and the first acknowledgement count.
func LinearizableSet(h []SetOperation) Report {
	r := Report{Verdict: linearizability.VerdictOK}
	for _, s := range setsOf(h, &r) {
		if len(r.Anomalies) == 0 {
			s.checkOrder(&r)
		}
	}
	if !slices.ContainsFunc(h, func(o SetOperation) bool { return o.ok() }) {
		r.undecided("no operation was answered")
	}
	return r
}

// checkOrder reports the first contradiction in the order of the reads.
func (s *set) checkOrder(r *Report) {
	h := s.h
	bySize := sortedBy(s.contents, func(content *[]int) int64 { return int64(len(*content)) })
	// missing returns an element that the read at one place has, and the one at another doesn't.
	missing := func(in, notIn int) int {
		if i := slices.IndexFunc(s.contents[in], func(n int) bool { return !s.has(notIn, n) }); i >= 0 {
			return s.contents[in][i]
		}
		return none
	}
	for i := 1; i < len(bySize); i++ {
		if a, b := bySize[i-1], bySize[i]; missing(a, b) != none {
			only, other := s.elements[missing(a, b)].value, s.elements[missing(b, a)].value
			r.add("incompatible-reads", []int{s.reads[a], s.reads[b]}, "The read %s returned %s without %s%s, and the read %s returned %[3]s without %[2]s.",
				h[s.reads[a]].origin(), only, other, inKey(h[s.reads[a]].Key), h[s.reads[b]].origin())
			return
		}
	}
	_, without := s.lastReads()
	for n := range s.elements {
		if known := s.known(&s.elements[n]); known != none && without[n] != none && h[known].Return < h[s.reads[without[n]]].Call {
			read := s.reads[without[n]]
			r.add("stale-read", []int{known, read}, "The read %s did not return %s%s, although %s before.",
				h[read].origin(), s.elements[n].value, inKey(h[read].Key), s.proof(known)).Element = s.elements[n].value
		}
	}
	// What remains is the order of two additions: a read with the later one must have the earlier.
	acknowledged := func(e *element) int64 {
		if e.acked == none {
			return math.MaxInt64
		}
		return h[e.acked].Return
	}
	byAcknowledgement := sortedBy(s.elements, acknowledged)
	for index, content := range s.contents {
		if len(r.Anomalies) > 0 || len(content) == 0 {
			continue
		}
		newest := &s.elements[slices.MaxFunc(content, func(a, b int) int { return cmp.Compare(h[s.elements[a].first].Call, h[s.elements[b].first].Call) })]
		for _, n := range byAcknowledgement {
			if acknowledged(&s.elements[n]) >= h[newest.first].Call {
				break
			}
			if e, read := &s.elements[n], s.reads[index]; !s.has(index, n) {
				r.add("incomplete-read", []int{e.acked, newest.first, read}, "The read %s returned %s without %s%s, although %s before the addition of %[2]s %[6]s was called.",
					h[read].origin(), newest.value, e.value, inKey(h[read].Key), s.proof(e.acked), h[newest.first].origin())
				return
			}
		}
	}
}

package consistency

import (
	"cmp"
	"math"
	"slices"

	"quorumlab/linearizability"
)

// LinearizableSet checks that a grow-only set is linearizable, where each read returns an atomic
// snapshot of all elements.
//
// When the reads are sorted by size, each must be a superset of the previous read. Each element is
// added between the last read without it and the first read with it, which fixes the order of all
// operations, apart from neighbours that commute. The history is linearizable if this order
// respects real time. If an element is added more than once, the earliest call and the earliest
// acknowledgement are used.
func LinearizableSet(h []SetOperation) Report {
	r := Report{Verdict: linearizability.VerdictOK}
	for _, s := range setsOf(h, &r) {
		if len(r.Anomalies) == 0 {
			s.checkOrder(&r)
		}
	}
	if !slices.ContainsFunc(h, func(o SetOperation) bool { return o.ok() }) {
		r.undecided("no operation received a response")
	}
	return r
}

// checkOrder reports an anomaly if the reads cannot be arranged in a valid linearization.
func (s *set) checkOrder(r *Report) {
	h := s.h
	bySize := sortedBy(s.contents, func(content *[]int) int64 { return int64(len(*content)) })
	// missing returns an element that is present in the read at index in but absent from the read
	// at index notIn, or none.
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
			r.add("stale-read", []int{known, read}, "The read %s did not return %s%s, although %s.",
				h[read].origin(), s.elements[n].value, inKey(h[read].Key), s.proof(known)).Element = s.elements[n].value
		}
	}
	// Finally, check the real-time order of additions: a read that contains an element must also
	// contain every element that was acknowledged before that element's addition was called.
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
				r.add("incomplete-read", []int{e.acked, newest.first, read}, "The read %s returned %s without %s%s, although %s when the addition of %[2]s %[6]s was called.",
					h[read].origin(), newest.value, e.value, inKey(h[read].Key), s.proof(e.acked), h[newest.first].origin())
				return
			}
		}
	}
}

package linearizability

import (
	"cmp"
	"fmt"
	"math"
	"slices"
)

// StaleRead describes a read that returned a value that had definitely been overwritten before the
// read was called.
type StaleRead struct {
	// Read is the operation that returned the stale value.
	Read Operation
	// Behind is the number of writes that definitely followed the write of the stale value and were
	// acknowledged before the read was called.
	Behind int
	// Newer is the first of the writes counted in Behind to be acknowledged.
	Newer Operation
	// Late is the time from the acknowledgement of Newer to the call of Read, up to a maximum of
	// math.MaxInt64.
	Late int64
}

// String returns a one-line description of the read and how stale it is.
func (s StaleRead) String() string { return s.text(Report{}) }

// text is like String, but uses the client names and time labels from r.
func (s StaleRead) text(r Report) string {
	writes := "writes"
	if s.Behind == 1 {
		writes = "write"
	}
	return fmt.Sprintf("%s, called at %s, is %d %s behind: %v was acknowledged at %s",
		s.Read.textFor(r.Client(s.Read.Client)), r.Time(s.Read.Call), s.Behind, writes, s.Newer.Input, r.Time(s.Newer.Return))
}

// StaleReads returns the stale reads in a history of Read, Write and CompareAndSwap operations,
// sorted by call time. It runs in O(n log n) time. Like [Check], it returns an error if the history
// is invalid.
//
// One write definitely follows another if it was called after the other returned, and the initial
// value precedes all writes. If a value was written more than once, StaleReads uses the write that
// makes the read least stale. A value written with an unknown outcome is never considered stale. A
// read of a value that was never written is incorrect, but is not reported as stale.
//
// A history can violate linearizability without any stale read, for example if two reads disagree
// about the order of two writes.
func StaleReads(h History) ([]StaleRead, error) {
	m := KeyValue()
	if err := m.checkArguments(h, 0); err != nil {
		return nil, err
	}
	var stale []StaleRead
	for _, p := range m.parts(h) {
		stale = append(stale, p.staleReads()...)
	}
	slices.SortStableFunc(stale, func(a, b StaleRead) int { return cmp.Compare(a.Read.Call, b.Read.Call) })
	return stale, nil
}

// query describes the writes that make one read stale: those that were called later than
// query.after and returned earlier than query.before.
type query struct {
	read          int32
	after, before int64
	initial       bool // the read returned the initial value, which even precedes writes called at math.MinInt64
}

// writer holds the call and return times of a write. After writersOf.prepare, end is the latest
// return time among this write and all writes of the value that were called earlier.
type writer struct{ call, end int64 }

// writersOf lists the writes of a single value.
type writersOf []writer

// prepare sorts the writes by call time and replaces each end time with the running maximum.
func (w writersOf) prepare() {
	slices.SortFunc(w, func(a, b writer) int { return cmp.Compare(a.call, b.call) })
	for i := 1; i < len(w); i++ {
		w[i].end = max(w[i].end, w[i-1].end)
	}
}

// latest returns the latest return time among the writes called at or before the given time. If
// there is no such write, it returns math.MinInt64, which represents the initial value, and false.
func (w writersOf) latest(by int64) (end int64, any bool) {
	n, _ := slices.BinarySearchFunc(w, by, func(w writer, by int64) int {
		if w.call <= by {
			return -1
		}
		return 1
	})
	if n == 0 {
		return math.MinInt64, false
	}
	return w[n-1].end, true
}

func (p objectHistory) staleReads() []StaleRead {
	writers := make(map[any]writersOf)
	var writes []int32 // successful writes
	for i := range p.len() {
		op := p.at(i)
		value, isWrite := written(op)
		if !isWrite || op.Outcome == OutcomeFailed {
			continue
		}
		writers[mapKey(value)] = append(writers[mapKey(value)], writer{op.Call, p.when(i).end()})
		if op.Outcome == OutcomeOK {
			writes = append(writes, i)
		}
	}
	for _, of := range writers {
		of.prepare()
	}
	var queries []query
	for i := range p.len() {
		op := p.at(i)
		if _, isRead := op.Input.(Read); !isRead || op.Outcome != OutcomeOK {
			continue
		}
		after, wasWritten := writers[mapKey(op.Output)].latest(op.Return)
		initial := !wasWritten && op.Output == nil
		known := wasWritten || initial
		if known && after < op.Call {
			queries = append(queries, query{i, after, op.Call, initial})
		}
	}
	return p.evaluateQueries(queries, writes)
}

// evaluateQueries counts, for each read, the writes that definitely overwrote its value before the
// read was called, and returns the reads for which there are any. It processes the reads in time
// order, adding writes to a Fenwick tree as they return, and also identifies the first overwriting
// write to return.
func (p objectHistory) evaluateQueries(queries []query, writes []int32) []StaleRead {
	slices.SortFunc(writes, func(a, b int32) int { return cmp.Compare(p.when(a).Return, p.when(b).Return) })
	slices.SortFunc(queries, func(a, b query) int { return cmp.Compare(a.before, b.before) })
	calls := make([]int64, len(writes))
	for k, i := range writes {
		calls[k] = p.when(i).Call
	}
	slices.Sort(calls)
	returned := fenwick{make([]int32, len(calls)+1), make([]int32, len(calls)+1)}
	var stale []StaleRead
	next := 0
	for _, q := range queries {
		for next < len(writes) && p.when(writes[next]).Return < q.before {
			rank, _ := slices.BinarySearch(calls, p.when(writes[next]).Call)
			returned.add(len(calls)-rank, int32(next+1))
			next++
		}
		// The Fenwick tree indexes call times in descending order, so a prefix holds the latest
		// calls.
		rank, _ := slices.BinarySearchFunc(calls, q.after, func(call, after int64) int {
			if call <= after && !q.initial {
				return -1
			}
			return 1
		})
		if count, first := returned.upTo(len(calls) - rank); count > 0 {
			newer := p.at(writes[first-1])
			stale = append(stale, StaleRead{p.at(q.read), int(count), newer, elapsed(newer.Return, q.before)})
		}
	}
	return stale
}

// fenwick is a Fenwick tree that computes both the count and the minimum of the entries in a prefix
// (Fenwick, "A New Data Structure for Cumulative Frequency Tables", 1994).
type fenwick struct {
	counts []int32
	firsts []int32 // minimum entry in each node's range, or 0 if the range is empty
}

func (f fenwick) add(place int, number int32) {
	for k := place; k < len(f.counts); k += k & -k {
		f.counts[k]++
		if f.firsts[k] == 0 || number < f.firsts[k] {
			f.firsts[k] = number
		}
	}
}

func (f fenwick) upTo(place int) (count, first int32) {
	for k := place; k > 0; k -= k & -k {
		count += f.counts[k]
		isEarlier := f.firsts[k] != 0 && f.firsts[k] < first // zero marks an empty range
		if first == 0 || isEarlier {
			first = f.firsts[k]
		}
	}
	return count, first
}

package linearizability

import (
	"cmp"
	"fmt"
	"math"
	"slices"
)

// StaleRead is a read of a register or key that returned a value which had certainly
// been overwritten when the read was called.
type StaleRead struct {
	// Read is the operation that returned the old value.
	Read Operation
	// Behind is the number of writes that certainly followed the write of this value
	// and had been acknowledged when the read was called.
	Behind int
	// Newer is the first of these writes to be acknowledged.
	Newer Operation
	// Late is the time between that acknowledgement and the call of the read.
	Late int64
}

// String describes on one line how stale the read is.
func (s StaleRead) String() string { return s.text(Report{}) }

// text describes the read with the names and times of a report.
func (s StaleRead) text(r Report) string {
	writes := "writes"
	if s.Behind == 1 {
		writes = "write"
	}
	return fmt.Sprintf("%s, called at %s, is %d %s behind: %v was acknowledged at %s",
		s.Read.textFor(r.Client(s.Read.Client)), r.Time(s.Read.Call), s.Behind, writes, s.Newer.Input, r.Time(s.Newer.Return))
}

// StaleReads finds the stale reads in a history of Read, Write and CompareAndSwap,
// sorted by call, in O(n log n). A write certainly followed another if it was called
// after the other had returned. The initial value comes before all writes. If a value
// was written more than once, the write that makes the read least stale counts. A write
// with unknown outcome is never known to be old. A read of a value that was never
// written is wrong, but not stale. An error means that the history is invalid, as with
// [Check].
//
// Histories may violate linearizability without a stale read, for example if two reads
// disagree on the order of two writes.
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

// query is a question about a read: how many writes were called after one time and had
// returned before another?
type query struct {
	read          int32
	after, before int64
}

// writer is a write of a value. end is the latest return of this write and of those
// that were called before it.
type writer struct{ call, end int64 }

// writersOf contains the writes of one value.
type writersOf []writer

// prepare sorts the writes by call and sets the latest end so far.
func (w writersOf) prepare() {
	slices.SortFunc(w, func(a, b writer) int { return cmp.Compare(a.call, b.call) })
	for i := 1; i < len(w); i++ {
		w[i].end = max(w[i].end, w[i-1].end)
	}
}

// latest returns the latest end of the writes that were called by a given time. If
// there are none, it returns the end of the initial value.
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

func (p part) staleReads() []StaleRead {
	writers := make(map[any]writersOf)
	var writes []int32 // acknowledged ones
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
		after, known := writers[mapKey(op.Output)].latest(op.Return)
		known = known || op.Output == nil
		if known && after < op.Call {
			queries = append(queries, query{i, after, op.Call})
		}
	}
	return p.evaluateQueries(queries, writes)
}

// evaluateQueries goes through the events in the order of time. Of the writes that have returned
// so far, it counts those that were called after a given time, and finds the first of
// them to return.
func (p part) evaluateQueries(queries []query, writes []int32) []StaleRead {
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
		// Calls are counted from the end.
		rank, _ := slices.BinarySearchFunc(calls, q.after, func(call, after int64) int {
			if call <= after {
				return -1
			}
			return 1
		})
		if count, first := returned.upTo(len(calls) - rank); count > 0 {
			newer := p.at(writes[first-1])
			stale = append(stale, StaleRead{p.at(q.read), int(count), newer, q.before - newer.Return})
		}
	}
	return stale
}

// fenwick returns the count and the smallest number of the entries up to a place
// (Fenwick, "A New Data Structure for Cumulative Frequency Tables", 1994).
type fenwick struct {
	counts []int32
	firsts []int32 // the smallest number, or 0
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
		if first == 0 || f.firsts[k] != 0 && f.firsts[k] < first {
			first = f.firsts[k]
		}
	}
	return count, first
}

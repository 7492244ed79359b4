package consistency

import (
	"maps"
	"slices"

	"quorumlab/linearizability"
)

// LogOperation is an operation on a set of Kafka-style logs: a send, a poll, a transaction that
// combines sends and polls, or a change to the client's assigned keys.
type LogOperation struct {
	Operation
	Sends []Record
	Polls []Record // records that the operation polled, in the order returned
	// Polled reports whether the operation included a poll, even if the poll returned no records.
	Polled bool
	// From maps keys to the start offsets that the poll explicitly requested. For other keys, the
	// poll continues from the client's current position.
	From map[string]int64
	// Move, if non-zero, specifies how the client's assignment changes to Keys.
	Move Move
	Keys []string
	// Rebalanced reports whether the service reassigned the client's keys during the operation.
	Rebalanced bool
}

// Record is a value in the log identified by Key.
type Record struct {
	Key    string
	Offset int64 // NoOffset if unknown
	Value  string
}

// NoOffset is the Offset of a sent record whose offset the client never learned.
const NoOffset = -1

// Move is a kind of change to the set of keys that a client consumes.
type Move uint8

const (
	// Assign assigns keys to the client, which keeps its position in any key that it was already
	// assigned.
	Assign Move = iota + 1
	// Rewind assigns keys to the client and seeks to the start of each, as a workload does before
	// its final polls.
	Rewind
	// Subscribe lets the service choose the client's keys and positions, and change them at any
	// time.
	Subscribe
)

// Kafka checks a history of Kafka-style logs, in which offsets may have gaps and polls may be
// stale. Anomalies are named as in Jepsen's Kafka workload. Each offset must hold one value, and a
// value may appear at no more offsets than the number of times it was sent. Polls may return only
// values from sends that did not fail. Each producer's offsets must increase, and each consumer
// must receive a key's records in order, without skipping any.
//
// An acknowledged record is lost if no poll returned it although some poll returned a higher
// offset. A record that is missing from the end of a log is an anomaly only if a consumer rewound
// after the record was acknowledged, and then polled until no records remained.
func Kafka(h []LogOperation) Report {
	l := logs{
		h: h, report: Report{Verdict: linearizability.VerdictOK}, order: sortedBy(h, func(o *LogOperation) int64 { return o.Call }),
		values: make(map[message]*value), cells: make(map[string]map[int64]sighting), offsets: make(map[string][]int64), highest: make(map[string]sighting),
	}
	l.enterSends()
	l.checkPolledValues()
	l.checkOffsets()
	ends := l.checkClients()
	l.checkLosses(ends)
	l.checkCycles()
	if !slices.ContainsFunc(h, func(o LogOperation) bool { return o.ok() && len(o.Sends)+len(o.Polls) > 0 }) {
		l.report.undecided("no send was acknowledged, and no poll returned a record")
	}
	return l.report
}

// logs holds the state of the [Kafka] checker. Operations are identified by their indexes in h.
type logs struct {
	h       []LogOperation
	order   []int // all operations, sorted by call time
	report  Report
	values  map[message]*value
	cells   map[string]map[int64]sighting // the record first observed at each key and offset
	offsets map[string][]int64            // for each key, the sorted offsets known to hold a record
	// for each key, the highest record that a poll reached without requesting an offset
	highest map[string]sighting
}

// message identifies a value sent to a particular key.
type message struct{ key, value string }

// value holds the sends and observations of one message.
type value struct {
	sends      []int // sends that did not fail
	failedSend int   // a send that failed, or none
	polled     bool
	offsets    []sighting // one observation for each distinct offset at which the message appears, up to the first duplicate
}

// sighting is a record together with an operation that observed it.
type sighting struct {
	Record
	by int
}

func (l *logs) value(r Record) *value {
	v := l.values[message{r.Key, r.Value}]
	if v == nil {
		v = &value{failedSend: none}
		l.values[message{r.Key, r.Value}] = v
	}
	return v
}

func (l *logs) enterSends() {
	for _, i := range l.order {
		for _, r := range l.h[i].Sends {
			if v := l.value(r); l.h[i].failed() {
				v.failedSend = i
			} else {
				v.sends = append(v.sends, i)
			}
		}
	}
}

// checkPolledValues checks that every polled value had been sent by an operation that did not fail.
func (l *logs) checkPolledValues() {
	for _, i := range l.order {
		o := &l.h[i]
		for _, r := range o.Polls {
			v := l.value(r)
			v.polled = v.polled || o.ok()
			switch {
			case len(v.sends) == 0 && v.failedSend == none:
				l.report.add("unexpected", []int{i}, "The poll %s returned %s%s, but no operation sent it.", o.origin(), r.Value, inKey(r.Key))
			case len(v.sends) == 0:
				l.report.add("aborted-read", []int{v.failedSend, i}, "The poll %s returned %s%s, but the send %s failed.", o.origin(), r.Value, inKey(r.Key), l.h[v.failedSend].origin())
			case o.end() < l.h[v.sends[0]].Call:
				l.report.add("future-read", []int{i, v.sends[0]}, "The poll %s returned %s%s before the send %s was called.", o.origin(), r.Value, inKey(r.Key), l.h[v.sends[0]].origin())
			case len(v.sends) == 1 && v.sends[0] == i:
				l.report.add("precommitted-read", []int{i}, "The transaction %s polled %s%s, which it had sent itself and not yet committed.", o.origin(), r.Value, inKey(r.Key))
			}
		}
	}
}

// committed reports whether o's sends definitely took effect. A transaction with an unknown outcome
// is considered committed if a poll returned a value that only it sent.
func (l *logs) committed(o *LogOperation) bool {
	return o.ok() || !o.failed() && slices.ContainsFunc(o.Sends, func(r Record) bool { return l.value(r).polled && len(l.value(r).sends) == 1 })
}

// checkOffsets checks that all operations agree on which value is at each offset.
func (l *logs) checkOffsets() {
	sent := make(map[Record]int) // two sends of the same value must still receive different offsets
	for _, i := range l.order {
		o := &l.h[i]
		if l.committed(o) {
			for _, r := range o.Sends {
				if before, twice := sent[r]; twice && r.Offset != NoOffset {
					l.report.add("inconsistent-offsets", []int{before, i}, "The send %s and the send %s were both assigned offset %d%s.", l.h[before].origin(), o.origin(), r.Offset, inKey(r.Key))
				}
				sent[r] = i
				l.enter(sighting{r, i})
			}
		}
		for _, r := range o.Polls {
			l.enter(sighting{r, i})
			if _, explicit := o.From[r.Key]; !explicit && o.ok() && r.Offset >= l.highest[r.Key].Offset {
				l.highest[r.Key] = sighting{r, i}
			}
		}
	}
	for key, cells := range l.cells {
		l.offsets[key] = slices.Sorted(maps.Keys(cells))
	}
}

// enter records that an operation observed a value at some offset. It reports an anomaly if a
// different value was seen at that offset, or if the value appears at more offsets than the number
// of times it was sent.
func (l *logs) enter(s sighting) {
	if s.Offset == NoOffset {
		return
	}
	if l.cells[s.Key] == nil {
		l.cells[s.Key] = make(map[int64]sighting)
	}
	before, known := l.cells[s.Key][s.Offset]
	switch {
	case !known:
		l.cells[s.Key][s.Offset] = s
	case before.Value == s.Value:
		return
	default:
		l.report.add("inconsistent-offsets", []int{before.by, s.by}, "Offset %d%s holds %s according to the operation %s, but %s according to the operation %s.",
			s.Offset, inKey(s.Key), before.Value, l.h[before.by].origin(), s.Value, l.h[s.by].origin())
	}
	v := l.value(s.Record)
	allowed := max(len(v.sends), 1)
	if len(v.offsets) > allowed || known && slices.ContainsFunc(v.offsets, func(p sighting) bool { return p.Offset == s.Offset }) {
		return
	}
	v.offsets = append(v.offsets, s)
	if len(v.offsets) > allowed {
		first := v.offsets[0]
		l.report.add("duplicate", []int{first.by, s.by}, "The value %s%s appears more often than it was sent: at offset %d according to the operation %s, and at offset %d according to the operation %s.",
			s.Value, inKey(s.Key), first.Offset, l.h[first.by].origin(), s.Offset, l.h[s.by].origin())
	}
}

// checkLosses reports committed records that no poll returned.
func (l *logs) checkLosses(ends map[string]logEnd) {
	polled := make(map[Record]bool)
	for i := range l.h {
		for _, r := range l.h[i].Polls {
			polled[r] = polled[r] || l.h[i].ok()
		}
	}
	acknowledged, unseen, awaited := 0, 0, 0
	for _, i := range l.order {
		o := &l.h[i]
		if !l.committed(o) {
			continue
		}
		for _, r := range o.Sends {
			acknowledged++
			highest, end := l.highest[r.Key], ends[r.Key]
			switch {
			case polled[r] || r.Offset == NoOffset && l.value(r).polled:
			case r.Offset != NoOffset && r.Offset < highest.Offset:
				l.report.add("lost-write", []int{i, highest.by}, "The send %s stored %s at offset %d%s, but no poll returned that record, although the poll %s returned the higher offset %d.",
					o.origin(), r.Value, r.Offset, inKey(r.Key), l.h[highest.by].origin(), highest.Offset)
			case end.reached && l.h[end.rewind].Call > o.end():
				l.report.add("unseen", []int{i, end.rewind, end.poll}, "The send %s of %s%s was acknowledged, but no poll returned that record. A consumer later rewound to the start of the log, and the last poll %s returned no more records.",
					o.origin(), r.Value, inKey(r.Key), l.h[end.poll].origin())
			case end.tried && l.h[end.rewind].Call > o.end():
				awaited++
			default:
				unseen++
			}
		}
	}
	l.report.Counts = []Count{{"sent", acknowledged}, {"not polled yet", unseen + awaited}}
	if unseen > 0 {
		l.report.Unexamined = "no poll reached " + sprintCount(unseen, "acknowledged record", "acknowledged records")
	}
	if awaited > 0 {
		l.report.undecided("the final polls ended before they reached %s", sprintCount(awaited, "acknowledged record", "acknowledged records"))
	}
}

// checkCycles detects cycles of transactions that polled each other's records, which is Adya's G1c
// anomaly.
func (l *logs) checkCycles() {
	const visiting, done = 1, 2
	states := make([]uint8, len(l.h))
	type frame struct{ operation, next int }
	for _, start := range l.order {
		path := []frame{{start, 0}}
		for len(path) > 0 {
			top := &path[len(path)-1]
			o := &l.h[top.operation]
			if states[top.operation] == done || !o.ok() || len(o.Sends) == 0 || top.next == len(o.Polls) {
				states[top.operation], path = done, path[:len(path)-1]
				continue
			}
			r := o.Polls[top.next]
			states[top.operation], top.next = visiting, top.next+1
			switch sends := l.value(r).sends; {
			case len(sends) != 1 || sends[0] == top.operation:
			case states[sends[0]] == visiting:
				l.report.add("G1c", []int{sends[0], top.operation}, "The transaction %s polled %s%s from the transaction %s, which in turn depends on the first transaction's records.",
					o.origin(), r.Value, inKey(r.Key), l.h[sends[0]].origin())
			default:
				path = append(path, frame{sends[0], 0})
			}
		}
	}
}

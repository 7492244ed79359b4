package promise

import (
	"maps"
	"slices"

	"quorumlab/linearizability"
)

// LogOperation is an operation on logs like the partitions of Kafka: a send, a poll, a
// transaction with several of them, or a change of what its client consumes.
type LogOperation struct {
	Operation
	Sends []Record
	Polls []Record // that it returned, in their order
	// Polled says that it polled, also if there was no record.
	Polled bool
	// From has the offsets at which a poll asked to begin, by key. For other keys, it continues
	// at the position of its client.
	From map[string]int64
	// Move says how the client changes its keys to Keys.
	Move Move
	Keys []string
	// Rebalanced says that the service changed the keys of the client during the operation.
	Rebalanced bool
}

// Record is a value in a log.
type Record struct {
	Key    string
	Offset int64 // or NoOffset
	Value  string
}

// NoOffset is the offset of a send whose client didn't learn it.
const NoOffset = -1

// Move is a change of what a client consumes.
type Move uint8

const (
	// Assign keeps the client's positions in the keys that it already has.
	Assign Move = iota + 1
	// Rewind assigns keys and goes to their beginning, as the final polls of a workload do.
	Rewind
	// Subscribe lets the service choose and change the keys and positions.
	Subscribe
)

// Kafka checks logs whose offsets may have gaps, and whose polls may be stale. The anomalies have
// the names of Jepsen's kafka workload. Each offset has one value, and each value one offset for
// each time that it was sent. Polls return only what was sent and did not fail. The offsets of
// a producer grow. A consumer gets the records of a key in order, and skips none.
//
// An acknowledged record is lost if no poll returned it, but one returned a higher offset. At the
// end of a log, it is an error only if a consumer rewound after the acknowledgement, and polled
// until it got nothing more.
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

// logs is what a history shows about its logs. Its integers are indices of h.
type logs struct {
	h       []LogOperation
	order   []int // sorted by call
	report  Report
	values  map[message]*value
	cells   map[string]map[int64]sighting // by key and offset
	offsets map[string][]int64            // that have a record, sorted
	highest map[string]sighting           // the last record that a consumer reached by itself
}

// message is a value of a key.
type message struct{ key, value string }

// value is what is known about a message.
type value struct {
	sends      []int // that did not fail
	failedSend int   // or none
	polled     bool
	offsets    []sighting // one for each offset, up to one too many
}

// sighting is a record, with an operation that shows it.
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

// checkPolledValues checks that each value had been sent.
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

// committed reports whether the sends of an operation certainly took effect. A transaction
// without an answer did if one of its values was polled.
func (l *logs) committed(o *LogOperation) bool {
	return o.ok() || !o.failed() && slices.ContainsFunc(o.Sends, func(r Record) bool { return l.value(r).polled && len(l.value(r).sends) == 1 })
}

// checkOffsets checks that all operations agree on the records.
func (l *logs) checkOffsets() {
	sent := make(map[Record]int) // Equal values need offsets of their own too.
	for _, i := range l.order {
		o := &l.h[i]
		if l.committed(o) {
			for _, r := range o.Sends {
				if before, twice := sent[r]; twice && r.Offset != NoOffset {
					l.report.add("inconsistent-offsets", []int{before, i}, "The send %s and the one %s both got offset %d%s.", l.h[before].origin(), o.origin(), r.Offset, inKey(r.Key))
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

// enter adds a record to its log.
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
		l.report.add("inconsistent-offsets", []int{before.by, s.by}, "Offset %d%s has the value %s for the operation %s, but %s for the one %s.",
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
		l.report.add("duplicate", []int{first.by, s.by}, "The value %s%s has more offsets than sends: %d for the operation %s, and %d for the one %s.",
			s.Value, inKey(s.Key), first.Offset, l.h[first.by].origin(), s.Offset, l.h[s.by].origin())
	}
}

// checkLosses looks for records that no poll returned.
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
				l.report.add("lost-write", []int{i, highest.by}, "The send %s put %s at offset %d%s, but no poll returned that record. The poll %s returned the higher offset %d.",
					o.origin(), r.Value, r.Offset, inKey(r.Key), l.h[highest.by].origin(), highest.Offset)
			case end.reached && l.h[end.rewind].Call > o.end():
				l.report.add("unseen", []int{i, end.rewind, end.poll}, "The send %s of %s%s was acknowledged, but no poll returned that record. A consumer rewound afterwards, and the last poll %s got no more records.",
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

// checkCycles looks for transactions that polled each other's records (G1c).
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
				l.report.add("G1c", []int{sends[0], top.operation}, "The transaction %s polled %s%s from the one %s, which in turn depends on records of the first.",
					o.origin(), r.Value, inKey(r.Key), l.h[sends[0]].origin())
			default:
				path = append(path, frame{sends[0], 0})
			}
		}
	}
}

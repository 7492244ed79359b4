package mqjudge

import (
	"cmp"
	"maps"
	"slices"

	"quorumlab/linearizability"
	"quorumlab/mq"
)

// In a scenario, a body identifies its message, and a second publish of that body is a retry. A script
// may publish the same text on purpose, so each of its publishes needs a separate trace, unless it follows
// an unconfirmed attempt. A publisher confirm does not contain the message's number, so we infer which
// publish each delivery stems from.

// traceName identifies a message's trace.
type traceName struct {
	queue, value string
	repeat       int // distinguishes the messages with the same value; zero for the first
}

// traceName returns the name of the processed message's trace.
func (w Work) traceName() traceName { return traceName{w.Queue, w.Value, w.repeat} }

// recordPosition identifies a record in a log.
type recordPosition struct {
	log       string
	partition uint32
	offset    uint64
}

// repeats contains the traceName.repeat of publishes, queue messages and log records. The zero value
// assigns one trace to each value.
type repeats struct {
	publishes map[*enqueue]int
	messages  map[queueMessage]int
	records   map[recordPosition]int
	removals  map[traceName]givenUp
}

func (r repeats) ofPublish(e *enqueue) traceName { return traceName{e.queue, e.value, r.publishes[e]} }

// ofDelivery returns the name of a delivery's trace. A dead letter is traced under its original queue.
func (r repeats) ofDelivery(d delivery) traceName {
	return traceName{d.origin, d.value, r.messages[queueMessage{d.origin, d.number}]}
}

func (r repeats) ofRecord(f fetched, record mq.Record) traceName {
	return traceName{f.log, historyValue(record.Body), r.records[recordPosition{f.log, f.partition, record.Offset}]}
}

// repeats tells apart the messages with equal values, if the case allows them.
func (ev *Evidence) repeats() repeats {
	if !ev.RepeatsValues {
		return repeats{}
	}
	r := repeats{make(map[*enqueue]int), make(map[queueMessage]int), make(map[recordPosition]int), make(map[traceName]givenUp)}
	published := make(map[queueValue][]*enqueue)
	for e := range ev.stores() {
		name := queueValue{e.queue, e.value}
		earlier := published[name]
		r.publishes[e] = len(earlier)
		if n := len(earlier); n > 0 && e.retries(earlier[n-1]) {
			r.publishes[e] = r.publishes[earlier[n-1]]
		}
		published[name] = append(earlier, e)
	}
	r.matchMessages(ev, published)
	r.matchRemovals(ev)
	r.matchRecords(ev)
	return r
}

// retries reports whether e repeats the previous publish of its value, because that publish was not confirmed.
func (e *enqueue) retries(previous *enqueue) bool {
	return previous.machine == e.machine && previous.call < e.call && previous.outcome != linearizability.OutcomeOK
}

// matchMessages assigns each delivered or removed message to a publish of its value. A queue numbers its
// messages in the order in which it stores them, so we go backwards through both, and choose the latest
// publish that can have stored the message.
func (r repeats) matchMessages(ev *Evidence, published map[queueValue][]*enqueue) {
	type sighting struct {
		value string
		at    int64
	}
	first := make(map[queueMessage]sighting)
	for name, removed := range ev.Transcript.removedByNumber {
		first[name] = sighting{removed.value, removed.next}
	}
	for _, d := range ev.deliveries {
		name := queueMessage{d.origin, d.number}
		if earlier, found := first[name]; !found || d.end < earlier.at {
			first[name] = sighting{d.value, d.end}
		}
	}
	minNumbers := ev.minNumbers()
	newestFirst := func(a, b queueMessage) int {
		return cmp.Or(cmp.Compare(a.queue, b.queue), cmp.Compare(b.number, a.number))
	}
	for _, name := range slices.SortedFunc(maps.Keys(first), newestFirst) {
		seen := first[name]
		value := queueValue{name.queue, seen.value}
		for i, e := range slices.Backward(published[value]) {
			if e.outcome != linearizability.OutcomeFailed && e.call < seen.at && minNumbers[e] <= name.number {
				r.messages[name] = r.publishes[e]
				published[value] = published[value][:i]
				break
			}
		}
	}
}

// matchRemovals assigns each removal to a trace. A trace with multiple copies, such as a message that
// returned from a retry queue, keeps the removal of its first copy.
func (r repeats) matchRemovals(ev *Evidence) {
	removed := ev.Transcript.removedByNumber
	newestFirst := func(a, b queueMessage) int { return cmp.Compare(b.number, a.number) }
	for _, m := range slices.SortedFunc(maps.Keys(removed), newestFirst) {
		r.removals[traceName{m.queue, removed[m].value, r.messages[m]}] = removed[m].givenUp
	}
}

// minNumbers returns a lower bound on the number of each published message, from the number of
// messages that its queue had certainly stored before it.
func (ev *Evidence) minNumbers() map[*enqueue]uint64 {
	bounds := make(map[*enqueue]uint64)
	confirms := make(map[string][]int64) // sorted logical times, keyed by queue
	for _, e := range ev.enqueues {
		if e.outcome == linearizability.OutcomeOK {
			confirms[e.queue] = append(confirms[e.queue], e.end)
		}
	}
	for _, times := range confirms {
		slices.Sort(times)
	}
	for _, e := range ev.enqueues {
		earlier, _ := slices.BinarySearch(confirms[e.queue], e.call)
		bounds[e] = uint64(earlier + e.position + 1)
	}
	return bounds
}

// matchRecords assigns each fetched record to the append that reported its offset or, failing that, to
// an append of its value whose offset is unknown.
func (r repeats) matchRecords(ev *Evidence) {
	var unplaced []*send
	for _, s := range ev.sends {
		if s.offset >= 0 {
			r.records[recordPosition{s.queue, s.partition, uint64(s.offset)}] = r.publishes[&s.enqueue]
		} else if s.outcome != linearizability.OutcomeFailed {
			unplaced = append(unplaced, s)
		}
	}
	for _, f := range ev.fetches {
		for _, record := range f.Records {
			position := recordPosition{f.log, f.partition, record.Offset}
			if _, known := r.records[position]; known {
				continue
			}
			value := historyValue(record.Body)
			i := slices.IndexFunc(unplaced, func(s *send) bool { return s.queue == f.log && s.partition == f.partition && s.value == value })
			if i >= 0 {
				r.records[position] = r.publishes[&unplaced[i].enqueue]
				unplaced = slices.Delete(unplaced, i, i+1)
			}
		}
	}
}

package mqjudge

import (
	"fmt"
	"slices"

	"quorumlab/linearizability"
)

// logs checks each log for common anomalies and for linearizability. It skips the linearizability
// check if the same record was sent more than once, because the copies cannot be told apart.
func (ck checker) logs() {
	if len(ck.Topology.Logs) == 0 {
		return
	}
	for _, f := range ck.fetches {
		for i, r := range f.Records {
			if r.Offset != f.offset+uint64(i) {
				ck.reportViolation("poll-skip", "C%d fetched %s from offset %d, but received offset %d instead of %d",
					f.machine, partitionKey(f.log, f.partition), f.offset, r.Offset, f.offset+uint64(i))
				return
			}
		}
	}
	check, err := linearizability.CheckLog(ck.logHistory())
	if err != nil {
		ck.reportViolation("History", "%v", err)
		return
	}
	attempts := ck.sendAttempts()
	for _, e := range check.Errors() {
		if e.Name == "duplicate" { // a record that is resent without a sequence number may be stored twice
			e.Operations = slices.DeleteFunc(e.Operations, func(op linearizability.Operation) bool {
				return attempts[linearizability.Message{Key: op.Key, Value: valueOf(op)}] > 1
			})
		}
		if len(e.Operations) > 0 {
			ck.reportViolation(e.Name, "%d operations are affected, such as %v on %s",
				len(e.Operations), blameOperations(e.Operations[0], e.Operations...), e.Operations[0].Key)
		}
	}
	if ck.Drained && check.Unseen > 0 {
		ck.reportViolation("lost-write", "%d acknowledged records are missing from the log, or have offsets beyond its end", check.Unseen)
	}
	for _, n := range attempts {
		if n > 1 {
			return
		}
	}
	ck.linearizable(linearizability.Log(), ck.logAnswers())
}

// valueOf returns the body of the record that op sent or polled.
func valueOf(op linearizability.Operation) string {
	switch in := op.Input.(type) {
	case linearizability.Send:
		return in.Value
	}
	value, _ := op.Output.(string)
	return value
}

func (ck checker) sendAttempts() map[linearizability.Message]int {
	attempts := make(map[linearizability.Message]int)
	for _, s := range ck.sends {
		if s.outcome != linearizability.OutcomeFailed {
			attempts[linearizability.Message{Key: partitionKey(s.queue, s.partition), Value: s.value}]++
		}
	}
	return attempts
}

// logHistory returns the history for CheckLog. It omits unread records that retention may have
// deleted. A reader that seeks to a different offset is treated as a new client.
func (ck checker) logHistory() linearizability.History {
	polled := make(map[linearizability.Message]bool)
	for _, f := range ck.fetches {
		for _, r := range f.Records {
			polled[linearizability.Message{Key: partitionKey(f.log, f.partition), Value: historyValue(r.Body)}] = true
		}
	}
	attempts := ck.sendAttempts()
	var h linearizability.History
	client := 1 << 20
	for _, s := range ck.sends {
		key := partitionKey(s.queue, s.partition)
		m := linearizability.Message{Key: key, Value: s.value}
		if !polled[m] && s.offset >= 0 && s.offset < ck.startOf(s.queue, s.partition) || !polled[m] && s.offset < 0 && ck.retains(s.queue) {
			continue
		}
		op := s.operation(key, linearizability.Send{Value: s.value}, s.outcome, nil)
		op.Client = s.machine
		if s.offset >= 0 {
			op.Output = s.offset
		}
		op.Call, op.Return = inBatch(&s.enqueue)
		if s.outcome != linearizability.OutcomeOK || attempts[m] > 1 {
			client++
			op.Client = client
		}
		h = append(h, op)
	}
	next := make(map[string]uint64)
	who := make(map[string]int)
	for _, f := range ck.fetches {
		key := partitionKey(f.log, f.partition)
		reader := fmt.Sprintf("%d %s", f.machine, key)
		if expected, any := next[reader]; !any || expected != f.offset {
			client++
			who[reader] = client
		}
		next[reader] = f.offset + uint64(len(f.Records))
		moment := f.call
		if f.push != nil { // order pushed records by arrival, since multiple pushes may share the same implied request time
			moment = f.end
		}
		for i, r := range f.Records {
			op := f.operation(key, linearizability.Poll{Offset: int64(r.Offset)}, linearizability.OutcomeOK, historyValue(r.Body))
			op.Client = who[reader]
			op.Call = moment*spread + 2*int64(i)
			op.Return = op.Call + 1
			h = append(h, op)
		}
	}
	return h
}

// startOf returns the first offset of a partition at the end of the run.
func (ck checker) startOf(log string, partition uint32) int64 {
	if l := ck.Audit.Logs[log]; int(partition) < len(l.Partitions) {
		return int64(l.Partitions[partition].Start)
	}
	return 0
}

func (ck checker) retains(log string) bool {
	o := ck.Topology.Logs[log]
	return o.RetainAge > 0 || o.RetainCount > 0
}

// logAnswers returns the history of all logs for the linearizability check.
func (ck checker) logAnswers() linearizability.History {
	var h linearizability.History
	for _, s := range ck.sends {
		h = append(h, s.operation(partitionKey(s.queue, s.partition), linearizability.Send{Value: s.value}, s.outcome, s.answer()))
	}
	for _, f := range ck.fetches {
		key := partitionKey(f.log, f.partition)
		for _, r := range f.Records {
			h = append(h, f.operation(key, linearizability.Poll{Offset: int64(r.Offset)}, linearizability.OutcomeOK, historyValue(r.Body)))
		}
		if len(f.Records) == 0 {
			h = append(h, f.operation(key, linearizability.Poll{Offset: int64(f.offset)}, linearizability.OutcomeOK, nil))
		}
	}
	return anonymous(h)
}

package mqjudge

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"quorumlab/internal/text/blame"
	"quorumlab/mq"
)

// orderedSettlements checks that the consumer library acknowledges, returns, rejects or extends a
// lease only when the application asks it to. As an exception, it may acknowledge a redelivery of a
// message that the application has already acknowledged.
func (ck checker) orderedSettlements() {
	said := make(map[Said]bool)
	done := make(map[Said]bool) // acknowledged messages, regardless of delivery attempt
	for _, s := range ck.Transcript.Said {
		if s.How == mq.Postponing {
			s.How = mq.Extending
		}
		said[s] = true
		if s.How == mq.Acknowledging {
			s.Lease.Attempt = 0
			done[s] = true
		}
	}
	for _, s := range ck.settled {
		if _, receives := ck.Holds[s.machine]; !receives || s.implied {
			continue
		}
		told := Said{s.machine, s.queue, s.lease, s.how, s.timeout}
		again := told
		again.Lease.Attempt = 0
		if !said[told] && !done[again] {
			ck.reportViolation(settlementRule, "C%d sent queue %s a request at %v %s message %d (attempt %d), but the application had not requested this",
				s.machine, s.queue, s.called, settlementWord(s.how), blameNumber(s.lease.Message, s.queue, s.lease.Message), s.lease.Attempt)
			return
		}
	}
}

// settlementWord returns the phrase that describes a kind of settlement in violation reports.
func settlementWord(how mq.Settlement) string {
	switch how {
	case mq.Acknowledging:
		return "acknowledging"
	case mq.Returning:
		return "returning"
	case mq.Rejecting:
		return "rejecting"
	}
	return "extending the lease on"
}

// prefetch checks that a consumer never passes more messages to the application than its prefetch
// limit allows. It counts the messages that the application is processing concurrently.
func (ck checker) prefetch() {
	type change struct {
		at time.Duration
		by int
		Work
	}
	changes := make(map[int][]change)
	for _, w := range ck.Transcript.Work {
		if ck.Holds[w.Machine] > 0 && w.Began < w.Ended {
			changes[w.Machine] = append(changes[w.Machine], change{w.Began, 1, w}, change{w.Ended, -1, w})
		}
	}
	for _, machine := range slices.Sorted(maps.Keys(changes)) {
		list := changes[machine]
		slices.SortFunc(list, func(a, b change) int { return cmp.Or(cmp.Compare(a.at, b.at), cmp.Compare(a.by, b.by)) })
		held := 0
		for _, c := range list {
			held += c.by
			if held > ck.Holds[machine] {
				ck.reportViolation(prefetch, "C%d received %s from queue %s at %v while holding %d other messages, but its prefetch limit is %d", machine, blame.Body(c.Value), c.Queue, blame.Time(c.at), held-1, ck.Holds[machine])
				break
			}
		}
	}
}

// logReader identifies a client and a partition that it reads.
type logReader struct {
	machine   int
	log       string
	partition uint32
}

// readers checks that clients do not skip log records. A client must start at its group's committed
// offset or at the beginning of the partition, and then read sequentially. It may skip only records
// that retention has deleted.
func (ck checker) readers() {
	if ck.Seeks {
		return
	}
	next := make(map[logReader]uint64)
	for _, a := range ck.Transcript.Asked {
		if slices.Contains(ck.Walkers, a.Machine) || a.End == 0 || a.Refused {
			continue
		}
		switch c := a.Command.(type) {
		case mq.Join:
			joined, err := c.Result(a.Answer)
			for _, p := range joined.Partitions {
				if err == nil {
					next[logReader{a.Machine, c.Log, p.Partition}] = p.Offset
				}
			}
		case mq.Fetch:
			r := logReader{a.Machine, c.Log, c.Partition}
			f, err := c.Result(a.Answer)
			if err != nil {
				continue
			}
			if c.Offset > next[r] && c.Offset > f.Start {
				ck.reportViolation("poll-skip", "C%d skipped records in %s: it should have read from offset %d, but requested offset %d at %v", a.Machine, partitionKey(c.Log, c.Partition), next[r], c.Offset, a.Called)
				return
			}
			next[r] = c.Offset + uint64(len(f.Records))
		}
	}
}

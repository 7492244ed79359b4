package mqjudge

import "time"

// recordPlace identifies a record by log, partition and offset.
type recordPlace struct {
	log       string
	partition uint32
	offset    uint64
}

// retention checks that the offset ranges that logs report are consistent with their retention
// policies. Clients learn the service time only from the timestamps of fetched records, so the time
// of a fetch is bounded by the appends that preceded and followed it.
func (ck checker) retention() {
	published := make(map[recordPlace]time.Duration)
	for _, f := range ck.fetches {
		for i, r := range f.Records {
			at := recordPlace{f.log, f.partition, r.Offset}
			if before, known := published[at]; known && before != r.Published {
				ck.reportViolation(retention, "the record at offset %d in %s was returned with two different timestamps, %v and %v", r.Offset, partitionKey(f.log, f.partition), before, r.Published)
			}
			if i > 0 && r.Published < f.Records[i-1].Published {
				ck.reportViolation(retention, "the record at offset %d in %s has timestamp %v, which is earlier than that of the previous record", r.Offset, partitionKey(f.log, f.partition), r.Published)
			}
			published[at] = r.Published
		}
	}
	for _, f := range ck.fetches {
		o := ck.Topology.Logs[f.log]
		key := partitionKey(f.log, f.partition)
		length := f.End - f.Start
		switch {
		case f.Start > f.End:
			ck.reportViolation(retention, "%s has start offset %d, which is greater than its end offset %d", key, f.Start, f.End)
		case o.RetainCount > 0 && length > o.RetainCount:
			ck.reportViolation(retention, "%s contains %d records, but should retain at most %d", key, length, o.RetainCount)
		case o.RetainAge == 0 && f.Start > 0 && (o.RetainCount == 0 || length < o.RetainCount):
			ck.reportViolation(retention, "%s contains only %d records (offsets %d to %d), but its retention policy does not allow older records to be deleted", key, length, f.Start, f.End)
		case o.RetainAge > 0:
			ck.ages(f, o.RetainAge, o.RetainCount, published)
		}
	}
}

// ages checks a fetch response against the log's age-based retention policy.
func (ck checker) ages(f fetched, age time.Duration, keep uint64, published map[recordPlace]time.Duration) {
	first, firstKnown := published[recordPlace{f.log, f.partition, f.Start}]
	firstKnown = firstKnown && f.Start < f.End
	gone, goneKnown := published[recordPlace{f.log, f.partition, f.Start - 1}]
	goneKnown = goneKnown && f.Start > 0 && (keep == 0 || f.End-f.Start < keep)
	if !firstKnown && !goneKnown {
		return
	}
	for _, s := range ck.sends {
		if s.offset < 0 || s.end == 0 {
			continue
		}
		at, known := published[recordPlace{s.queue, s.partition, uint64(s.offset)}]
		switch {
		case !known:
		case firstKnown && s.end < f.call && at >= first+age:
			ck.reportViolation(retention, "%s still contains the record at offset %d (appended at %v), although another record had been appended at %v and the retention period is %v",
				partitionKey(f.log, f.partition), f.Start, first, at, age)
			return
		case goneKnown && s.call > f.end && at < gone+age:
			ck.reportViolation(retention, "%s deleted the record at offset %d (appended at %v) too early: another record was appended afterwards at %v, and the retention period is %v",
				partitionKey(f.log, f.partition), f.Start-1, gone, at, age)
			return
		}
	}
}

// Package records opens the batches of Kafka, with any compression. It does the work of a consumer, and
// lets a server check a batch before that enters the log. The state machine in package topics reads only
// the headers of batches, so it doesn't need this package or its libraries.
package records

import "quorumlab/internal/queue/topics"

// Record is a record of a batch.
type Record = topics.StoredRecord

// Visible opens the answer to a fetch, and passes on the records from an offset on. It leaves out markers,
// aborted transactions, and what can't be read. It returns the offset after the last batch.
func Visible(batches []byte, aborted []topics.Span, from int64, do func(Record)) (next int64) {
	return Codecs{}.Visible(batches, aborted, from, do)
}

// Visible is like the function, with these codecs.
func (c Codecs) Visible(batches []byte, aborted []topics.Span, from int64, do func(Record)) (next int64) {
	next = from
	for b, isAborted := range topics.WithOutcomes(batches, aborted) {
		next = b.End()
		if b.Control() || isAborted {
			continue
		}
		_ = b.EachRecord(c, func(r Record) {
			if r.Offset >= from { // the first batch may begin earlier
				do(r)
			}
		})
	}
	return next
}

// Package records decodes Kafka record batches in any compression format. Servers use it to read
// records as a consumer would, and to validate a batch before it enters the log. The state machine
// in package topics reads only batch headers, so it does not depend on this package or on the
// compression libraries.
package records

import "quorumlab/internal/queue/topics"

// Record is a decoded record from a batch.
type Record = topics.StoredRecord

// Visible decodes the batches in a fetch response and calls do for each record at or after the
// offset from. It skips transaction markers, aborted transactions and unreadable records. It
// returns the offset that follows the last batch.
func Visible(batches []byte, aborted []topics.Span, from int64, do func(Record)) (next int64) {
	return Codecs{}.Visible(batches, aborted, from, do)
}

// Visible is like the package-level function [Visible], but decompresses with c.
func (c Codecs) Visible(batches []byte, aborted []topics.Span, from int64, do func(Record)) (next int64) {
	next = from
	for b, isAborted := range topics.WithOutcomes(batches, aborted) {
		next = b.End()
		if b.Control() || isAborted {
			continue
		}
		_ = b.EachRecord(c, func(r Record) {
			if r.Offset >= from { // the first batch may start before the requested offset
				do(r)
			}
		})
	}
	return next
}
